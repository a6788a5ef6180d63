// The questions that restore one volume or a group, and the plan that they show first.
// Only a click lists a target, because each request to a bucket may cost money.

import { backupsOf } from "./backups.js";
import { isAdmin } from "./buttons.js";
import { byID, el } from "./dom.js";
import { UNITS, choice, input, tick, volumeName } from "./fields.js";
import { clock, count, dim, own, size, tag } from "./format.js";
import { job } from "./forms.js";
import { unfinishedJobs } from "./jobs.js";
import { report } from "./reports.js";
import { TARGET_MS, get, inTurns, orElse, pause, refusal, send } from "./requests.js";
import { specification } from "./spec.js";
import { PAGE, table } from "./tables.js";

/** @typedef {Omit<Schemas["Verdict"], "backup"> & { backup?: Schemas["Backup"] }} Verdict */
/**
 * @typedef {Schemas["Backup"] & { verdict?: Verdict, foreign?: boolean }} Offered has its series' verdict if several
 * sites write that. It is foreign if it is of another cluster, and shares its name with a volume of a different cluster.
 */

const ORDER = ["failed", "damaged", "planned", "exists", "skipped"];
const NOTICE_MS = 500; // after which the page says that it waits for a target

const verdicts = {
  title: "Plan", one: "verdict", name: (/** @type {Verdict} */ v) => v.volume,
  /** @type {Record<string, (v: Verdict) => unknown>} */
  columns: {
    Volume: (v) => own(v.volume),
    Moment: (v) => [clock(v.taken_at, true), v.backup ? dim(size(v.backup.size_bytes)) : ""],
    Verdict: (v) => [tag(v.state), " ", own(v.detail), ...(v.warnings ?? []).map((w) => dim(tag("warning"), " ", own(w)))],
  },
};

// isHarmless reports whether a volume simply gets its newest backup, or stays as it is.
const isHarmless = (/** @type {Verdict} */ v) =>
  !v.warnings && (v.state === "exists" || (v.state === "planned" && v.reason === "newest"));

// planTable shows the refusals, the warnings, the steps back and the skips first, so that a long plan hides none behind
// a harmless row.
/** @param {Verdict[]} items */
function planTable(items) {
  const rank = (/** @type {Verdict} */ v) => ORDER.indexOf(v.state) + ORDER.length * Number(isHarmless(v));
  const sorted = items.toSorted((a, b) => rank(a) - rank(b));
  const counts = ORDER.map((state) => [state, items.filter((v) => v.state === state).length]).filter(([, n]) => n);
  const rows = el("div", { class: "plan", tabindex: 0 }, table(verdicts, sorted.slice(0, PAGE)));
  const more = el("button", { type: "button" }, `Show ${count(sorted.length - PAGE, "more volume")}`);
  more.addEventListener("click", () => {
    rows.replaceChildren(table(verdicts, sorted));
    rows.focus();
    more.remove();
  });
  return [
    el("h3", {}, `Plan: ${counts.map(([state, n]) => `${n} ${state}`).join(", ")}`), rows, sorted.length > PAGE ? more : "",
  ];
}

/** @param {Policy} p @param {Caller} caller */
function policyNote(p, caller) {
  if (!isAdmin(caller)) {
    return el("p", { class: "notice warn" }, "The cluster lacks the policy ", own(p.name),
      ", and only an admin can create it. The restored volumes will not have it.");
  }
  return el("p", {}, "The restore creates the policy ", own(p.name),
    p.default ? " as a default, so the cluster's volumes without a policy get it, too." : ".");
}

// A restore that can't give a volume its former log gives it one with these defaults.
const [USUAL_REPLICAS, USUAL_LOG] = [3, 256 * UNITS.MiB];

