// The columns and the lists of jobs.

import { button, mayChange } from "./buttons.js";
import { el } from "./dom.js";
import { ago, dim, link, number, own, size, tag } from "./format.js";
import { get, hasEnded } from "./requests.js";
import { section } from "./tables.js";

const GLANCE = 8;
// `make generate` writes this list, from internal/volumes/jobkind.
const STOPPABLE = ["backup", "check", "compact", "delete_backup", "flatten", "follow", "restore", "restore_in_place", "verify"];

// subject says what a job does to its volume, besides its kind.
/** @param {Job} job */
function subject({ request: r, volumes, origin }) {
  if (origin) return own(`from ${origin.name}@${origin.snapshot ?? r.from?.snapshot}`);
  if (r.snapshot) return own(volumes[0]?.snapshot ?? r.snapshot);
  if (r.size_bytes) return size(r.size_bytes);
  if (r.target) return own(`target ${r.target}`);
  return r.store ? own(`to ${r.store}`) : "";
}

// bar shows a running job. Without a total, the bar only moves.
/** @param {Job} job */
function bar(job) {
  const { done = 0, total, unit, text } = job.progress ?? {};
  const amount = unit === "bytes" ? size : number;
  const label = { "aria-label": `Progress of ${job.kind} of volume ${job.volume}` };
  return [
    el("progress", total ? { ...label, max: total, value: Math.min(done, total) } : label),
    total ? dim(`${amount(done)} of ${amount(total)}${unit && unit !== "bytes" ? ` ${unit}` : ""}`) : "",
    text ? dim(own(text)) : "",
  ];
}

/** @param {Job} job */
function progress(job) {
  if (job.state === "running") return bar(job);
  if (job.state === "waiting") return job.waits_for ? own(`waits for: ${job.waits_for}`) : "";
  if (job.state === "failed") return own(job.problem?.detail ?? "");
  return (job.result?.warnings ?? []).map((text) => el("div", {}, tag("warning"), " ", own(text)));
}

// The server cancels a job that no owner has begun, and the kinds that can stop at any time.
/** @param {Job} job @param {Caller} caller */
function cancel(job, caller) {
  const stops = job.attempts === 0 || STOPPABLE.includes(job.kind);
  const allowed = mayChange(caller, { owner: job.created_by });
  return allowed && stops && !hasEnded(job) && !job.cancelling ? button("cancel", "Cancel", { job: job.job_id }, `Cancel ${job.kind} of volume ${job.volume}`) : "";
}

export const jobs = {
  title: "Jobs", one: "job", name: (job) => job.job_id,
  empty: ["No job has run in the last day."],
  /** @type {Record<string, (job: Job, caller: Caller) => unknown>} */
  columns: {
    Job: (job) => [job.kind.replaceAll("_", " "), dim(subject(job))],
    Volume: (job) => job.volumes.map((v) => el("div", {}, link("volumes", v.name))),
    State: (job, caller) => [tag(job.cancelling && !hasEnded(job) ? "cancelling" : job.state), " ", cancel(job, caller)],
    Progress: progress,
    Owner: (job) => own(job.owner ?? ""),
    Created: (job) => [ago(job.created_at), job.created_by ? dim("by ", own(job.created_by)) : ""],
  },
};

export const getJobs = (query) => get("v1/jobs", query);

export const unfinishedJobs = (volume = "") => getJobs({ volume, unfinished: true, limit: GLANCE });

// someJobs shows a list of jobs. Its place stays while the list is empty, so that the elements after it stay.
/** @param {string} title @param {Schemas["JobList"]} list @param {Caller} caller */
export const someJobs = (title, list, caller) => el("div", {}, list.items.length
  ? section(jobs, title, list.items, { caller, more: [list.continue && el("a", { href: "#/jobs" }, "All jobs")] }) : "");
