// Backup targets, a volume's newest backups, and the question that backs up.

import { button, buttons, mayCreate } from "./buttons.js";
import { el } from "./dom.js";
import { choice } from "./fields.js";
import { ago, clock, count, dim, named, now, own, tag } from "./format.js";
import { fitOneJob, job, together } from "./forms.js";
import { get, inTurns, hasEnded, pause, randomID, refusal, send } from "./requests.js";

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

// guestsOf returns the volumes that are taken at one moment. More of one group name than a job takes are the groups of
// several owners, since the cluster refuses so large a group. The page can't tell these apart.
/** @param {Volume[]} volumes */
function guestsOf(volumes) {
  const guests = [...Map.groupBy(volumes.filter(groupOf), groupOf).values()].filter((all) => all.length > 1);
  const crowd = guests.find((all) => !fitOneJob(all));
  if (!crowd) return guests;
  throw new Error(`${crowd.length} selected volumes of several owners have the group ${groupOf(crowd[0])}, which is too
    many for one moment. Select the disks of fewer guests.`);
}

// withGuests adds the other disks of the volumes' guests.
/** @param {Volume[]} volumes @returns {Promise<Volume[]>} */
async function withGuests(volumes) {
  const records = await inTurns(volumes.filter(groupOf), (v) => get(`v1/volumes/${v.volume_id}/protection`));
  const missing = new Set(records.flatMap((p) => Object.keys(p.guest ?? {})));
  for (const v of volumes) missing.delete(v.volume_id);
  return [...volumes, ...await inTurns([...missing], (id) => get(`v1/volumes/${id}`))];
}

const SNAPSHOT_MS = 30_000;

// snapshotOf returns the name for a snapshot of a guest's disks, and a function that takes it once. That function stops
// waiting after a while, because the page sends few requests at a time, and a hung host must not stop the other guests.
/** @param {Volume[]} disks */
function snapshotOf(disks) {
  const name = `backup:${new Date(now()).toISOString().replace(/[-:]|\.\d+/g, "")}:${randomID().slice(0, 8)}`;
  let key = randomID(); // it lasts as long as its job may succeed, or the next job would find the name taken
  async function take() {
    const [step] = together(disks, { kind: "snapshot", snapshot: name });
    let taking = await send(step, key);
    for (const end = Date.now() + SNAPSHOT_MS; !hasEnded(taking) && Date.now() < end;) {
      taking = await pause().then(() => get(`v1/jobs/${taking.job_id}`));
    }
    if (taking.state === "done") return;
    if (!hasEnded(taking)) { // only an operator may abandon a job that has begun
      throw refusal(`Its group's snapshot has not ended: ${taking.waits_for ?? "it takes long"}. Send the request again later.`);
    }
    key = randomID();
    throw refusal(`Its group has got no snapshot: ${taking.problem?.detail ?? taking.state}`);
  }
  let taken;
  return { name, take: () => (taken ??= take()), retry: () => taken?.catch(() => { taken = undefined; }) };
}

/** @type {Forms} */
export const backupForms = {
  async backup({ volumes: selected }) {
    const [{ items }, volumes] = await Promise.all([get("v1/targets"), withGuests(selected)]);
    const targets = items.filter((t) => t.daemons.length);
    if (!items.length) throw new Error("No agent has a backup target. Create one with graven target init.");
    if (!targets.length) throw new Error("No backup target is available. The page Backups says why.");
    const snapshots = new Map(); // by volume
    for (const disks of guestsOf(volumes)) {
      const snapshot = snapshotOf(disks);
      for (const v of disks) snapshots.set(v, snapshot);
    }
    const rank = (/** @type {Volume} */ v) => Number(snapshots.has(v)); // these may have to wait
    return {
      title: `Back up ${named(volumes)}`, submit: "Back up",
      text: [
        "This takes a snapshot, and sends what has changed since the newest backup. No policy deletes this backup.",
        volumes.some(groupOf) && `All disks of a guest are taken at one moment,
          because the restore of a group takes only a moment that all of them have. Keep this page open until it has
          sent all requests. The group's snapshot, backup:…, stays even if its backup fails.`,
      ],
      async prepare() {
        for (const s of snapshots.values()) await s.retry();
      },
      fields: { target: choice("target", "Target", targets.map((t) => [t.name, t.name])) },
      steps: ({ target }) => volumes.toSorted((a, b) => rank(a) - rank(b)).map((v) => {
        const s = snapshots.get(v);
        return { ...job([v.name], { kind: "backup", volume: v.volume_id, target, snapshot: s?.name }), check: s?.take };
      }),
      done: (what) => `Backed up ${what}.`,
    };
  },
};
