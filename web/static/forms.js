// What each button asks, and the job that it posts.

import { el } from "./dom.js";
import { count, now, size } from "./format.js";

const BLOCK = 4096;
const UNITS = { MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };

function input(id, label, attributes, ...more) {
  const field = el("input", { id, required: "", autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...attributes });
  return { field, row: el("p", {}, el("label", { for: id }, label), el("span", {}, field, ...more)), value: () => field.value.trim() };
}

const volumeName = () => input("ask-name", "Name", {
  pattern: "\\s*[a-z0-9][a-z0-9._\\-]{0,62}\\s*", title: "up to 63 lower-case letters, digits, dots, dashes and underscores, beginning with a letter or a digit",
});

// snapshotName proposes the present time in UTC.
const snapshotName = () => input("ask-name", "Name", {
  value: `${new Date(now()).toISOString().slice(0, 19)}Z`,
  pattern: "\\s*[A-Za-z0-9][A-Za-z0-9._:+\\-]{0,62}\\s*", title: "up to 63 letters, digits and the signs . _ : + -, beginning with a letter or a digit",
});

// bytes asks for a size above a limit, and rounds it up to whole blocks.
function bytes(label, proposed, above = 0) {
  const unit = Object.keys(UNITS).findLast((u) => proposed % UNITS[u] === 0) ?? "MiB";
  const units = el("select", { id: "ask-unit", "aria-label": "Unit" }, ...Object.keys(UNITS).map((u) => el("option", u === unit ? { selected: "" } : {}, u)));
  const { field, row } = input("ask-size", label, { type: "number", step: "any", value: Math.ceil(proposed / UNITS[unit]) }, units);
  const value = () => Math.ceil(field.valueAsNumber * UNITS[units.value] / BLOCK) * BLOCK;
  return { field, row, value, refusal: () => (value() > above ? "" : `The size must be more than ${size(above)}.`) };
}

function confirmation(name) {
  const typed = input("ask-confirm", `Type ${name} to confirm`, {});
  return { ...typed, refusal: () => (typed.value() === name ? "" : `The volume's name is ${name}.`) };
}

// forms has a function for each action, which gets the volume and the snapshot of the button.
/** @type {Record<string, (volume: Volume, snapshot: Snapshot) => Form>} */
export const forms = {
  create: () => ({
    title: "Create a volume", submit: "Create",
    text: ["The volume is empty, and takes space in the default store only as it is written."],
    fields: { name: volumeName(), size: bytes("Size", 10 * UNITS.GiB) },
    request: (got) => ({ kind: "create", volume: got.name, size_bytes: got.size }),
    done: (got) => `Volume ${got.name} was created.`,
  }),

  snapshot: (v) => ({
    title: `Take a snapshot of ${v.name}`, submit: "Take snapshot",
    text: ["The snapshot is crash-consistent: it has every write that was acknowledged before."],
    fields: { name: snapshotName() },
    request: (got) => ({ kind: "snapshot", volume: v.volume_id, snapshot: got.name }),
    done: (got) => `Snapshot ${v.name}@${got.name} was taken.`,
  }),

  clone: (v, s) => ({
    title: `Clone ${v.name}@${s.name}`, submit: "Clone",
    text: [`The clone is a new volume of ${size(s.size_bytes)}. It shares the snapshot's data, and takes space only for its own writes.`],
    fields: { name: volumeName() },
    request: (got) => ({ kind: "clone", volume: got.name, from: { volume: v.volume_id, snapshot: s.snapshot_id } }),
    done: (got) => `Volume ${got.name} was cloned from ${v.name}@${s.name}.`,
  }),

  grow: (v) => ({
    title: `Grow ${v.name}`, submit: "Grow",
    text: [`The volume has ${size(v.size_bytes)}. An NBD client learns the new size when it connects again. Grow the file system in the guest afterwards.`],
    fields: { size: bytes("New size", 2 * v.size_bytes, v.size_bytes) },
    request: (got) => ({ kind: "grow", volume: v.volume_id, size_bytes: got.size }),
    done: (got) => `Volume ${v.name} has ${size(got.size)} now.`,
  }),

  "delete-snapshot": (v, s) => ({
    title: `Delete snapshot ${v.name}@${s.name}?`, submit: "Delete snapshot", destroys: true,
    text: ["The snapshot is deleted permanently. The volume and the snapshot's clones stay."],
    fields: {},
    request: () => ({ kind: "delete_snapshot", volume: v.volume_id, snapshot: s.snapshot_id }),
    done: () => `Snapshot ${v.name}@${s.name} was deleted.`,
  }),

  // The request allows the loss of snapshots only if the question has named some.
  delete: (v) => ({
    title: `Delete volume ${v.name}?`, submit: "Delete volume", destroys: true,
    text: [
      `All data of the volume (${size(v.size_bytes)})${v.snapshot_count ? ` and its ${count(v.snapshot_count, "snapshot")}` : ""} will be deleted permanently.`,
      v.clone_count && `Its ${count(v.clone_count, "clone")} will stay.`,
    ],
    fields: { name: confirmation(v.name) },
    request: () => ({ kind: "delete", volume: v.volume_id, ...(v.snapshot_count && { with_snapshots: true }) }),
    done: () => `Volume ${v.name} was deleted.`,
  }),
};
