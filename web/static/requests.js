// The page's requests to the API.

import { server } from "./format.js";
import { api } from "./stream.js";

const READ_MS = 10_000;
export const TARGET_MS = 120_000; // an agent reads a whole backup target
const CHANGE_MS = 30_000;
const RETRY_MS = 1000;
const AT_ONCE = 3; // of the browser's six connections
const SILENT_TRIES = 10;

export const session = { token: "", signOuts: 0 };

// randomID returns a UUID, also on pages without HTTPS, which lack crypto.randomUUID.
export const randomID = () => "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx"
  .replace(/x/g, () => (crypto.getRandomValues(new Uint8Array(1))[0] % 16).toString(16));

// isRefusal reports whether the cluster has answered. After any other error, the request may have had its effect.
export const isRefusal = (/** @type {Error} */ e) => e.status < 500;

// refusal returns an error of the page itself, after which no request has had an effect.
export const refusal = (/** @type {string} */ text) => Object.assign(new Error(text), { status: 409 });

export const hasEnded = (/** @type {Job} */ job) => job.state !== "waiting" && job.state !== "running";

// orElse returns a handler that turns an error with this status into a value.
export const orElse = (/** @type {number} */ status, value) => (/** @type {Error} */ e) => {
  if (e.status !== status) throw e;
  return value;
};

// unlessSignedOut never settles if the user signs out first. All requests and pauses pass through it, so the page does no
// more for that user. Otherwise it would send their remaining requests with the next user's token, and show the results.
/** @template T @param {Promise<T>} work @returns {Promise<T>} */
export function unlessSignedOut(work) {
  const { signOuts } = session;
  return work.finally(() => session.signOuts !== signOuts && new Promise(() => {}));
}

export const pause = (ms = RETRY_MS) => unlessSignedOut(new Promise((done) => { setTimeout(done, ms); }));

const request = (/** @type {string} */ path, options = {}) => unlessSignedOut(api(path, session.token, options));

// get returns an object of the API with its ETag. A list in the query repeats its parameter.
/** @param {string} path */
export async function get(path, query = {}, timeout = READ_MS) {
  const set = Object.entries(query).flatMap(([name, value]) => [value].flat().map((one) => [name, one]))
    .filter(([, v]) => v !== "" && v !== undefined);
  const r = await request(set.length ? `${path}?${new URLSearchParams(set)}` : path,
    { headers: { Accept: "application/json" }, signal: AbortSignal.timeout(timeout) });
  const date = Date.parse(r.headers.get("Date") ?? "");
  if (date) server.skew = date - Date.now();
  return { ...await unlessSignedOut(r.json()), etag: r.headers.get("ETag") };
}

// wantUnchanged is for a dialog that replaces a whole object, since that would undo what others have changed meanwhile.
// It fails unless the object's settings are those that the dialog has read; shown is undefined for a new object.
/** @param {string} path @param {object | undefined} shown @param {(now: any) => unknown} settingsOf */
export async function wantUnchanged(path, shown, settingsOf) {
  const now = await get(path).catch(orElse(404, undefined));
  const [before, after] = [shown, now].map((one) => (one ? JSON.stringify(settingsOf(one)) : ""));
  if (before === after) return;
  throw refusal(shown ? "It has changed since this question was asked. Cancel, and try again." : "It exists already.");
}

// inTurns maps items by an asynchronous function, a few at a time.
/** @template T, R @param {T[]} items @param {(item: T) => Promise<R>} work @returns {Promise<R[]>} */
export async function inTurns(items, work, atOnce = AT_ONCE) {
  const [queue, results] = [items.entries(), []];
  await Promise.all(Array.from({ length: atOnce }, async () => {
    for (const [i, item] of queue) results[i] = await work(item);
  }));
  return results;
}

// send sends a step's request, and returns the job if the request has one. The same key gets the same job.
/** @param {Omit<Step, "names">} step @returns {Promise<Job | undefined>} */
export async function send({ method, path, body, file, etag, answered, awaitsPlace }, key = "") {
  const isJob = path === "v1/jobs" || file !== undefined;
  const headers = {
    ...(body && { "Content-Type": "application/json" }), ...(etag && { "If-Match": etag }),
    ...(isJob && { "Idempotency-Key": key, Prefer: awaitsPlace ? "respond-async" : "wait=1" }),
  };
  for (let tries = 1; ; tries++) {
    try {
      const signal = file ? undefined : AbortSignal.timeout(CHANGE_MS);
      const r = await request(path, { method, headers, signal, body: file ?? JSON.stringify(body) });
      if (answered) answered(r.status === 204 ? undefined : await r.json());
      return isJob ? await r.json() : undefined;
    } catch (e) {
      if (e.type !== "urn:graven:problem:gateway-silent" || tries === SILENT_TRIES) throw e;
    }
    await pause();
  }
}

// ended returns a job after its end. The job outlives the server, so the page waits for the server. It also
// outlives the user's token, so the page waits for the next sign-in. If the cluster has forgotten the job, the result
// has not ended, and has that answer as its problem.
/** @param {Job} job @returns {Promise<Job>} */
export async function ended(job) {
  while (!hasEnded(job)) {
    const paused = pause();
    try {
      job = await get(`v1/jobs/${job.job_id}`); // a request that waits would block one of the browser's connections
    } catch (e) {
      if (isRefusal(e) && e.status !== 429 && e.status !== 401) {
        return { ...job, problem: { ...job.problem, detail: e.message } };
      }
    }
    if (!hasEnded(job)) await paused;
  }
  return job;
}
