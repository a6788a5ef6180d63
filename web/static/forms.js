// What the buttons ask that change the data of volumes, and the jobs that they post.

import { UNITS, bytes, choice, confirmation, snapshotName, volumeName } from "./fields.js";
import { count, named, size } from "./format.js";
import { get, inTurns } from "./requests.js";
import { specification } from "./spec.js";

const MOST_TOGETHER = 16; // volumes in one job

// ofOrigin describes the default of an option that a volume's clones inherit.
/** @param {Volume} v @param {string} name */
function ofOrigin(v, name) {
  if (["copies", "min-copies", "block-size"].includes(name)) return "as its origin";
  if (name === "compress" && v.spec?.compress !== undefined) return "as its origin";
  const isLimit = ["iops", "bandwidth", "burst", "lock-limits"].includes(name);
  return isLimit && v.limits?.locked ? "as its origin; see above" : "";
}

const LOCKED_LIMITS = `The clone inherits its origin's locked limits. An admin who enters IOPS or a bandwidth
  replaces all of them, and the lock. To remove or only unlock the limits, use the clone's button Limits afterwards.`;

/** @param {string[]} names @param {Schemas["JobRequest"]} body @returns {Step} */
export const job = (names, body, etag = "") => ({ names, method: "POST", path: "v1/jobs", body, etag });

/** @param {Volume[]} all @param {Schemas["JobRequest"]} body */
const each = (all, body) => all.map((v) => job([v.name], { ...body, volume: v.volume_id }));

/** @param {Volume[]} all @param {Schemas["JobRequest"]} body */
export const together = (all, body) => [job(all.map((v) => v.name), { ...body, volumes: all.map((v) => v.volume_id) })];

export const fitOneJob = (/** @type {Volume[]} */ all) => all.length > 1 && all.length <= MOST_TOGETHER;
const sum = (all, member) => all.reduce((n, v) => n + (v[member] ?? 0), 0);

// commonSnapshots returns the names of the snapshots that all volumes have, the newest first.
/** @param {Volume[]} all @returns {Promise<string[]>} */
async function commonSnapshots(all) {
  const lists = await inTurns(all, async (v) => (await get(`v1/volumes/${v.volume_id}/snapshots`)).items);
  const names = lists.map((list) => list.map((s) => s.name)).reduce((a, b) => a.filter((name) => b.includes(name)));
  if (!names.length) throw new Error("A rollback needs a snapshot, with the same name in each selected volume.");
  return names.reverse();
}

