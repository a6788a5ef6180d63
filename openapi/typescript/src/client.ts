import { type DownloadOptions, type UploadOptions, downloadRequest } from "./content.js";
import type { paths } from "./contract.js";
import { Jobs } from "./jobs.js";
import type { Answer, Input, Method, PathOf, Schemas } from "./operations.js";
import { pause } from "./pause.js";
import { ProblemError, isProblem, readProblem } from "./problem.js";
import { Holds, type Refusal, retryAfter } from "./retry.js";
import { readParts } from "./stream.js";
import { Volumes } from "./volumes.js";

export interface ClientOptions {
  /** URLs of the API servers, which are all equal. The client uses the one that answered last. */
  servers: string | string[];
  /** A bearer token, or a function that returns the current one. */
  token?: string | (() => string | Promise<string>);
  /** How long one server may take for an answer, in milliseconds; 10 s by default. */
  timeout?: number;
}

export interface CallOptions {
  signal?: AbortSignal;
  /**
   * Whether another server may get the request after one has failed that may have carried it out. By default this is so for
   * GET, PUT, DELETE and requests with an `Idempotency-Key`.
   */
  repeatable?: boolean;
}

export interface EventOptions {
  signal?: AbortSignal;
  /** Start with the events after this revision, such as `view.revision` of `/v1/status`; by default with new events. */
  since?: number;
}

interface Request {
  method: string;
  path: string;
  headers: Headers;
  body?: BodyInit;
  signals: AbortSignal[];
  repeatable: boolean;
  /** Is called if a server may have carried the request out without giving the cluster's answer. */
  onLost?: (() => void) | undefined;
}

const IDLE = 60_000; // the server sends a comment every 15 s
const PAUSE = 1000;
const LOOPBACK = /^http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?(\/|$)/i;

/** A client of Graven's HTTP API. */
export class Client {
  readonly #servers: string[];
  readonly #token: ClientOptions["token"];
  readonly #timeout: number;
  readonly #holds = new Holds();
  #current = 0;

