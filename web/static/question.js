// The dialog in which a button asks, and the requests that the answer causes.

import { byID, el } from "./dom.js";
import { own, size } from "./format.js";
import { unfinishedJobs } from "./jobs.js";
import { report } from "./reports.js";
import { inTurns, isRefusal, randomID, send, session, unlessSignedOut } from "./requests.js";

const PROGRESS_MS = 2000;

/** @param {Error} e */
function explain(e) {
  if (e.status === 412) return "The volume has changed since this question was asked. Cancel, and try again.";
  if (isRefusal(e)) return e.message;
  return `The server has not confirmed the request (${e.message}). It is safe to send the request again.`;
}

const identity = (/** @type {Step} */ step) =>
  JSON.stringify([step, step.file?.name, step.file?.size, step.file?.lastModified]);

const showErrors = (/** @type {string[]} */ lines) =>
  byID("ask-error").replaceChildren(...lines.map((line) => el("div", {}, own(line))));

export class Question {
  #form;
  #body;
  #keys = new Map(); // after a lost answer, the same step gets the same key, and so the same job
  #accepted = new Set(); // steps that a second answer leaves out

  /** @param {Form} form @param {(HTMLElement | string)[]} scope says what the question is about */
  constructor(form, scope) {
    this.#form = { fields: {}, ...form };
    this.#body = el("div", {}, ...scope, ...form.text.filter(Boolean).map((text) => el("p", {}, text)),
      ...Object.values(this.#form.fields).map((f) => f.row));
    byID("ask-title").textContent = form.title;
    byID("ask-body").replaceChildren(this.#body);
    byID("ask-submit").className = form.destroys ? "destroys" : "primary";
    showErrors([]);
    byID("ask").showModal();
    this.#setBusy("");
    (Object.values(this.#form.fields)[0]?.field ?? byID("ask-cancel")).focus();
  }

  get #isOpen() {
    return this.#body.isConnected && byID("ask").open;
  }

  #setBusy(text) {
    if (!this.#isOpen) return;
    Object.assign(byID("ask-submit"), { textContent: text || this.#form.submit, disabled: text !== "" });
    byID("ask-cancel").textContent = text ? "Continue in the background" : "Cancel";
  }

  // values returns what the user has entered, or shows what is wrong and returns null.
  /** @returns {Values | null} */
  values() {
    const fields = Object.entries(this.#form.fields);
    const refused = fields.map(([, f]) => f).find((f) => f.refusal?.());
    showErrors(refused ? [refused.refusal()] : []);
    refused?.field.focus();
    if (refused) byID("ask-error").scrollIntoView({ block: "nearest" }); // a long dialog has scrolled to the field
    return refused ? null : Object.fromEntries(fields.map(([name, f]) => [name, f.value()]));
  }

  // submit sends the requests. The dialog stays open if one of them fails, and names each.
  /** @param {Values} values @returns {Promise<Accepted[]>} */
  async submit(values) {
    const [accepted, errors] = [[], []];
    const { signOuts } = session;
    const stay = (e) => session.signOuts === signOuts && e.preventDefault(); // after a sign-out, this never ends
    this.#setBusy("Sending …");
    window.addEventListener("beforeunload", stay);
    await this.#form.prepare?.(values).catch((e) => errors.push(explain(e)));
    const all = errors.length ? [] : this.#form.steps(values);
    const steps = all.filter((step) => !this.#accepted.has(identity(step)));
    const sendOne = async (/** @type {Step} */ step) => {
      const sent = accepted.length + errors.length;
      this.#setBusy(steps.length > 1 ? `Sent ${sent} of ${steps.length} …` : "Sending …");
      await this.#send(step).then((job) => accepted.push({ names: step.names, step, job }),
        (e) => errors.push(all.length > 1 ? `${step.names.join(", ")}: ${explain(e)}` : explain(e)));
    };
    // Steps with the same check share a turn. So they follow it at once, and a check that hangs leaves the other turns free.
    await inTurns([...Map.groupBy(steps, (step) => step.check ?? step).values()], async (turn) => {
      for (const step of turn) await sendOne(step);
    }, steps[0]?.file && 1); // an upload fails if it waits long for a free agent
    window.removeEventListener("beforeunload", stay);
    this.#setBusy("");
    if (errors.length && all.length > 1) errors.sort().unshift(`${errors.length} of ${all.length} requests failed:`);
    this.#finish(errors);
    return accepted;
  }

  /** @param {string[]} errors */
  #finish(errors) {
    if (!this.#isOpen) return errors.length && report("bad", ...errors);
    if (!errors.length) return byID("ask").close();
    showErrors(errors);
    return byID("ask-cancel").focus();
  }

  // showUpload says how much of a file the agent has copied.
  /** @param {Step} step */
  async #showUpload({ names: [volume], file }) {
    if (!this.#isOpen) return;
    const done = (await unfinishedJobs(volume).catch(() => null))?.items[0]?.progress?.done;
    if (!done || !byID("ask-submit").disabled) return;
    this.#setBusy(`${size(Math.min(done, file.size))} of ${size(file.size)} …`);
  }

  /** @param {Step} step */
  async #send(step) {
    const id = identity(step);
    if (!this.#keys.has(id)) { // after a lost answer, the check would find the step's own change
      await step.check?.();
      this.#keys.set(id, randomID());
    }
    const progress = step.file && setInterval(() => this.#showUpload(step), PROGRESS_MS);
    try {
      const job = await (step.run ? unlessSignedOut(step.run()) : send(step, this.#keys.get(id)));
      this.#accepted.add(id);
      return job;
    } catch (e) {
      if (isRefusal(e)) this.#keys.delete(id);
      throw e;
    } finally {
      clearInterval(progress);
    }
  }
}