// lackOfRoom says why the cluster is too small for a plan: certainly, or perhaps. The rules are those of
// `graven backup restore`. Without them, the jobs would restore some disks of a guest, and fail for the others.
/** @param {Verdict[]} items @returns {Promise<{ refusal?: string, warning?: string }>} */
async function lackOfRoom(items) {
  const backups = items.filter(isToDo).map((v) => v.backup);
  if (!backups.length) return {};
  const [{ daemons, bytes }, space, volumes] =
    await Promise.all([get("v1/status"), get("v1/space"), get("v1/volumes", { limit: 1 })]);
  let [needed, logs, data, plain, onDisks, room] = [0, 0, 0, 0, 0, space.usable_bytes];
  for (const { spec, data_bytes: held } of backups) {
    const replicas = Math.min(spec?.replicas ?? USUAL_REPLICAS, USUAL_REPLICAS);
    needed = Math.max(needed, replicas);
    logs += Math.min(replicas, daemons.up) * Math.min(spec?.log_capacity_bytes ?? USUAL_LOG, USUAL_LOG);
    data += held;
    if (!spec?.compress) plain += held;
    const copies = spec?.copies ?? space.copies;
    onDisks += held * copies;
    if (copies < space.copies) room = Math.max(room, space.free_bytes / copies); // at most
  }

  const [hosts, quorum] = [daemons.up + daemons.down, Math.floor(needed / 2) + 1];
  if (needed > hosts) {
    return { refusal: `The volumes need ${needed} hosts, and the cluster has ${hosts}. Add hosts, or use graven backup restore --replicas.` };
  }
  if (quorum > daemons.up) {
    return { refusal: `The volumes need ${quorum} hosts that are up, and ${daemons.down} of ${hosts} are down. Start them.` };
  }
  if (!volumes.default_store) {
    return { refusal: "The cluster has no store for the volumes. Add a host with a store disk, or use graven backup restore --store." };
  }

  const remedy = "Add room, or leave some volumes out.";
  if (logs > bytes.free) {
    return { refusal: `The volumes' logs need ${size(logs)}, and the pools have room for ${size(bytes.free)}. ${remedy}` };
  }
  if (volumes.default_store !== "cluster://" || daemons.down) return {};
  const lack = `The volumes have ${size(data)} of data, and the store disks have room for ${size(room)}.`;
  if (plain > room) return { refusal: `${lack} ${remedy}` };
  if (data > room) return { warning: `${lack} They fit only if they compress well enough.` };
  return onDisks > room * space.copies
    ? { warning: `${lack} They may fit only with fewer copies than they had: use graven backup restore --copies ${space.copies}.` } : {};
}

// plan shows what the other fields lead to, and has that plan as its value. So a form can send only the plan that
// the user sees. Each typed digit changes the time, so it loads one plan after the other, and only the latest. Otherwise
// the requests for a large target would take all of the browser's connections.
/**
 * @param {Field[]} inputs @param {() => Promise<{ items: Verdict[], policies?: Policy[] }>} load
 * @param {string} target @param {Caller} caller @returns {Field & { confirm: () => Promise<void> }}
 */
function plan(inputs, load, target, caller) {
  const row = el("div", { id: "ask-plan", "aria-live": "polite" });
  let [shown, why, asked, loads] = [null, "", null, 0];
  let loading = Promise.resolve(null);
  const loadWithLack = () => load().then(async (p) => ({ ...p, lack: await lackOfRoom(p.items) }));
  const typed = () => JSON.stringify(inputs.map((f) => f.value()));
  async function update() {
    if (asked === typed()) return;
    [shown, why, asked] = [null, "The plan is not ready yet. Read it, and send the request again.", typed()];
    byID("ask-error").replaceChildren(); // it was about another plan
    row.replaceChildren(dim("Planning …"));
    await reload();
  }
  async function reload() {
    const mine = ++loads;
    loading = loading.then(() => mine === loads && loadWithLack()).catch((/** @type {Error} */ e) => e);
    const got = await loading;
    if (mine !== loads) return;
    if (got instanceof Error) {
      [why, asked] = [got.message, null];
      row.replaceChildren(dim(own(why)));
      return;
    }
    shown = { ...got, items: got.items.filter((v) => v.reason !== "not-chosen") };
    why = objection(shown.items) || (got.lack.refusal ?? "");
    const lack = got.lack.refusal ?? got.lack.warning ?? "";
    row.replaceChildren(...(shown.items.length ? planTable(shown.items) : [dim(why)]),
      lack && el("p", { class: "notice warn" }, lack), ...(got.policies ?? []).map((p) => policyNote(p, caller)));
  }
  // confirm fails, and shows the new plan, if the shown one would no longer give each guest one moment.
  async function confirm() {
    const { items } = shown;
    const fresh = await load().catch(() => null); // the page waits for an unavailable target later
    if (await (fresh ? stillFits(items, fresh.items, target) : areFree(items))) return;
    asked = null;
    await update();
    throw refusal("The plan has changed. Read it, and send the request again.");
  }
  // whyNot also plans again after an objection, because the user may have followed its remedy since.
  function whyNot() {
    update();
    if (shown && why) reload().then(() => why || byID("ask-error").replaceChildren());
    return why;
  }
  for (const f of inputs) f.field.addEventListener("change", update);
  update();
  return { field: inputs[0].field, row, value: () => shown, refusal: whyNot, confirm };
}

