import type { paths } from "./contract.js";
import type { Answer, Input, Method, PathOf, Schemas } from "./operations.js";
import { ProblemError, isProblem, readProblem } from "./problem.js";
import { readParts } from "./stream.js";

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
  body?: string;
  signals: AbortSignal[];
  repeatable: boolean;
}

const IDLE = 60_000; // the server sends a comment every 15 s
const PAUSE = 1000;
const LOOPBACK = /^http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?(\/|$)/i;

/** A client of Graven's HTTP API. */
export class Client {
  readonly #servers: string[];
  readonly #token: ClientOptions["token"];
  readonly #timeout: number;
  #current = 0;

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
    const headers = new Headers(header);
    if (body !== undefined) headers.set("Content-Type", "application/json");
    const answer = await this.#send({
      method: method.toUpperCase(),
      path: path.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(names?.[name] ?? "")) + search(query),
      headers,
      ...(body !== undefined && { body: JSON.stringify(body) }),
      signals: signal ? [signal] : [],
      repeatable: repeatable ?? (method !== "post" || headers.has("Idempotency-Key")),
    });
    const json = answer.headers.get("Content-Type")?.startsWith("application/json");
    return (json ? await answer.json() : void await answer.body?.cancel()) as Answer<paths[P][M]>;
  }

  /**
   * Follows the cluster's changes, and resumes after a lost connection, so an event may come twice. It ends with the signal,
   * and throws a `ProblemError` such as `events-gap` if it can't go on.
   */
  async* events({ signal, since }: EventOptions = {}): AsyncGenerator<Schemas["Event"], void, undefined> {
    for (let last = since?.toString(); !signal?.aborted; await pause(signal)) {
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

  /** Sends the request to one server after the other, until one gives the cluster's answer. */
  async #send(request: Request, timeout = this.#timeout): Promise<Response> {
    const failures: unknown[] = [];
    for (const _ of this.#servers) {
      const server = this.#current;
      let repeatable = request.repeatable;
      try {
        const answer = await this.#attempt(`${this.#servers[server]}${request.path}`, request, timeout);
        if (answer.ok) return answer;
        const final = isProblem(answer) && answer.status !== 401 && answer.status < 500;
        failures.push(await readProblem(answer));
        if (final) break;
        repeatable ||= answer.status === 401; // another server may have newer tokens
      } catch (error) {
        if (request.signals.some((s) => s.aborted)) throw error;
        failures.push(error);
      }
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
    return fetch(url, { method, headers, signal, redirect: "error", ...(body !== undefined && { body }) });
  }
}

/** What fetch says is only that it failed; its cause says why. */
function reason(failure: unknown): string {
  const { cause, message } = failure as Error;
  return cause instanceof Error ? cause.message || String((cause as { code?: string }).code) : message;
}

/** The path's query: lists repeat their name, and undefined values are left out. */
function search(query: Record<string, unknown> = {}): string {
  const values = Object.entries(query).flatMap(([name, v]) => [v].flat().filter((one) => one !== undefined).map((one) => [name, String(one)]));
  return values.length > 0 ? `?${new URLSearchParams(values)}` : "";
}

/** Browsers other than Firefox can't iterate over a stream. */
async function* chunks(stream: ReadableStream<string>): AsyncGenerator<string> {
  const reader = stream.getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
}

/** Waits before a reconnect, at most until the signal. */
function pause(signal?: AbortSignal): Promise<void> {
  return new Promise((done) => {
    if (signal?.aborted) return done();
    const timer = setTimeout(end, PAUSE);
    function end() {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      done();
    }
    signal?.addEventListener("abort", end);
  });
}
