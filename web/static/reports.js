// Tells the user how requests have ended. The reports are outside the part of the page that is redrawn.

import { byID, el } from "./dom.js";
import { count, limitsText, own } from "./format.js";
import { ended, get, hasEnded, inTurns, pause, randomID, send } from "./requests.js";

const MAX_REPORTS = 3;
const SUCCESS_MS = 15_000;
const [PLACE_MS, PAUSE_MS] = [90_000, 5000]; // as for `graven backup restore`

/** @param {"good" | "warn" | "bad" | "calm"} tone @param {(string | Node)[]} lines */
export function report(tone, ...lines) {
  const [all, dismiss] = [byID("reports"), el("button", { type: "button" }, "Dismiss")];
  const text = el("div", {}, ...lines.map((line) => el("p", {}, own(line))));
  const item = el("div", { class: `notice ${tone}` }, text, dismiss);
  dismiss.addEventListener("click", () => item.remove());
  if (tone === "good") setTimeout(() => item.remove(), SUCCESS_MS);
  all.append(item);
  // Only the user removes a failure or a warning. Otherwise it would go unseen, or a waiting restore would give up.
  // Commands stay, too, because no later answer has the key of a mapping.
  if (all.children.length > MAX_REPORTS) all.querySelector(":is(.good, .calm):not(:last-child, :has(.commands))")?.remove();
  return item;
}

/** @param {Job} job */
function failure(job) {
  const how = { failed: `has failed: ${job.problem?.detail}`, cancelled: "was cancelled." }[job.state]
    ?? `has an unknown outcome, so look at the volume: ${job.problem?.detail}`;
  return `The ${job.kind.replaceAll("_", " ")} job of volume ${job.volume} ${how}`;
}

const KEEP_OPEN = "Keep this page open. It tries again for a while, unless you dismiss this notice.";
const REPEATS_LATER = "Keep this page open. When these jobs have ended, it repeats those that could not begin.";

const hasProblem = (/** @type {Job} */ job, /** @type {string} */ type) => job.problem?.type === `urn:graven:problem:${type}`;
const isUnplaced = (/** @type {Job} */ job) => hasProblem(job, "no-placement");

// No outage of a target causes these problems. A job has the last one if a user has abandoned it.
const NO_OUTAGES = ["no-placement", "volume-damaged", "outcome-unknown"];

// repeat sends a step again, and returns what follow makes of its new job. After an error, the former job has that cause.
/** @param {Step} step @param {Job} former @returns {Promise<Job>} */
function repeat(step, former, follow = async (/** @type {Job} */ job) => job) {
  const refused = (/** @type {Error} */ e) => ({ ...former, problem: { ...former.problem, type: e.type, detail: e.message } });
  return send(step, randomID()).then(follow).catch(refused);
}

// awaitEnds returns the jobs after their ends, and has a notice meanwhile. A step without a job has undefined.
/** @param {Form} form @param {Accepted[]} accepted @param {Job[]} jobs */
function awaitEnds(form, accepted, jobs) {
  const unfinished = jobs.filter((job) => job && !hasEnded(job)).length;
  const link = el("a", { href: "#/jobs" }, `${form.submit}: waiting for ${count(unfinished, "job")} …`);
  const repeats = accepted.some(({ step }) => step.awaitsPlace || step.readTarget);
  const notify = () => (repeats ? report("warn", link, REPEATS_LATER) : report("calm", link));
  const waiting = unfinished ? notify() : null;
  return inTurns(jobs, async (job) => job && ended(job), 1).finally(() => waiting?.remove());
}