  /** Creates and follows any job. */
  readonly jobs: Jobs = new Jobs((method, path, { header, body, signal, onLost }) => this.#send({
    method, path, ...encode(header, body), signals: signal ? [signal] : [], repeatable: true, onLost,
  }));

  /** Has one call for each change of a volume, which waits for its job. */
  readonly volumes: Volumes = new Volumes(this.jobs);

  constructor(options: ClientOptions) {
    this.#servers = [options.servers].flat().map((url) => url.replace(/\/+$/, ""));
    if (this.#servers.length === 0) throw new TypeError("servers is empty: name at least one API server");
    const open = options.token && this.#servers.find((url) => /^http:/i.test(url) && !LOOPBACK.test(url));
    if (open) throw new TypeError(`${open} would get the token unencrypted: use https://`);
    this.#token = options.token;
    this.#timeout = options.timeout ?? 10_000;
  }

  /** Calls an operation of the contract. An error answer is thrown as a `ProblemError`. */
  async call<M extends Method, P extends PathOf<M>>(
    method: M, path: P, ...[input]: {} extends Input<paths[P][M]> ? [(Input<paths[P][M]> & CallOptions)?] : [Input<paths[P][M]> & CallOptions]
  ): Promise<Answer<paths[P][M]>> {
    const { path: names, query, header, body, signal, repeatable } = (input ?? {}) as CallOptions & {
      path?: Record<string, string>; query?: Record<string, unknown>; header?: Record<string, string>; body?: unknown;
    };
    const content = encode(header, body);
    const answer = await this.#send({
      method: method.toUpperCase(),
      path: path.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(names?.[name] ?? "")) + search(query),
      ...content,
      signals: signal ? [signal] : [],
      repeatable: repeatable ?? ((method !== "post" && method !== "patch") || content.headers.has("Idempotency-Key")),
    });
    const json = answer.headers.get("Content-Type")?.startsWith("application/json");
    return (json ? await answer.json() : void await answer.body?.cancel()) as Answer<paths[P][M]>;
  }

  /**
   * Follows the cluster's changes, and resumes after a lost connection, so an event may come twice. It ends with the signal,
   * and throws a `ProblemError` such as `events-gap` if it can't go on.
   */
  async* events({ signal, since }: EventOptions = {}): AsyncGenerator<Schemas["Event"], void, undefined> {
    for (let last = since?.toString(); !signal?.aborted; await pause(PAUSE, signal)) {
      const connection = new AbortController();
      let idle = setTimeout(() => connection.abort(), IDLE);
      try {
        const answer = await this.#send({
          method: "GET", path: "/v1/events", headers: new Headers(last ? { "Last-Event-ID": last } : {}),
          signals: signal ? [signal, connection.signal] : [connection.signal], repeatable: true,
        }, Infinity);
        const alive = new TransformStream<string, string>({
          transform: (chunk, out) => {
            clearTimeout(idle);
            idle = setTimeout(() => connection.abort(), IDLE);
            out.enqueue(chunk);
          },
        });
        const text = answer.body!.pipeThrough(new TextDecoderStream() as TransformStream<Uint8Array, string>).pipeThrough(alive);
        for await (const part of readParts(chunks(text))) {
          last = part.id ?? last;
          if (part.event) yield part.event;
        }
      } catch (error) {
        if (error instanceof ProblemError && error.problem.status < 500) throw error;
        if (error instanceof SyntaxError) throw error;
      } finally {
        clearTimeout(idle);
        connection.abort();
      }
    }
  }

  /** Returns the content of a snapshot. The stream fails if the download is cut off. */
  async download(volume: string, snapshot: string, options: DownloadOptions = {}): Promise<ReadableStream<Uint8Array>> {
    const { headers, query } = downloadRequest(options);
    const answer = await this.#read(volume, snapshot, `content${search(query)}`, headers, options.signal);
    if (headers.has("Range") && answer.status !== 206) {
      await answer.body?.cancel();
      throw new Error(`the download was answered with ${answer.status}, and not with the range`);
    }
    const type = answer.headers.get("Content-Type");
    if (type !== "application/octet-stream") {
      await answer.body?.cancel();
      throw new Error(`the download was answered with ${type}, and not with the snapshot: check the API's address and its proxy`);
    }
    return answer.body!;
  }

  /** Lists the extents of a snapshot that hold data, or that may differ from the older snapshot `since`, in ascending order. */
  async* changes(
    volume: string, snapshot: string, { since, signal }: { since?: string; signal?: AbortSignal } = {},
  ): AsyncGenerator<Schemas["Extent"], void, undefined> {
    let next: string | undefined;
    do {
      const answer = await this.#read(volume, snapshot, `changes${search({ since, continue: next })}`, new Headers(), signal);
      const page = await answer.json() as Schemas["ExtentList"];
      yield* page.items;
      next = page.continue;
    } while (next);
  }

  /**
   * Copies a raw image or a diff to an idle volume, or with `create` creates the volume. It returns the job when that is done.
   * A `Blob`, as from `fs.openAsBlob`, has a length, so an image of the wrong size is refused before the disk is changed.
   */
  async upload(
    volume: string, body: Blob | BufferSource | ReadableStream<Uint8Array>, { signal, onProgress, idempotencyKey, ...query }: UploadOptions = {},
  ): Promise<Schemas["Job"]> {
    const sent = new AbortController();
    if (onProgress) this.#watchImport(volume, onProgress, sent.signal).catch(() => {}); // the upload reports failures
    const answer = await this.#send({
      method: "PUT", path: `/v1/volumes/${encodeURIComponent(volume)}/content${search(query)}`,
      headers: new Headers({ "Content-Type": "application/octet-stream", ...(idempotencyKey && { "Idempotency-Key": idempotencyKey }) }),
      body, signals: signal ? [signal] : [], repeatable: false,
    }, Infinity).finally(() => sent.abort());
    const job = await answer.json() as Schemas["Job"];
    return job.state === "done" ? job : this.jobs.wait(job.job_id, { ...(signal && { signal }), ...(onProgress && { onProgress }) });
  }

  /** Only the upload's answer names its job, but a volume has one import at a time. */
  async #watchImport(volume: string, onProgress: (job: Schemas["Job"]) => void, signal: AbortSignal): Promise<void> {
    const path = `/v1/jobs${search({ volume, unfinished: true })}`;
    while (!signal.aborted) {
      await pause(1000, signal);
      const list = await this.#send({ method: "GET", path, headers: new Headers(), signals: [signal], repeatable: true })
        .then((answer) => answer.json() as Promise<Schemas["JobList"]>, () => undefined);
      const job = list?.items[0];
      if (job?.kind === "import" && !signal.aborted) onProgress(job);
    }
  }

  /** Has no timeout, because a server waits until the store has a new snapshot. */
  #read(volume: string, snapshot: string, what: string, headers: Headers, signal?: AbortSignal): Promise<Response> {
    const path = `/v1/volumes/${encodeURIComponent(volume)}/snapshots/${encodeURIComponent(snapshot)}/${what}`;
    return this.#send({ method: "GET", path, headers, signals: signal ? [signal] : [], repeatable: true }, Infinity);
  }

  #send(request: Request, timeout = this.#timeout): Promise<Response> {
    const name = `${request.method} ${request.path}`;
    return this.#holds.obey(name, request.signals, (refusal) => this.#failOver(request, timeout, refusal));
  }

  /** Sends the request to one server after the other, until one gives the cluster's answer. */
  async #failOver(request: Request, timeout: number, refusal: Refusal): Promise<Response> {
    const failures: unknown[] = [];
    for (const _ of this.#servers) {
      const server = this.#current;
      let repeatable = request.repeatable;
      try {
        const answer = await this.#attempt(`${this.#servers[server]}${request.path}`, request, timeout);
        if (answer.ok) return answer;
        const final = isProblem(answer) && answer.status !== 401 && answer.status < 500;
        refusal.wait = retryAfter(answer);
        refusal.repeatable = repeatable || answer.status === 429 && !(request.body instanceof ReadableStream);
        failures.push(await readProblem(answer));
        if (final) break;
        repeatable ||= answer.status === 401; // another server may have newer tokens
      } catch (error) {
        if (request.signals.some((s) => s.aborted)) throw error;
        failures.push(error);
        refusal.repeatable &&= repeatable;
      }
      request.onLost?.();
      if (this.#current === server) this.#current = (server + 1) % this.#servers.length; // else another call has moved on
      if (!repeatable) break;
    }
    throw failures.findLast((e) => e instanceof ProblemError) ??
      new AggregateError(failures, `no answer from ${this.#servers.join(", ")}: ${reason(failures.at(-1))}`);
  }

  async #attempt(url: string, { method, headers, body, signals }: Request, timeout: number): Promise<Response> {
    const token = typeof this.#token === "function" ? await this.#token() : this.#token;
    if (token) headers.set("Authorization", `Bearer ${token}`);
    const signal = AbortSignal.any(timeout === Infinity ? signals : [...signals, AbortSignal.timeout(timeout)]);
    return fetch(url, { method, headers, signal, redirect: "error", ...(body !== undefined && { body, duplex: "half" }) });
  }
}

/** The headers and the JSON body of a request. */
function encode(header: Record<string, string> | undefined, body: unknown): Pick<Request, "headers" | "body"> {
  const headers = new Headers(header);
  if (body === undefined) return { headers };
  headers.set("Content-Type", "application/json");
  return { headers, body: JSON.stringify(body) };
}

/** What fetch says is only that it failed; its cause says why. */
function reason(failure: unknown): string {
  const { cause, message } = failure as Error;
  return cause instanceof Error ? cause.message || String((cause as { code?: string }).code) : message;
}

/** The path's query: lists repeat their name, and undefined values are left out. */
function search(query: Record<string, unknown> = {}): string {
  const values = Object.entries(query).flatMap(([name, v]) => [v].flat().filter((one) => one !== undefined)
    .map((one) => [name, typeof one === "object" ? JSON.stringify(one) : String(one)]));
  return values.length > 0 ? `?${new URLSearchParams(values)}` : "";
}

/** Browsers other than Firefox can't iterate over a stream. */
async function* chunks(stream: ReadableStream<string>): AsyncGenerator<string> {
  const reader = stream.getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
}
