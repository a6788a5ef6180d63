// Backup targets, a volume's newest backups, and the question that backs up.

import { button, buttons, mayCreate } from "./buttons.js";
import { el } from "./dom.js";
import { choice } from "./fields.js";
import { ago, clock, count, dim, named, now, own, tag } from "./format.js";
import { fitOneJob, job, together } from "./forms.js";
import { ended, get, inTurns, randomID, refusal, send } from "./requests.js";

export const backupsOf = (/** @type {Volume} */ v) => v.protection?.backups ?? [];

/** @param {Volume} v */
export function newestBackup(v) {
  const newest = backupsOf(v).filter((b) => b.taken_at).sort((a, b) => Date.parse(a.taken_at) - Date.parse(b.taken_at)).at(-1);
  if (!newest) return dim("none");
  return newest.damage ? [ago(newest.taken_at), " ", tag("damaged")] : ago(newest.taken_at);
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
};

// newestBackups has the columns for a volume's newest backup in each target.
export const newestBackups = {
  title: "Backups", one: "backup", name: (/** @type {Schemas["NewestBackup"]} */ b) => b.target,
  empty: ["The volume has no backup."],
  /** @type {Record<string, (b: Schemas["NewestBackup"]) => unknown>} */
  columns: {
    "Newest backup": (b) => [b.taken_at ? ago(b.taken_at) : "none", " in ", own(b.target)],
    Snapshot: (b) => own(b.snapshot ?? ""),
    Verified: (b) => (b.verified_at ? ago(b.verified_at) : dim("not by a policy")),
    Health: (b) => [
      b.damage ? el("div", {}, tag("damaged"), " ", own(b.damage)) : "",
      b.retention_error ? el("div", {}, tag("warning"), " ", own(b.retention_error)) : "",
      b.damage || b.retention_error ? "" : tag("ok"),
    ],
  },
};

/** @param {Schemas["Target"]} t */
function health({ daemons, errors = [] }) {
  if (!daemons.length && !errors.length) return [tag("unavailable"), dim("no agent that is up has the target's file")];
  const failing = new Set(errors.filter((e) => !e.readable).map((e) => e.daemon_id));
  const state = daemons.every((id) => failing.has(id)) ? "unavailable" : "warning";
  const causes = Object.entries(Object.groupBy(errors, (e) => e.detail));
  return [
    tag(errors.length ? state : "ok"),
    ...causes.map(([detail, some]) => dim(own(`${some.length > 1 ? count(some.length, "agent") : some[0].daemon_id}: ${detail}`))),
  ];
}

/** @param {Caller} caller @param {Policy[]} policies */
export const targetsFor = (caller, policies) => ({
  title: "Backup targets", one: "target", name: (/** @type {Schemas["Target"]} */ t) => t.name,
  empty: ["No agent has a backup target. Create one with ", "graven target init"],
  /** @type {Record<string, (t: Schemas["Target"]) => unknown>} */
  columns: {
    Name: (t) => own(t.name),
    Health: health,
    "Known to": (t) => count(t.daemons.length, "agent"),
    Policies: (t) => own(policies.filter((p) => p.backup === t.name).map((p) => p.name).join(", ") || "none"),
    ...(mayCreate(caller) && {
      Actions: (t) => buttons(...[["restore", "Restore a volume"], ["restore-many", "Restore a group"]]
        .map(([action, text]) => t.daemons.length && button(action, text, { item: t.name }, `${text} from ${t.name}`))),
    }),
  },
});

const groupOf = (/** @type {Volume} */ v) => v.protection?.together;

// snapshotTogether returns the name of a new snapshot of a guest's disks.
/** @param {Volume[]} disks */
async function snapshotTogether(disks) {
  const key = randomID();
  const snapshot = `backup:${new Date(now()).toISOString().replace(/[-:]|\.\d+/g, "")}:${key.slice(0, 8)}`;
  const [step] = together(disks, { kind: "snapshot", snapshot });
  const { state, problem } = await ended(await send(step, key));
  if (state !== "done") throw refusal(`Nothing was backed up, because ${named(disks)} got no snapshot: ${problem.detail}`);
  return snapshot;
}

/** @type {Forms} */
export const backupForms = {
  async backup({ volumes }) {
    const { items } = await get("v1/targets");
    const targets = items.filter((t) => t.daemons.length);
    if (!items.length) throw new Error("No agent has a backup target. Create one with graven target init.");
    if (!targets.length) throw new Error("No backup target is available. The page Backups says why.");
    const guests = Object.values(Object.groupBy(volumes.filter(groupOf), groupOf)).filter(fitOneJob);
    const snapshots = new Map(); // by volume, so that a second answer takes no second snapshot
    return {
      title: `Back up ${named(volumes)}`, submit: "Back up",
      text: [
        "This takes a snapshot, and sends what has changed since the newest backup. No policy deletes this backup.",
        volumes.some(groupOf) && `The selected disks of a group are taken at one moment. Select all of a guest's disks,
          because the restore of a group takes only a moment that all of them have.`,
      ],
      async prepare() {
        await inTurns(guests.filter(([first]) => !snapshots.has(first)), async (disks) => {
          const name = await snapshotTogether(disks);
          for (const v of disks) snapshots.set(v, name);
        });
      },
      fields: { target: choice("target", "Target", targets.map((t) => [t.name, t.name])) },
      steps: ({ target }) => volumes.map((v) =>
        job([v.name], { kind: "backup", volume: v.volume_id, target, snapshot: snapshots.get(v) })),
      done: (what) => `Backed up ${what}.`,
    };
  },
};