// stillFits reports whether the cluster has not got, lost or replaced a volume of a plan, and the target still has its
// backups. A newer backup changes nothing, unless it is of a disk that a planned one must fit.
/** @param {Verdict[]} shown @param {Verdict[]} fresh @param {string} target */
async function stillFits(shown, fresh, target) {
  const toDo = shown.filter(isToDo);
  const guests = new Set(toDo.map((v) => v.backup.together).filter(Boolean));
  const isFixed = (/** @type {Verdict} */ v) => (v.state === "exists" || v.job_id) && guests.has(v.backup?.together);
  const stateOf = (/** @type {Verdict} */ v) => v && `${v.state} ${v.job_id} ${isFixed(v) && v.taken_at}`;
  const now = new Map(fresh.map((v) => [v.series, v]));
  if (shown.some((v) => stateOf(v) !== stateOf(now.get(v.series)))) return false;

  const moved = toDo.filter((v) => restoring(v.backup) !== restoring(now.get(v.series).backup));
  const kept = new Set(moved.length ? (await backupsIn(target)).filter((b) => !b.damaged).map(restoring) : []);
  return moved.every((v) => kept.has(restoring(v.backup)));
}

// areFree reports whether no volume and no job has taken a name that a plan is to give. It needs no target.
/** @param {Verdict[]} items */
async function areFree(items) {
  const taken = await inTurns(items.filter(isToDo), async ({ volume }) =>
    (await unfinishedJobs(volume)).items.length || get(`v1/volumes/${volume}`).catch(orElse(404, null)));
  return !taken.some(Boolean);
}

/** @param {Verdict[]} items */
function objection(items) {
  const failed = items.filter((v) => v.state === "failed");
  if (failed.length) return `${count(failed.length, "volume")} can't be restored. Follow the plan's remedy, or leave such volumes out.`;
  if (!items.length) return "The target has no backup of such a volume.";
  if (items.every((v) => v.state === "skipped")) return "The plan leaves all these volumes out.";
  return items.some(isToDo) ? "" : "All these volumes exist, or are being restored. To replace their disks, use graven backup restore --in-place.";
}

const isPlanned = (/** @type {Verdict} */ v) => v.state === "planned";
const isToDo = (/** @type {Verdict} */ v) => isPlanned(v) && !v.job_id;

/** @param {string} target @param {string} [volume] @returns {Promise<Schemas["Backup"][]>} */
const backupsIn = async (target, volume) =>
  (await get(`v1/targets/${target}/backups`, { volume }, TARGET_MS)).items.map((b) => ({ ...b, target }));