/** @type {Forms} */
export const dataForms = {
  create: () => ({
    title: "Create a volume", submit: "Create",
    text: ["The volume is empty, and takes space in the default store only as it is written."],
    fields: { name: volumeName(), size: bytes("Size", 10 * UNITS.GiB), spec: specification() },
    steps: (got) => [job([got.name], { kind: "create", volume: got.name, size_bytes: got.size, options: got.spec })],
    done: (what) => `Created ${what}.`,
  }),

  snapshot: ({ volumes }) => ({
    title: `Take a snapshot of ${named(volumes)}`, submit: "Take snapshot",
    text: ["A snapshot is crash-consistent: it has every write that was acknowledged before."],
    fields: {
      name: snapshotName(),
      ...(fitOneJob(volumes) && {
        together: choice("together", "Moment",
          [["", "Each volume by itself"], ["yes", "The same, for one guest's disks"]]),
      }),
    },
    steps: (got) => (got.together ? together : each)(volumes, { kind: "snapshot", snapshot: got.name }),
    done: (what, got) => `Took snapshot ${got.name} of ${what}.`,
  }),

  clone: ({ volumes: [v], snapshot: s }) => ({
    title: `Clone ${v.name}@${s.name}`, submit: "Clone",
    text: [`The clone is a new volume of ${size(s.size_bytes)}. It shares the snapshot's data, and takes space only for
      its own writes.`, v.limits?.locked && LOCKED_LIMITS],
    fields: { name: volumeName(), spec: specification((name) => ofOrigin(v, name)) },
    steps: ({ name, spec: options }) => [
      job([name], { kind: "clone", volume: name, from: { volume: v.volume_id, snapshot: s.snapshot_id }, options }),
    ],
    done: (what) => `Cloned ${what} from ${v.name}@${s.name}.`,
  }),

  grow: ({ volumes: [v] }) => ({
    title: `Grow ${v.name}`, submit: "Grow",
    text: [`The volume has ${size(v.size_bytes)}. An NBD client learns the new size when it connects again. Grow the
      file system in the guest afterwards.`],
    fields: { size: bytes("New size", 2 * v.size_bytes, v.size_bytes) },
    steps: (got) => each([v], { kind: "grow", size_bytes: got.size }),
    done: (what, got) => `Grew ${what} to ${size(got.size)}.`,
  }),

  flatten: ({ volumes }) => ({
    title: `Flatten ${named(volumes)}`, submit: "Flatten",
    text: ["A clone copies the data that it shares with its origin, and takes that space itself. Its guest goes on."],
    steps: () => each(volumes, { kind: "flatten" }),
    done: (what) => `Flattened ${what}.`,
  }),

  compact: ({ volumes }) => ({
    title: `Compact ${named(volumes)}`, submit: "Compact",
    text: ["The data is compressed now, or expanded if compression is off, and garbage is collected. The guest goes on."],
    steps: () => each(volumes, { kind: "compact" }),
    done: (what) => `Compacted ${what}.`,
  }),

  rollback: async ({ volumes, snapshot: s }) => ({
    title: `Roll back ${named(volumes)}${s ? ` to ${s.name}` : ""}?`, submit: "Roll back", destroys: true,
    text: [
      "All that was written after the snapshot is discarded permanently. Newer snapshots stay.",
      volumes.some((v) => v.state === "served") && "Stop the guest and its gateway first: a served volume is refused.",
    ],
    fields: {
      ...(!s && { name: choice("snapshot", "Snapshot", (await commonSnapshots(volumes)).map((name) => [name, name])) }),
      confirm: confirmation(volumes),
    },
    steps: (got) =>
      (fitOneJob(volumes) ? together : each)(volumes, { kind: "rollback", snapshot: s?.snapshot_id ?? got.name }),
    done: (what, got) => `Rolled back ${what} to ${s?.name ?? got.name}.`,
  }),

  "delete-snapshot": ({ volumes: [v], snapshot: s }) => ({
    title: `Delete snapshot ${v.name}@${s.name}?`, submit: "Delete snapshot", destroys: true,
    text: ["The snapshot is deleted permanently. The volume and the snapshot's clones stay."],
    steps: () => each([v], { kind: "delete_snapshot", snapshot: s.snapshot_id }),
    done: () => `Deleted snapshot ${v.name}@${s.name}.`,
  }),

  // A request allows the loss of snapshots only if the question has named some.
  delete({ volumes }) {
    const snapshots = sum(volumes, "snapshot_count");
    const clones = volumes.flatMap((v) => v.clones ?? []).filter((c) => !volumes.some((v) => v.name === c.name)).length;
    const also = snapshots ? ` and ${count(snapshots, "snapshot")}` : "";
    return {
      title: `Delete ${named(volumes)}?`, submit: "Delete", destroys: true,
      text: [
        `All data (${size(sum(volumes, "size_bytes"))})${also} will be deleted permanently.`,
        clones && `${count(clones, "clone")} will stay.`,
      ],
      fields: { confirm: confirmation(volumes) },
      steps: () => volumes.map((v) => job([v.name],
        { kind: "delete", volume: v.volume_id, ...(v.snapshot_count && { with_snapshots: true }) }, v.etag)),
      done: (what) => `Deleted ${what}.`,
    };
  },
};
