// Runs the buttons: reads what a button is about, asks, and reports the end.

import { backupForms } from "./backups.js";
import { applies, volumeActions } from "./buttons.js";
import { byID, el } from "./dom.js";
import { dataForms } from "./forms.js";
import { mappingForms } from "./mappings.js";
import { notificationForms } from "./notifications.js";
import { policyForms } from "./policies.js";
import { Question } from "./question.js";
import { quotaForms } from "./quotas.js";
import { report, reportEnds } from "./reports.js";
import { get, inTurns, orElse, send } from "./requests.js";
import { restoreForms } from "./restores.js";
import { deselect, selectedIDs } from "./selection.js";
import { servingForms } from "./serving.js";
import { transferForms } from "./transfers.js";

const forms = {
  ...dataForms, ...servingForms, ...transferForms, ...quotaForms, ...policyForms, ...backupForms, ...restoreForms,
  ...notificationForms, ...mappingForms,
};

const failed = (/** @type {Error} */ e) => report("bad", e.message);
const words = (text = "") => text.split(" ").filter(Boolean);
const listed = (/** @type {Volume[]} */ all) => all.map((v) => v.name).sort().join(", ");

// readVolumes reads volumes again, so that a question describes their present state.
/** @param {string[]} ids @returns {Promise<Subject["volumes"]>} */
async function readVolumes(ids) {
  const found = await inTurns(ids, (id) => get(`v1/volumes/${id}`).catch(orElse(404, null)));
  deselect(ids.filter((_, i) => !found[i]));
  if (ids.length && !found.some(Boolean)) throw new Error("The volume no longer exists.");
  return found.filter(Boolean);
}

/** @param {DOMStringMap} button */
async function readSnapshot({ volumeId, snapshotId }) {
  const snapshot = (await get(`v1/volumes/${volumeId}/snapshots`)).items.find((s) => s.snapshot_id === snapshotId);
  if (!snapshot) throw new Error("The snapshot no longer exists.");
  return snapshot;
}

/** @param {Volume[]} volumes */
function forget(volumes) {
  deselect(volumes.map((v) => v.volume_id));
  if (volumes.some((v) => location.hash.split("?")[0] === `#/volumes/${v.name}`)) location.hash = "#/volumes";
}

/** @param {DOMStringMap} button @param {() => void} refresh */
async function ask(button, refresh) {
  const { action, volumeId } = button;
  const all = await readVolumes(volumeId === "selected" ? selectedIDs() : words(volumeId));
  const [volumes, others] = [true, false].map((wanted) => all.filter((v) => applies(action, v) === wanted));
  const rule = `This is only for ${volumeActions[action]?.only ?? "volumes that are not being deleted"}`;
  if (others.length && !volumes.length) throw new Error(`${rule}.`);
  const snapshot = button.snapshotId && await readSnapshot(button);
  const form = await forms[action]({ volumes, snapshot, daemons: words(button.daemonId), item: button.itemId });
  if (byID("ask").open) return; // a second click
  const question = new Question(form, [
    volumes.length > 1 ? el("p", { class: "names", tabindex: 0 }, listed(volumes)) : "",
    others.length ? el("p", { class: "dim" }, `${rule}, so it leaves out ${listed(others)}.`) : "",
  ]);
  const answer = async (values) => {
    const accepted = await question.submit(values);
    refresh();
    const done = await reportEnds(form, values, accepted);
    if (action === "delete") forget(volumes.filter((v) => done.includes(v.name)));
    refresh();
  };
  byID("ask").onsubmit = (e) => {
    e.preventDefault();
    const values = question.values();
    if (values) answer(values).catch(failed);
  };
}

// listen connects the buttons. refresh redraws the page.
/** @param {() => void} refresh */
export function listen(refresh) {
  byID("data").addEventListener("click", (e) => {
    const data = /** @type {Element} */ (e.target).closest("button")?.dataset;
    if (data?.action === "cancel") send({ method: "DELETE", path: `v1/jobs/${data.jobId}` }).then(refresh, failed);
    else if (data?.action) ask({ ...data }, refresh).catch(failed);
  });
  byID("ask-cancel").addEventListener("click", () => byID("ask").close());
}