// judgedBackupsIn asks the planner about each series that several sites have written. Its newest backup may be of a
// site that has given way.
/** @param {string} target @param {string} [volume] @returns {Promise<Offered[]>} */
async function judgedBackupsIn(target, volume) {
  const all = await backupsIn(target, volume);
  const writers = new Map(all.map((b) => [b.series, b.volume_id]));
  const shared = new Set(all.filter((b) => b.volume_id !== writers.get(b.series)).map((b) => b.series));
  if (!shared.size) return all;
  const { items } = await get("v1/recovery-plan", { action: "restore", target, of: "all", apart: true }, TARGET_MS);
  const bySeries = new Map(items.filter((v) => shared.has(v.series)).map((v) => [v.series, v]));
  return all.map((b) => ({ ...b, verdict: bySeries.get(b.series) }));
}

// isAside reports whether another site's volume has the newest state of a backup's series.
const isAside = (/** @type {Offered} */ b) => Boolean(b.verdict) && b.verdict.backup?.volume_id !== b.volume_id;

// listBackups returns the backups in some targets, the newest first, and those of other sites or with discarded writes
// last. It keeps the damaged ones, or a restore would fall back to an older backup unnoticed. One target that answers
// is enough.
/** @param {string[]} targets @param {(target: string) => Promise<Offered[]>} list */
async function listBackups(targets, list) {
  const reading = Promise.allSettled(targets.map((target) => list(target)));
  const isQuick = await Promise.race([reading, pause(NOTICE_MS)]);
  const notice = isQuick ? null : report("calm", `Reading the backups in ${targets.join(", ")} …`);
  const lists = await reading;
  notice?.remove();

  const failures = lists.flatMap((l) => (l.status === "rejected" ? [l.reason.message] : []));
  const all = lists.flatMap((l) => (l.status === "fulfilled" ? l.value : []));
  if (!all.length) throw new Error(failures[0] ?? `${targets.join(", ")} has no backup that you may restore.`);
  const rank = (/** @type {Offered} */ b) => Number(isAside(b)) + 2 * Number(Boolean(b.discarded));
  all.reverse(); // a target lists the oldest first, and the times have whole seconds
  all.sort((a, b) => rank(a) - rank(b) || Date.parse(b.taken_at) - Date.parse(a.taken_at));
  return { all, failures };
}

/** @param {Schemas["Backup"]} b */
const restoring = ({ series, backup_id: id }) => `${series}@${id}`;

const DAMAGED = "This backup is damaged. Choose an older one, or use graven backup restore --skip-damage.";

const writerOf = (/** @type {Schemas["Backup"]} */ b) => `${b.volume} (${b.volume_id.slice(0, 8)})`;

const isContested = (/** @type {Offered} */ b) => b.verdict?.reason === "split";

// siteChoice asks for the cluster whose backups count. It proposes none, since the newest backup may be a stale site's.
/** @param {Offered[]} all the newest first @param {string} ownCluster */
function siteChoice(all, ownCluster) {
  const sites = [...Map.groupBy(all.filter((b) => b.cluster_id), (b) => b.cluster_id)].map(([id, [b]]) => [
    id, `${id === ownCluster ? "This cluster" : "Cluster"} ${id.slice(0, 8)}, until ${new Date(b.taken_at).toLocaleString()}`,
  ]);
  const site = choice("site", "Site", [["", "Not chosen"], ...sites]);
  site.row.hidden = sites.length < 2 && !all.some(isContested);
  return site;
}

// otherSite says why a backup is not of the site that goes on.
/** @param {Offered} b */
function otherSite(b) {
  if (isContested(b)) return `several sites have written the volume, and this backup is of ${writerOf(b)}`;
  const newest = isAside(b) && b.verdict.backup;
  return newest && `the volume's newest state is snapshot ${newest.snapshot} of ${writerOf(newest)}`;
}

// oneVolume describes a restore of the backup that the user has chosen.
/** @param {Offered} b @param {string} name */
function oneVolume(b, name) {
  const warnings = [
    b.together && `it is one disk of the group ${b.together}; restore the group to get disks that fit together`,
    b.discarded && "its volume has given these writes up",
    b.foreign && "another cluster has made this backup, and several clusters have a volume of this name",
    otherSite(b),
  ].filter(Boolean);
  const detail = `a new volume gets snapshot ${b.snapshot} of ${b.volume}, with ${size(b.data_bytes)} of data`;
  return planTable([{
    volume: name || "the new volume", series: b.series, taken_at: b.taken_at, backup: b, warnings,
    ...(b.damaged ? { state: "failed", reason: "damaged-backup", detail: DAMAGED } : { state: "planned", reason: "chosen", detail }),
  }]);
}

