// The options of a volume: the fields of a new volume, and their values as text.

import { el } from "./dom.js";
import { choice, encryption, input } from "./fields.js";
import { OPTIONS } from "./options.js";

const list = (text) => text.split(/[\s,]+/).filter(Boolean);

function bytes(text) {
  const [, number, unit] = /^([\d.]+)\s*(?:([KMGTkmgt])i?)?B?(?:\/s)?$/.exec(text) ?? [];
  return Math.round(Number(number) * 1024 ** "BKMGT".indexOf(unit?.toUpperCase() ?? "B"));
}

function labels(text) {
  const pairs = list(text).map((pair) => pair.split("="));
  return pairs.every((pair) => pair.length === 2) ? Object.fromEntries(pairs) : NaN;
}

// A reader returns NaN for a text that it can't read. The server checks the ranges.
const READERS = {
  number: Number, size: bytes, seconds: (text) => Number(text.replace(/s$/, "")), word: String, list, labels,
  switch: (text) => text === "on", choice: (text) => text === "on",
};

function ask({ name, member, form, example, help }) {
  const label = name[0].toUpperCase() + name.slice(1).replaceAll("-", " ");
  const { field, row, value } = form === "switch" || form === "choice"
    ? choice(`spec-${name}`, label, [["", "Default"], ["on", "On"], ["off", "Off"]])
    : input(`spec-${name}`, label, { required: false, placeholder: `such as ${example}` });
  field.title = help;
  const read = () => READERS[form](value());
  const refusal = () => (Number.isNaN(read()) ? `${label} is “${value()}”: enter a value such as ${example}.` : "");
  return { row, member, typed: value, read, refusal };
}

// specification asks for all options of a new volume. Its value has the members for the job.
/** @returns {Field} */
export function specification() {
  const keys = encryption();
  const all = OPTIONS.filter((o) => !["encrypt", "master-key"].includes(o.name)).map(ask);
  const given = () => all.filter((o) => o.typed());
  const more = el("details", {}, el("summary", {}, "More options"), ...all.map((o) => o.row));
  return {
    field: keys.field, row: el("div", {}, keys.row, more),
    refusal: () => given().map((o) => o.refusal()).find(Boolean) ?? "",
    value() {
      const spec = { ...keys.value() };
      for (const o of given()) {
        const [outer, inner] = o.member.split(".");
        spec[outer] = inner ? { ...spec[outer], [inner]: o.read() } : o.read();
      }
      return spec;
    },
  };
}

// placementText describes a volume's rules of placement; "" if it has only the defaults.
/** @param {Volume} v */
export function placementText({ spec }) {
  const { labels = {}, ...rules } = spec?.placement ?? {};
  return [
    ...Object.entries(rules).map(([name, value]) => `${name.replaceAll("_", " ")} ${value}`),
    ...Object.entries(labels).map((pair) => pair.join("=")),
    ...(spec?.min_copies > 1 ? [`at least ${spec.min_copies} copies`] : []),
  ].join(", ");
}
