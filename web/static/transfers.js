// Uploads and downloads of disks.

import { el } from "./dom.js";
import { choice, confirmation, files, volumeName } from "./fields.js";
import { named, size } from "./format.js";
import { randomID, session } from "./requests.js";
import { specification } from "./spec.js";
import { api } from "./stream.js";

const MOST_DOWNLOADS = 4; // a browser has six connections to a server without HTTP/2
const MOST_BUFFERED = 2 ** 31;
const HANDOVER_MS = 60_000; // until the browser has surely taken a download

const saveAs = (href, download) => el("a", { href, download }).click();

// downloadWorker returns the running worker of download.js. It fails if the browser does not trust the certificate.
/** @returns {Promise<ServiceWorker>} */
async function downloadWorker() {
  const { installing, waiting, active } =
    await navigator.serviceWorker.register("ui/download.js", { scope: "ui/download-" });
  const worker = installing ?? waiting ?? active;
  while (worker.state !== "activated") {
    if (worker.state === "redundant") throw new Error("the worker for downloads was replaced");
    await new Promise((changed) => { worker.addEventListener("statechange", changed, { once: true }); });
  }
  return worker;
}

/** @param {ServiceWorker} worker @param {string} path @param {string} name */
async function stream(worker, path, name) {
  const src = new URL(`download-${randomID()}`, import.meta.url).href;
  const { port1, port2 } = new MessageChannel();
  worker.postMessage({ src, path, name, token: session.token }, [port2]);
  const problem = await new Promise((answered) => { port1.onmessage = (e) => answered(e.data); });
  if (problem) throw Object.assign(new Error(problem.detail), { status: problem.status });
  const frame = el("iframe", { src, hidden: true });
  document.body.append(frame);
  setTimeout(() => frame.remove(), HANDOVER_MS);
}

// download lets the browser save a disk. A link can't send a token, so with a token a worker fetches the disk.
/** @param {string} path @param {string} name @param {number} bytes */
async function download(path, name, bytes) {
  if (!session.token) return saveAs(path, name);
  const worker = await downloadWorker().catch(() => null);
  if (worker) return stream(worker, path, name);
  if (bytes > MOST_BUFFERED) {
    throw Object.assign(new Error(`This browser can't save more than ${size(MOST_BUFFERED)} here. Let it trust the
      cluster's certificate authority, or use graven volume export.`), { status: 413 });
  }
  const url = URL.createObjectURL(await (await api(path, session.token)).blob());
  setTimeout(() => URL.revokeObjectURL(url), HANDOVER_MS);
  return saveAs(url, name);
}

// nameFor turns "Debian 13.raw" into "debian-13".
const nameFor = (/** @type {File} */ file) => file.name.toLowerCase().replace(/\.[a-z]\w*$/, "")
  .replace(/[^a-z0-9._-]+/g, "-").replace(/^[._-]+/, "").slice(0, 63) || "image";

const UPLOAD_TEXT = "Upload a raw image, or a diff of graven volume export. Keep this page open until the upload ends.";

// A guest can write any bytes to the beginning of its disk, from which the server detects the format.
const uploadFormat = () => choice("format", "Format", [["", "Detect it"], ["raw", "Raw image, whatever it contains"]]);

/** @type {Forms} */
export const transferForms = {
  "upload-new"() {
    const [chosen, name] = [files("Files", true), volumeName({ required: false, placeholder: "the file's name" })];
    name.refusal = () => (name.value() && chosen.value().length > 1
      ? "Several volumes are named after their files: leave the name empty." : "");
    return {
      title: "Create volumes from files", submit: "Upload", text: [UPLOAD_TEXT],
      fields: { files: chosen, format: uploadFormat(), name, spec: specification() },
      steps: (got) => got.files.map((/** @type {File} */ file) => {
        const volume = got.name || nameFor(file);
        const query = new URLSearchParams({ create: "true", ...(got.format && { format: got.format }) });
        if (Object.keys(got.spec).length) query.set("options", JSON.stringify(got.spec));
        return { names: [volume], method: "PUT", path: `v1/volumes/${volume}/content?${query}`, file };
      }),
      done: (what) => `Uploaded ${what}.`,
    };
  },

  upload: ({ volumes: [v] }) => ({
    title: `Replace the data of ${v.name}?`, submit: "Upload and replace", destroys: true,
    text: ["The volume's present data is overwritten permanently. Its snapshots stay.", UPLOAD_TEXT],
    fields: { files: files("File", false), format: uploadFormat(), confirm: confirmation([v]) },
    steps: ({ files: [file], format }) => [{
      names: [v.name], method: "PUT", file,
      path: `v1/volumes/${v.volume_id}/content?replace=true${format && `&format=${format}`}`,
    }],
    done: (what) => `Replaced the data of ${what}.`,
  }),

  download({ volumes, snapshot: s }) {
    if (volumes.length > MOST_DOWNLOADS) throw new Error(`Select at most ${MOST_DOWNLOADS} volumes for a download.`);
    const [at, part] = s ? [`@${s.name}`, `/snapshots/${s.snapshot_id}`] : ["", ""];
    return {
      title: `Download ${named(volumes)}${at}`, submit: "Download",
      text: [!s && "A raw image has the disk's whole size. It is crash-consistent, as of the download's beginning."],
      fields: s ? { format: choice("format", "Format", [["raw", "Raw image"], ["diff", "Diff, without holes"]]) } : {},
      steps: ({ format = "raw" }) => volumes.map((v) => {
        const path = `v1/volumes/${v.volume_id}${part}/content${format === "diff" ? "?format=diff&checked=true" : ""}`;
        return { names: [v.name], run: () => download(path, `${v.name}${at}.${format}`, (s ?? v).size_bytes) };
      }),
      done: (what) => `The browser is downloading ${what}${at}.`,
    };
  },
};