// writersOf groups backups by the volume that has made them, since each site writes to the series. A volume
// goes by its newest name. The volume with the ID first comes before the others, and a volume of this cluster before
// another cluster's namesake. The sites of one series are no such namesakes.
/** @param {Offered[]} all @param {string} ownCluster @param {string} [first] */
function writersOf(all, ownCluster, first) {
  const writers = [...Map.groupBy(all, (b) => b.volume_id)].map(([id, backups]) => {
    const [name = "unknown", ...former] = new Set(backups.map((b) => b.volume).filter(Boolean));
    const cluster = backups.find((b) => b.cluster_id)?.cluster_id;
    return { id, name, former, backups, cluster, series: backups[0].series, foreign: false };
  });
  const namesakes = Map.groupBy(writers, (w) => w.name);
  for (const w of writers.filter(({ cluster }) => cluster && cluster !== ownCluster)) {
    w.foreign = namesakes.get(w.name).some((other) => other.series !== w.series && other.cluster !== w.cluster);
  }

  writers.sort((a, b) => Number(b.id === first) - Number(a.id === first) || a.name.localeCompare(b.name) ||
    Number(a.foreign) - Number(b.foreign));
  return writers.map(({ id, name, former, backups, cluster, foreign }) => ({
    title: [
      namesakes.get(name).length > 1 ? `${name} (${id.slice(0, 8)})` : name,
      former.length && `formerly ${former.join(", ")}`, foreign && `of cluster ${cluster.slice(0, 8)}`,
    ].filter(Boolean).join(", "),
    backups: backups.map((b) => ({ ...b, foreign })),
  }));
}

/** @param {Schemas["Backup"]} b */
const backupTitle = (b) => [
  new Date(b.taken_at).toLocaleString(), b.damaged ? "damaged" : size(b.size_bytes), b.discarded && "discarded",
  `in ${b.target}`,
].filter(Boolean).join(", ");

// writerFor returns the ID of the volume whose backups a volume's page proposes. A standby has none of its own, or only
// those from before its demotion; so has a primary that has followed since its last backup.
/** @param {Volume} v @param {Offered[]} all */
function writerFor({ volume_id: id, protection: p }, all) {
  return !p.standby && all.some((b) => b.volume_id === id && b.followed === p.followed) ? id : all[0].volume_id;
}

// backupOf asks for a volume and one of its backups. A single list of all backups could have 100,000 entries.
/** @param {Offered[]} all @param {string} ownCluster @param {string} [first] */
function backupOf(all, ownCluster, first) {
  const writers = writersOf(all, ownCluster, first);
  const series = choice("series", "Volume", writers.map((w, i) => [`${i}`, w.title]));
  const moment = choice("backup", "Backup", []);
  const offered = () => writers[series.value()].backups;
  const offer = () => moment.field.replaceChildren(...offered().map((b, value) => el("option", { value }, backupTitle(b))));
  series.field.addEventListener("change", offer);
  offer();
  const value = () => offered()[moment.value()];
  return { series, backup: { ...moment, value, refusal: () => (value().damaged ? DAMAGED : "") } };
}

// addPolicies creates the policies that the new volumes inherit. Without that right, each job warns of its lack.
// The plan may be hours old. A policy that exists by now stays as it is, because a lower count deletes backups at once.
/** @param {Policy[]} policies */
async function addPolicies(policies = []) {
  for (const { name, volumes: _count, retention_paused: _paused, ...body } of policies) {
    const path = `v1/policies/${name}`;
    const exists = await get(path).catch(orElse(404, null));
    if (!exists) await send({ method: "PUT", path, body }).catch(orElse(403, null));
  }
}

