// The options of downloads and uploads.

import type { operations } from "./contract.js";
import type { WaitOptions } from "./jobs.js";

export interface DownloadOptions {
  signal?: AbortSignal;
  /** Select bytes of the raw image. Without `length`, the range reaches to the image's end. */
  offset?: number;
  length?: number;
  /** Download the format of `rbd export-diff`, which leaves holes out. */
  diff?: boolean;
  /** An older snapshot; implies `diff`. The diff then has only the changes since that snapshot. */
  since?: string;
  /** Whether a diff ends with a checksum and the identity of its snapshots. It does by default; `true` implies `diff`. */
  checked?: boolean;
}

/** The query and the headers of a download. */
export function downloadRequest({ offset, length, diff, since, checked }: DownloadOptions) {
  const format = diff || since || checked ? "diff" : undefined;
  const headers = new Headers();
  if (offset !== undefined || length !== undefined) {
    const [first, n] = [offset ?? 0, length ?? 1];
    if (format || !Number.isSafeInteger(first) || !Number.isSafeInteger(n) || first < 0 || n < 1) {
      throw new TypeError(`${length} bytes at offset ${offset}: a range needs a raw image, an offset of 0 or more, and a length of 1 or more`);
    }
    headers.set("Range", `bytes=${first}-${length === undefined ? "" : first + n - 1}`);
  }
  return { headers, query: { format, since: since || undefined, checked: format && (checked ?? true) } };
}

/** The parameters of the operation `uploadVolume`, such as `create` and `replace`. If `signal` ends before all bytes are sent, the job fails. */
export type UploadOptions = NonNullable<operations["uploadVolume"]["parameters"]["query"]> & WaitOptions & {
  /** Makes it safe to repeat the upload within an hour: if an upload with this key has succeeded, its job is returned. */
  idempotencyKey?: string;
};
