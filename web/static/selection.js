// The volumes that the user has selected in a list, and the buttons for them. A selection outlasts redraws, searches
// and the pages of its list.

import { button, buttons, volumeActions } from "./buttons.js";
import { byID, el, update } from "./dom.js";
import { number } from "./format.js";

/** @type {Set<string>} */
const selected = new Set();
let anchor = ""; // the volume at which a range begins

export const selectedIDs = () => [...selected];

/** @returns {HTMLInputElement[]} */
const boxes = () => [...document.querySelectorAll("input")].filter((box) => box.name === "selected");

/** @param {Volume} v */
export const selectBox = (v) =>
  el("input", { type: "checkbox", name: "selected", value: v.volume_id, "aria-label": `Select ${v.name}` });

export const selectAllBox = () => el("input", { type: "checkbox", id: "select-all", "aria-label": "Select this page" });

export function selectionBar() {
  const all = Object.entries(volumeActions).filter(([, a]) => !a.alone)
    .map(([action, a]) => button(action, a.text, { volume: "selected" }));
  all.push(el("button", { type: "button", id: "select-none" }, "Select none"));
  for (const one of all) one.disabled = selected.size === 0;
  return el("div", { id: "selection", role: "group", "aria-label": "Selected volumes" },
    el("span", { role: "status" }, `${number(selected.size)} selected`), buttons(...all));
}

// drawSelection makes the boxes and the buttons agree with the selection.
export function drawSelection() {
  if (byID("selection")) update(byID("selection"), [...selectionBar().childNodes]);
  const all = boxes();
  for (const box of all) box.checked = selected.has(box.value);
  const n = all.filter((box) => box.checked).length;
  Object.assign(byID("select-all") ?? {},
    { checked: n > 0 && n === all.length, indeterminate: n > 0 && n < all.length });
}

/** @param {string[]} ids @param {boolean} wanted */
function select(ids, wanted) {
  for (const id of ids) selected[wanted ? "add" : "delete"](id);
  drawSelection();
}

export const deselect = (ids = selectedIDs()) => select(ids, false);

/** @param {MouseEvent} e */
export function onSelect(e) {
  const box = /** @type {HTMLInputElement} */ (e.target);
  const ids = boxes().map((one) => one.value);
  if (box.id === "select-none") deselect();
  if (box.id === "select-all") select(ids, box.checked);
  if (box.name !== "selected") return;
  const ends = [e.shiftKey && ids.includes(anchor) ? anchor : box.value, box.value].map((id) => ids.indexOf(id));
  anchor = box.value;
  select(ids.slice(Math.min(...ends), Math.max(...ends) + 1), box.checked);
}
