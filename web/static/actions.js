// Runs the buttons: asks in a dialog, posts the job, and reports the job's end. The dialog and the
// reports are outside the part of the page that is redrawn.

import { byID, el } from "./dom.js";
import { own } from "./format.js";
import { forms } from "./forms.js";
import { hasEnded } from "./jobs.js";
import { api } from "./stream.js";

const TIMEOUT_MS = 15_000;
const RETRY_MS = 1000;
const MAX_REPORTS = 3;

const randomKey = () => [...crypto.getRandomValues(new Uint32Array(4))].map((n) => n.toString(16)).join("-");

// isRefusal reports whether the cluster has answered. After any other error, the job may exist.
const isRefusal = (e) => e.status < 500;

let page; // see listen
let question = null; // of the open dialog

const send = (path, options = {}) => api(path, page.token(), { ...options, signal: AbortSignal.timeout(TIMEOUT_MS) });

function report(tone, ...lines) {
  const dismiss = el("button", { type: "button" }, "Dismiss");
  const item = el("div", { class: `notice ${tone}` }, el("div", {}, ...lines.map((line) => el("p", {}, own(line)))), dismiss);
  dismiss.addEventListener("click", () => item.remove());
  byID("reports").append(item);
  // A success gives way first, so that no failure goes unseen.
  if (byID("reports").children.length > MAX_REPORTS) (byID("reports").querySelector(".good:not(:last-child)") ?? byID("reports").firstChild).remove();
}

// ask opens the dialog. It reads the volume again, so that the question describes the present state.
/** @param {DOMStringMap} button */
async function ask({ action, volumeId, snapshotId }) {
  const answer = volumeId && await send(`v1/volumes/${volumeId}`);
  const volume = await answer?.json();
  const list = snapshotId && await (await send(`v1/volumes/${volumeId}/snapshots`)).json();
  const snapshot = list?.items.find((s) => s.snapshot_id === snapshotId);
  if (snapshotId && !snapshot) throw new Error("The snapshot no longer exists.");
  if (byID("ask").open) return; // a second click
  const form = forms[action](volume, snapshot);
  question = { form, etag: action === "delete" && answer.headers.get("ETag") };
  byID("ask-title").textContent = form.title;
  byID("ask-body").replaceChildren(...form.text.filter(Boolean).map((text) => el("p", {}, text)), ...Object.values(form.fields).map((f) => f.row));
  byID("ask-error").textContent = "";
  Object.assign(byID("ask-submit"), { textContent: form.submit, className: form.destroys ? "destroys" : "primary", disabled: false });
  byID("ask").showModal(); // it focuses the first field, or else Cancel
}

// post creates the job. After a lost answer, the same request gets the same key, and so the same job.
async function post(asked, request) {
  const body = JSON.stringify(request);
  if (asked.body !== body) Object.assign(asked, { body, key: randomKey() });
  const headers = { "Content-Type": "application/json", "Idempotency-Key": asked.key, Prefer: "wait=1", ...(asked.etag && { "If-Match": asked.etag }) };
  try {
    return await (await send("v1/jobs", { method: "POST", headers, body })).json();
  } catch (e) {
    if (isRefusal(e)) asked.body = "";
    throw e;
  }
}

// follow returns a job after its end. The job outlives the server, so the page waits for the server.
/** @param {Job} job */
async function follow(job) {
  while (!hasEnded(job)) {
    const pause = new Promise((done) => { setTimeout(done, RETRY_MS); });
    try {
      job = await (await send(`v1/jobs/${job.job_id}`)).json(); // a request that waits would block one of the browser's six connections
    } catch (e) {
      if (isRefusal(e) && e.status !== 429) throw e;
    }
    if (!hasEnded(job)) await pause;
  }
  return job;
}

/** @param {Job} job @param {string} sentence */
function reportEnd(job, sentence) {
  const warnings = job.result?.warnings ?? [];
  if (job.state === "done") report(warnings.length ? "warn" : "good", sentence, ...warnings.map((text) => `Warning: ${text}`));
  else report(job.state === "failed" ? "bad" : "warn", `The ${job.kind.replaceAll("_", " ")} job of volume ${job.volume} ${job.state === "failed" ? `has failed: ${job.problem?.detail}` : "was cancelled."}`);
  if (job.state === "done" && job.kind === "delete" && location.hash.split("?")[0] === `#/volumes/${job.volume}`) location.hash = "#/volumes";
  page.refresh();
}

function explain(e) {
  if (e.status === 412) return "The volume has changed since this question was asked. Cancel, and try again.";
  return isRefusal(e) ? e.message : `The server has not confirmed the request (${e.message}). The job may exist; it is safe to send the request again.`;
}

/** @param {{ form: Form }} asked */
async function submit(asked) {
  const fields = Object.entries(asked.form.fields);
  const refused = fields.map(([, f]) => f).find((f) => f.refusal?.());
  byID("ask-error").textContent = refused?.refusal() ?? "";
  if (refused) return refused.field.focus();
  const values = Object.fromEntries(fields.map(([name, f]) => [name, f.value()]));
  const isOpen = () => question === asked && byID("ask").open;
  byID("ask-submit").disabled = true;
  let job;
  try {
    job = await post(asked, asked.form.request(values));
  } catch (e) {
    if (!isOpen()) return report("bad", explain(e));
    byID("ask-error").textContent = explain(e);
    byID("ask-submit").disabled = false;
    return undefined;
  }
  if (isOpen()) byID("ask").close();
  page.refresh();
  return reportEnd(await follow(job), asked.form.done(values));
}

/** @param {DOMStringMap} button */
async function cancel({ jobId }) {
  await send(`v1/jobs/${jobId}`, { method: "DELETE" });
  page.refresh();
}

// listen connects the buttons. token returns the page's token, and refresh redraws the page.
export function listen({ token, refresh }) {
  page = { token, refresh };
  const failed = (e) => report("bad", e.message);
  byID("view").addEventListener("click", (e) => {
    const data = /** @type {Element} */ (e.target).closest("button")?.dataset;
    if (data?.action) (data.action === "cancel" ? cancel : ask)({ ...data }).catch(failed);
  });
  byID("ask-cancel").addEventListener("click", () => byID("ask").close());
  byID("ask").addEventListener("submit", (e) => {
    e.preventDefault();
    submit(question).catch(failed);
  });
}