// awaitTarget repeats the restores that an outage of their target may have ended, and puts the new jobs into the list.
// A job waits for its target only once it has begun. A short outage can end before this looks, and an ended job does not
// say how far it has come, so such a job is always repeated once. It gives up when the user dismisses its notice. It
// sends all requests before it waits for any job, because the user may close the page from then on.
/** @param {Form} form @param {Accepted[]} accepted @param {Job[]} jobs */
async function awaitTarget(form, accepted, jobs) {
  const failed = () => [...jobs.keys()].filter((i) => accepted[i].step.readTarget && jobs[i].state === "failed"
    && !NO_OUTAGES.some((type) => hasProblem(jobs[i], type)));
  const outage = () => accepted[failed()[0]].step.readTarget().then(() => "", (e) => e.message);
  for (let isFirst = true; failed().length; isFirst = false) {
    const cause = await outage();
    if (cause) {
      const notice = report("warn", `The target is unavailable: ${cause}`, KEEP_OPEN);
      while (notice.isConnected && await outage()) await pause(PAUSE_MS);
      if (!notice.isConnected) return;
      notice.remove();
    } else if (!isFirst) return;
    await inTurns(failed(), async (i) => { jobs[i] = await repeat(accepted[i].step, jobs[i]); });
    Object.assign(jobs, await awaitEnds(form, accepted, jobs));
  }
}

// awaitPlaces repeats the jobs that have found no place, and puts the new jobs into the list. The restores of a group
// can make a pool slow for a while, and such a pool gets no new log. It gives up when none has succeeded for PLACE_MS,
// or when the user dismisses its notice. It reports whether a repeated job has failed for another reason.
/** @param {Accepted[]} accepted @param {Job[]} jobs */
async function awaitPlaces(accepted, jobs) {
  const unplaced = () => [...jobs.keys()].filter((i) => accepted[i].step.awaitsPlace && isUnplaced(jobs[i]));
  const repeated = unplaced();
  if (!repeated.length) return false;
  const cause = jobs[repeated[0]].problem.detail;
  const notice = report("warn", `The cluster has no place for some volumes yet: ${cause}`, KEEP_OPEN);

  let deadline = Date.now() + PLACE_MS;
  while (unplaced().length && notice.isConnected && Date.now() < deadline) {
    await pause(PAUSE_MS);
    await inTurns(unplaced(), async (i) => {
      if (!notice.isConnected) return;
      jobs[i] = await repeat(accepted[i].step, jobs[i], ended);
      if (jobs[i].state === "done") deadline = Date.now() + PLACE_MS;
    });
  }
  const isWanted = notice.isConnected;
  notice.remove();
  return isWanted && repeated.some((i) => jobs[i].state === "failed" && !isUnplaced(jobs[i]));
}

// limitsAsRead says how the server has read a new volume's bandwidth, because 1Gb/s and 2.000MiB may be meant otherwise.
/** @param {Values} values @param {string | undefined} name @returns {Promise<string[]>} */
async function limitsAsRead(values, name) {
  if (!name || !values.spec?.bandwidth) return [];
  const text = await get(`v1/volumes/${name}`).then(limitsText, () => ""); // the volume's page has them, too
  return text ? [`Limits: ${text}.`] : [];
}

// reportEnds waits for the jobs of the steps that the server has accepted, and returns the names of what has succeeded.
/** @param {Form} form @param {Values} values @param {Accepted[]} accepted */
export async function reportEnds(form, values, accepted) {
  const [names, warnings, failed] = [[], [], []];
  const jobs = await awaitEnds(form, accepted, accepted.map((one) => one.job));
  do await awaitTarget(form, accepted, jobs);
  while (await awaitPlaces(accepted, jobs)); // the target may have failed meanwhile
  for (const [i, job] of jobs.entries()) {
    if (job && job.state !== "done") failed.push(job);
    else names.push(...accepted[i].names);
    warnings.push(...(job?.result?.warnings ?? []).map((text) => `Warning for ${job.volume}: ${text}`));
  }
  const noun = form.noun ?? "volume";
  const what = names.length > 1 ? count(names.length, noun) : `${noun} ${names[0]}`;
  const limits = await limitsAsRead(values, names[0]);
  if (names.length) report(warnings.length ? "warn" : "good", form.done(what, values), ...limits, ...warnings);
  if (failed.length) report(failed.some((job) => job.state === "failed") ? "bad" : "warn", ...failed.map(failure));
  return names;
}
