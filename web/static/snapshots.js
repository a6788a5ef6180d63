// The columns of a volume's snapshots.

import { button, buttons } from "./buttons.js";
import { el } from "./dom.js";
import { clock, dim, link, own, size } from "./format.js";

// snapshotsOf returns the columns for a volume, with buttons if the volume may be changed.
/** @param {Volume} volume @param {boolean} changes */
export function snapshotsOf(volume, changes) {
  const clones = (s) => (volume.clones ?? []).filter((c) => c.snapshot_id === s.snapshot_id);
  const action = (name, text, s) => button(name, text, { volume: volume.volume_id, snapshot: s.snapshot_id }, `${text} snapshot ${s.name}`);
  return {
    title: "Snapshots", one: "snapshot", name: (s) => s.name,
    empty: changes ? ["The volume has no snapshots."] : ["The volume has no snapshots. Take one with ", `graven volume snapshot create ${volume.name}@NAME`],
    /** @type {Record<string, (snapshot: Snapshot) => unknown>} */
    columns: {
      Snapshot: (s) => own(s.name),
      Taken: (s) => [clock(s.created_at, true), s.frozen ? dim("guest frozen") : ""],
      Size: (s) => size(s.size_bytes),
      "Own space": (s) => size(s.alone_bytes),
      Clones: (s) => el("ul", { class: "inline" }, ...clones(s).map((c) => el("li", {}, link("volumes", c.name)))),
      ...(changes && {
        Actions: (s) => buttons(action("clone", "Clone", s), action("download", "Download", s),
          action("rollback", "Roll back", s), action("delete-snapshot", "Delete", s)),
      }),
    },
  };
}
