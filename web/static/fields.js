// The inputs of dialogs.

import { el } from "./dom.js";
import { now, size } from "./format.js";

const BLOCK = 4096;
export const UNITS = { MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };

const labelled = (label, field, ...more) =>
  el("p", {}, el("label", { for: field.id }, label), el("span", {}, field, ...more));

/** @param {string} id @param {string} label @returns {Field} */
export function input(id, label, attributes = {}, ...more) {
  const field = el("input", {
    id: `ask-${id}`, required: true, autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...attributes,
  });
  return { field, row: labelled(label, field, ...more), value: () => field.value.trim() };
}

export const volumeName = (attributes = {}) => input("name", "Name", {
  pattern: "\\s*[a-z0-9][a-z0-9._\\-]{0,62}\\s*", ...attributes,
  title: "up to 63 lower-case letters, digits, dots, dashes and underscores, beginning with a letter or a digit",
});

// snapshotName proposes the present time in UTC.
export const snapshotName = () => input("name", "Name", {
  value: `${new Date(now()).toISOString().slice(0, 19)}Z`, pattern: "\\s*[A-Za-z0-9][A-Za-z0-9._:+\\-]{0,62}\\s*",
  title: "up to 63 letters, digits and the signs . _ : + -, beginning with a letter or a digit",
});

// A number is typed as text, because a browser's field for numbers drops the keys that it does not know: 1,5 becomes 15.
const NUMERIC = { inputmode: "decimal" };

// numberIn returns NaN unless a text has only digits and a decimal point.
const numberIn = (/** @type {string} */ text) => (/^(\d+\.?\d*|\.\d+)$/.test(text) ? Number(text) : NaN);

const noNumber = (/** @type {string} */ label, /** @type {string} */ text) =>
  `${label} is ${text}: enter a number such as 1500 or 1.5, without a comma, a sign or a unit.`;

// bytes asks for a size above a limit, and rounds it up to whole blocks.
/** @param {string} label @param {number} proposed @returns {Field} */
export function bytes(label, proposed, above = 0) {
  const unit = Object.keys(UNITS).findLast((u) => proposed % UNITS[u] === 0) ?? "MiB";
  const units = el("select", { id: "ask-unit", "aria-label": "Unit" },
    ...Object.keys(UNITS).map((u) => el("option", { selected: u === unit }, u)));
  const typed = input("size", label, { ...NUMERIC, value: Math.ceil(proposed / UNITS[unit]) }, units);
  const value = () => Math.ceil(numberIn(typed.value()) * UNITS[units.value] / BLOCK) * BLOCK;
  function refusal() {
    if (Number.isNaN(value())) return noNumber(label, typed.value());
    return value() > above ? "" : `The size must be more than ${size(above)}.`;
  }
  return { ...typed, value, refusal };
}

// bound asks for a limit, in multiples of unit. With the unit 1, it is a whole number. An empty field is no limit, and
// has the value undefined.
/** @param {string} id @param {string} label @param {number | undefined} present @returns {Field} */
export function bound(id, label, present, { unit = 1, least = 1, placeholder = "no limit" } = {}) {
  const typed = input(id, label, { ...NUMERIC, required: false, placeholder, value: present && present / unit });
  return {
    ...typed, value: () => (typed.value() ? Math.round(numberIn(typed.value()) * unit) : undefined),
    refusal() {
      const text = typed.value();
      if (!text) return "";
      if (unit === 1 && /\D/.test(text)) { // 2.000 may mean two or two thousand
        return `${label} is ${text}: enter a whole number, without separators.`;
      }
      if (Number.isNaN(numberIn(text))) return noNumber(label, text);
      return numberIn(text) < least ? `${label} is ${text}: enter at least ${least}, or leave the field empty.` : "";
    },
  };
}

/** @param {string} id @param {string} label @param {string[][]} options a value and a text each @returns {Field} */
export function choice(id, label, options) {
  const field = el("select", { id: `ask-${id}` }, ...options.map(([value, text]) => el("option", { value }, text)));
  return { field, row: labelled(label, field), value: () => field.value };
}

/** @param {string} id @param {string} label @param {string[]} proposals @returns {Field} */
export const proposing = (id, label, proposals, attributes = {}) =>
  input(id, label, { list: proposals.length > 0 && `ask-${id}-proposals`, maxlength: 1024, ...attributes },
    el("datalist", { id: `ask-${id}-proposals` }, ...proposals.map((value) => el("option", { value }))));

// encryption asks whether a new volume is encrypted. Its value has the options as text.
/** @returns {Field} */
export function encryption() {
  const { field } = choice("encrypt", "", [["", "Default"], ["yes", "On"], ["no", "Off"]]);
  const key = input("master-key", "",
    { required: false, disabled: true, placeholder: "default master key", "aria-label": "Master key" });
  field.addEventListener("change", () => { key.field.disabled = field.value !== "yes"; });
  const chosen = () => key.value() && { "master-key": key.value() };
  const value = () => field.value && { encrypt: field.value, ...(field.value === "yes" && chosen()) };
  return { field, row: labelled("Encryption", field, key.field), value };
}

/** @param {string} id @param {string} label @param {string} effect @returns {Field} */
export function tick(id, label, effect) {
  const field = el("input", { id: `ask-${id}`, type: "checkbox" });
  return { field, row: labelled(label, field, effect), value: () => field.checked };
}

// ticks asks for any of some names. A mixed name has a dash until the user clicks it, and undecided returns such names.
/**
 * @param {string} id @param {string} label @param {string[]} names @param {string[]} chosen @param {string[]} mixed
 * @returns {Field & { undecided: () => string[] }}
 */
export function ticks(id, label, names, chosen, mixed = []) {
  const boxes = names.map((value) => el("input", { type: "checkbox", value, checked: chosen.includes(value) }));
  for (const box of boxes) box.indeterminate = mixed.includes(box.value);
  const row = el("fieldset", { id: `ask-${id}` }, el("legend", {}, label),
    ...boxes.map((box) => el("label", {}, box, box.value)));
  const namesThatAre = (state) => () => boxes.filter((box) => box[state]).map((box) => box.value);
  return { field: boxes[0], row, value: namesThatAre("checked"), undecided: namesThatAre("indeterminate") };
}

/** @param {string} label @param {boolean} multiple @returns {Field} */
export function files(label, multiple) {
  const typed = input("files", label, { type: "file", multiple });
  return { ...typed, value: () => [...typed.field.files] };
}

// confirmation asks for the volume's name, or for the number of several volumes.
/** @param {Volume[]} all @returns {Field} */
export function confirmation(all) {
  const text = all.length > 1 ? `${all.length} volumes` : all[0].name;
  const typed = input("confirm", `Type “${text}” to confirm`);
  const hint = all.length > 1 ? `You have selected ${text}.` : `The volume's name is ${text}.`;
  return { ...typed, refusal: () => (typed.value() === text ? "" : hint) };
}
