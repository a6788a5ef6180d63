// Follows the API's event stream. It reports only that an event has arrived, because the
// page then loads all data again. It uses fetch, because an EventSource can't send a token.

const IDLE_TIMEOUT_MS = 60_000; // the server sends a keep-alive every 15 s
const MAX_BACKOFF_MS = 10_000;
const MAX_RETRY_AFTER_MS = 60_000;

export const SIGNED_OUT = "You have signed out";

// holds has a promise and the last error for each request that must wait because of Retry-After.
const holds = new Map();

// Date.parse takes almost any text, and takes a date without a zone for local time.
const parseDate = (text) => /\d\d:\d\d:\d\d/.test(text) ? Date.parse(text.replace(/( GMT)?$/, " GMT")) : NaN;

// hold delays the next request of this name as the answer's Retry-After says, by the server's clock.
function hold(name, { headers }, error) {
  const text = headers.get("Retry-After") ?? "";
  const wait = /^\d+$/.test(text) ? text * 1000 : parseDate(text) - (parseDate(headers.get("Date")) || Date.now());
  if (!(wait > 0)) return;
  const over = new Promise((done) => { setTimeout(done, Math.min(wait, MAX_RETRY_AFTER_MS)); });
  holds.set(name, { over, error });
  over.then(() => holds.get(name)?.over === over && holds.delete(name));
}

// awaitHold throws the server's last error if the signal ends the wait.
function awaitHold({ over, error }, signal) {
  return new Promise((done, fail) => {
    over.then(done);
    signal?.addEventListener("abort", () => fail(error), { once: true });
  });
}

// api sends a request to the server that this file came from. A proxy may have added a prefix
// to the path.
export async function api(path, token, options = {}) {
  const name = `${options.method ?? "GET"} ${path}`;
  if (holds.has(name)) await awaitHold(holds.get(name), options.signal);
  const headers = { ...options.headers };
  if (token) headers.Authorization = `Bearer ${token}`;
  const r = await fetch(new URL(`../${path}`, import.meta.url), { cache: "no-store", ...options, headers });
  if (r.ok) return r;
  const problem = await r.json().catch(() => ({}));
  const error = new Error(problem.detail || problem.title || `the server answered ${r.status}`);
  error.status = r.status;
  error.type = problem.type;
  if (r.status === 429 || r.status === 503) hold(name, r, error);
  throw error;
}

export class Stream {
  // state is connecting, live, lost, or unknown (authentication failed). why is the reason as
  // text. token is the token in use.
  status = { state: "connecting", token: "" };
  #onStatus;
  #current = null; // aborts the connection or the backoff

  constructor(onStatus) {
    this.#onStatus = onStatus;
  }

  // open connects with the token. Without one, or with the same one, an open stream continues.
  open(token) {
    if (this.#current && (!token || token === this.status.token)) return;
    this.#current?.abort();
    this.#current = new AbortController();
    this.#update({ state: "connecting", why: "", token: token || this.status.token });
    this.#follow(this.#current);
  }

  // signOut forgets the token.
  signOut() {
    this.#current?.abort();
    this.#current = null;
    this.#update({ state: "unknown", why: SIGNED_OUT, token: "" });
  }

  #update(change) {
    this.status = { ...this.status, ...change };
    this.#onStatus(this.status);
  }

  async #follow(current) {
    for (let backoff = 1000; !current.signal.aborted; backoff = Math.min(backoff * 2, MAX_BACKOFF_MS)) {
      try {
        await this.#read(current.signal, () => { backoff = 1000; });
        if (!current.signal.aborted) this.#update({ state: "lost", why: "the server closed the connection" });
      } catch (e) {
        if (current.signal.aborted) return;
        if (e.status === 401) {
          this.#current = null;
          this.#update({ state: "unknown", why: e.message, token: "" });
          return;
        }
        this.#update({ state: "lost", why: e.status ? e.message : "" });
      }
      await new Promise((done) => { setTimeout(done, backoff); });
    }
  }

  async #read(signal, opened) {
    const r = await api("v1/events", this.status.token, { headers: { Accept: "text/event-stream" }, signal });
    opened();
    const reader = r.body.pipeThrough(new TextDecoderStream()).getReader();
    let idle = 0;
    try {
      for (let rest = ""; ;) {
        idle = setTimeout(() => reader.cancel(), IDLE_TIMEOUT_MS);
        const { done, value } = await reader.read();
        clearTimeout(idle);
        if (done) return;
        const lines = (rest + value).split("\n");
        rest = lines.pop();
        if (lines.some((line) => line.startsWith("id: "))) this.#update({ state: "live", why: "" });
      }
    } finally {
      clearTimeout(idle);
    }
  }
}