/** @type {Forms} */
export const restoreForms = {
  async restore({ item, volumes: [v] }) {
    const { all, failures } = await listBackups(item ? [item] : backupsOf(v).map((b) => b.target),
      (target) => judgedBackupsIn(target, v?.protection.series ?? v?.volume_id));
    const { cluster_id: ownCluster } = await get("v1/status");
    const fields = { ...backupOf(all, ownCluster, v && writerFor(v, all)), name: volumeName() };
    const site = siteChoice(all.filter(isContested), ownCluster);
    function wantSite() {
      const b = fields.backup.value();
      const isNamed = !isContested(b) || !b.cluster_id || b.cluster_id === site.value();
      return isNamed ? "" : `Several sites have written this volume, and this backup is of cluster ${b.cluster_id.slice(0, 8)}. Choose that site, or another backup.`;
    }
    const row = el("div", { id: "ask-plan" });
    const update = () => row.replaceChildren(...oneVolume(fields.backup.value(), fields.name.value()));
    for (const f of Object.values(fields)) {
      for (const event of ["input", "change"]) f.field.addEventListener(event, () => queueMicrotask(update));
    }
    update();
    return {
      title: `Restore a backup ${item ? `from ${item}` : `of ${v.name}`}`, submit: "Restore",
      text: [`The backup becomes a new volume, with the options that the backup records. A copy beside the original gets no
        policy. No existing volume changes.`, ...failures],
      fields: {
        ...fields, site: { ...site, refusal: wantSite }, plan: { field: fields.name.field, row, value: () => null },
        spec: specification(() => "as in the backup"),
      },
      steps: ({ backup: b, name, spec: options }) =>
        [job([name], { kind: "restore", volume: name, target: b.target, backup: restoring(b), options })],
      done: (what) => `Restored ${what}.`,
    };
  },

  async "restore-many"({ item: target }) {
    const [{ all }, { caller, cluster_id: ownCluster }] = await Promise.all([listBackups([target], backupsIn), get("v1/status")]);
    const groups = [...new Set(all.map((b) => b.together).filter(Boolean))].sort();
    const of = choice("of", "Volumes", [...groups.map((g) => [`group:${g}`, `The group ${g}`]), ["all", "All in the target"]]);
    const at = input("at", "No backup after", { type: "datetime-local", required: false, step: 1, max: "9999-12-31T23:59:59" });
    const except = input("except", "Leave out", { required: false, placeholder: "names, with commas" });
    const site = siteChoice(all, ownCluster);
    const takeOver = tick("take-over", "The former site is lost", "its standbys follow the restored volumes");
    async function load() {
      if (at.field.validity.rangeOverflow) throw new Error("The year must have four digits.");
      return get("v1/recovery-plan", {
        action: "restore", target, of: of.value(), at: at.value() && new Date(at.value()).toISOString(),
        except: except.value().split(/[\s,]+/), of_cluster: site.value(), take_over: takeOver.value() || undefined,
      }, TARGET_MS);
    }
    const planned = plan([of, at, except, site, takeOver], load, target, caller);
    return {
      title: `Restore a group from ${target}`, submit: "Restore as planned",
      text: [`Each missing volume comes back under its name, even one that you have deleted, unless you leave it out. The
        disks of a guest get one moment. No existing disk changes.`],
      fields: { of, at, except, site, takeOver, plan: planned },
      prepare: (got) => planned.confirm().then(() => addPolicies(got.plan.policies)),
      steps: (got) => got.plan.items.filter(isPlanned).map((/** @type {Verdict} */ v) => ({
        ...job([v.volume], {
          kind: "restore", volume: v.volume, target, backup: restoring(v.backup),
          keep_series: v.keep_series, ends_until: v.ends_until,
          ...(v.without_group && { without: ["together"] }),
          ...(v.policies && { policies: v.policies }),
        }),
        ...(v.job_id && { run: () => get(`v1/jobs/${v.job_id}`) }), // an earlier attempt has begun it
        awaitsPlace: true,
        readTarget: () => backupsIn(target, v.backup.series),
      })),
      done: (what) => `Restored ${what}.`,
    };
  },
};
