// Backup targets, a volume's newest backups, and the questions that back up and restore.
// Only a click lists a target, because each request to a bucket may cost money.

import { button, buttons, mayCreate } from "./buttons.js";
import { el } from "./dom.js";
import { choice, volumeName } from "./fields.js";
import { ago, clock, count, dim, named, own, size, tag } from "./format.js";
import { job } from "./forms.js";
import { get } from "./requests.js";
import { specification } from "./spec.js";

const backupsOf = (/** @type {Volume} */ v) => v.protection?.backups ?? [];

/** @param {Volume} v */
export function newestBackup(v) {
  const newest = backupsOf(v).map((b) => b.taken_at).filter(Boolean).sort().at(-1);
  return newest ? ago(newest) : dim("none");
}

// protectionText has a volume's policies, and says whether it is encrypted.
/** @param {Volume} v */
export const protectionText = (v) => [
  v.protection?.policies ? own(v.protection.policies.join(", ")) : dim("no policy"),
  v.encryption ? dim("encrypted") : "",
];

/** @type {Record<string, (v: Volume) => unknown>} */
export const protectionFacts = {
  Policies: ({ protection: p = {} }) => [
    p.policies ? own(p.policies.join(", ")) : dim("none"),
    p.together ? dim("in the group ", own(p.together)) : "",
    p.next_snapshot_at ? dim("next snapshot: ", clock(p.next_snapshot_at)) : "",
    p.thaw_error || p.freeze_error ? dim(own(p.thaw_error ?? p.freeze_error)) : "",
    p.standby ? el("div", {}, tag("standby"), " of target ", own(p.target)) : "",
  ],
  "Newest backup": (v) => (backupsOf(v).length ? backupsOf(v).map((b) =>
    el("div", {}, b.taken_at ? ago(b.taken_at) : "none", " in ", own(b.target),
      b.verified_at ? dim("verified ", ago(b.verified_at)) : "", b.damage ? dim(own(b.damage)) : ""))
    : dim("none")),
};

/** @param {Caller} caller */
export const targetsFor = (caller) => ({
  title: "Backup targets", one: "target", name: (/** @type {Schemas["Target"]} */ t) => t.name,
  empty: ["No agent has a backup target. Create one with ", "graven target init"],
  /** @type {Record<string, (t: Schemas["Target"]) => unknown>} */
  columns: {
    Name: (t) => own(t.name),
    "Known to": (t) => (t.daemons.length ? count(t.daemons.length, "agent") : [tag("warning"), " no agent"]),
    ...(mayCreate(caller) && {
      Actions: (t) => buttons(t.daemons.length && button("restore", "Restore", { item: t.name }, `Restore from ${t.name}`)),
    }),
  },
});

// choices returns the backups that can be restored, the newest of each volume first. One target that answers is enough.
/** @param {string[]} targets @param {string} [volume] */
async function choices(targets, volume) {
  const lists = await Promise.allSettled(targets.map(async (target) =>
    (await get(`v1/targets/${target}/backups`, { volume })).items.map((b) => ({ ...b, target }))));
  const failures = lists.flatMap((l) => (l.status === "rejected" ? [l.reason.message] : []));
  const all = lists.flatMap((l) => (l.status === "fulfilled" ? l.value : [])).filter((b) => !b.damaged);
  if (!all.length) throw new Error(failures[0] ?? `${targets.join(", ")} has no intact backup that you may restore.`);
  all.sort((a, b) => a.volume.localeCompare(b.volume) || b.taken_at.localeCompare(a.taken_at));
  return { all, failures };
}

/** @type {Forms} */
export const backupForms = {
  async backup({ volumes }) {
    const targets = (await get("v1/targets")).items.filter((t) => t.daemons.length);
    if (!targets.length) throw new Error("No agent has a backup target. Create one with graven target init.");
    return {
      title: `Back up ${named(volumes)}`, submit: "Back up",
      text: ["This takes a snapshot, and sends what has changed since the newest backup. No policy deletes this backup."],
      fields: { target: choice("target", "Target", targets.map((t) => [t.name, t.name])) },
      steps: ({ target }) => volumes.map((v) => job([v.name], { kind: "backup", volume: v.volume_id, target })),
      done: (what) => `Backed up ${what}.`,
    };
  },

  async restore({ item, volumes: [v] }) {
    const { all, failures } = await choices(item ? [item] : backupsOf(v).map((b) => b.target), v?.volume_id);
    const title = (b) => `${b.volume}, ${new Date(b.taken_at).toLocaleString()}, ${size(b.size_bytes)}, in ${b.target}`;
    return {
      title: `Restore a backup ${item ? `from ${item}` : `of ${v.name}`}`, submit: "Restore",
      text: ["The backup becomes a new volume. No existing volume changes.", ...failures],
      fields: {
        index: choice("backup", "Backup", all.map((b, i) => [`${i}`, title(b)])), name: volumeName(),
        spec: specification(),
      },
      steps: ({ index, name, spec }) => {
        const { target, series, backup_id: id } = all[index];
        return [job([name], { kind: "restore", volume: name, target, backup: `${series}@${id}`, ...spec })];
      },
      done: (what) => `Restored ${what}.`,
    };
  },
};
