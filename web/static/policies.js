// The columns of policies, and the questions that change policies or give them to volumes.

import { button, buttons, isAdmin } from "./buttons.js";
import { bound, choice, input, proposing, ticks } from "./fields.js";
import { count, dim, named, number, own, tag } from "./format.js";
import { get, wantUnchanged } from "./requests.js";

const SECONDS = { s: 1, m: 60, h: 3600, d: 86400 };
// The intervals are those of `graven policy set`.
const PART = /(\d+\.?\d*|\.\d+)\s*(seconds?|sec|s|minutes?|min|m|hours?|h|days?|d|weeks?|w)\s*/gy;
const NAMED = { hourly: "1h", daily: "1d", nightly: "1d", weekly: "1w" };
const NAMED_CHECKS = { ...NAMED, monthly: "30d", none: "0s", off: "0s", unlimited: "0s" };
const COUNTS = ["last", "hourly", "daily", "weekly", "monthly"];
const NO_POLICY = ["none", "off", "unlimited"]; // as in limits.IsNone
const SWITCHES = { default: "Give it to volumes without a policy", freeze: "Freeze the guests" };
const PAUSED = "The policy deletes nothing, because etcd was restored, and its counts may be out of date.";

/** @param {number} seconds */
function intervalText(seconds) {
  const [unit, length] = Object.entries(SECONDS).findLast(([, n]) => seconds % n === 0);
  return `${seconds / length}${unit}`;
}

// secondsIn returns NaN unless the text is an interval of whole seconds, and 0 for an empty text.
/** @param {string} text @param {Record<string, string>} names */
function secondsIn(text, names) {
  const spelled = Object.hasOwn(names, text.toLowerCase()) ? names[text.toLowerCase()] : text;
  const lengths = { ...SECONDS, w: 7 * SECONDS.d };
  const ms = [...spelled.matchAll(PART)].reduce((sum, [, n, unit]) => sum + Math.round(1000 * +n * lengths[unit[0]]), 0);
  return spelled.replace(PART, "") || ms % 1000 ? NaN : ms / 1000;
}

/** @param {Field} typed @param {Record<string, string>} names @returns {Field} */
const asInterval = (typed, names) => ({
  ...typed, value: () => secondsIn(typed.value(), names) || undefined,
  refusal: () => (Number.isNaN(secondsIn(typed.value(), names))
    ? `${typed.value()} is no interval. Write a number with a unit, such as 15m, 1h30m, 7d or 1w.` : ""),
});

const interval = (/** @type {number} */ seconds) =>
  asInterval(input("every", "Every", { value: intervalText(seconds) }), NAMED);

/** @param {number} [seconds] */
const verification = (seconds) => asInterval(input("verify", "With a target, verify all backups every", {
  required: false, placeholder: "never", value: seconds ? intervalText(seconds) : "",
}), NAMED_CHECKS);

/** @param {Caller} caller */
export const policiesFor = (caller) => ({
  title: "Policies", one: "policy", name: (/** @type {Policy} */ p) => p.name,
  empty: ["No policy takes snapshots or backups yet."],
  /** @type {Record<string, (p: Policy) => unknown>} */
  columns: {
    Name: (p) => [own(p.name), p.default ? dim("default") : "", p.freeze ? dim("freezes guests") : ""],
    Every: (p) => [intervalText(p.every_seconds), dim(own(`from ${p.at ?? "00:00"} ${p.zone ?? "UTC"}`))],
    Keeps: (p) => [
      COUNTS.filter((c) => p[`keep_${c}`]).map((c) => `${p[`keep_${c}`]} ${c}`).join(", "),
      p.keep_snapshots ? dim(`but only ${count(p.keep_snapshots, "snapshot")}`) : "",
      p.retention_paused ? dim(tag("warning"), ` ${PAUSED} An admin checks them, and saves the policy.`) : "",
    ],
    Backup: (p) => (p.backup ? own(p.backup) : dim("only snapshots")),
    Volumes: (p) => number(p.volumes ?? 0),
    ...(isAdmin(caller) && {
      Actions: (p) => buttons(...[["policy", "Change"], ["delete-policy", "Remove"]]
        .map(([action, text]) => button(action, text, { item: p.name }, `${text} policy ${p.name}`))),
    }),
  },
});

/** @param {Policy[]} taken @returns {Field} */
function newName(taken) {
  const typed = input("name", "Name", {
    pattern: "\\s*[a-z0-9][a-z0-9._\\-]{0,39}\\s*", title: "up to 40 lower-case letters, digits and the signs . _ -",
  });
  function refusal() {
    if (NO_POLICY.includes(typed.value())) return `In a volume's options, ${typed.value()} means no policy. Choose another name.`;
    return taken.some((p) => p.name === typed.value()) ? "That policy exists already." : "";
  }
  return { ...typed, refusal };
}

/** @type {Forms} */
export const policyForms = {
  async policy({ item }) {
    const [all, targets] = await Promise.all([get("v1/policies"), get("v1/targets")]);
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const p = item ? await get(`v1/policies/${item}`)
      : { every_seconds: SECONDS.d, at: "02:00", zone, keep_daily: 7, keep_weekly: 4 };
    const fields = {
      ...(!item && { name: newName(all.items) }),
      every_seconds: interval(p.every_seconds),
      at: input("at", "From", { type: "time", value: (p.at ?? "00:00").padStart(5, "0") }),
      zone: proposing("zone", "Time zone", Intl.supportedValuesOf("timeZone")),
      ...Object.fromEntries(COUNTS.map((c) =>
        [`keep_${c}`, bound(c, `Keep ${c}`, p[`keep_${c}`], { least: 0, placeholder: "none" })])),
      backup: choice("backup", "Back up to", [["", "No target"], ...targets.items.map((t) => [t.name, t.name])]),
      keep_snapshots: bound("snapshots", "With a target, keep only this many snapshots", p.keep_snapshots,
        { least: 0, placeholder: "as many as backups" }),
      verify_seconds: verification(p.verify_seconds),
      also: ticks("also", "Also", Object.values(SWITCHES), Object.keys(SWITCHES).filter((s) => p[s]).map((s) => SWITCHES[s])),
    };
    [fields.zone.field.value, fields.backup.field.value] = [p.zone ?? "UTC", p.backup ?? ""];
    return {
      title: item ? `Policy ${item}` : "Create a policy", submit: "Save policy", noun: "policy", fields,
      text: [
        item ? "A lower count deletes snapshots and backups at once."
          : "Each count keeps the newest snapshot and backup of that many periods.",
        p.retention_paused && `${PAUSED} Check them now: when you save it, it deletes all that they don't keep.`,
      ],
      destroys: p.retention_paused,
      steps: ({ name = item, backup, keep_snapshots, verify_seconds, also, ...body }) => [{
        names: [name], method: "PUT", path: `v1/policies/${name}`,
        check: () => wantUnchanged(`v1/policies/${name}`, item && p, ({ volumes: _n, etag: _etag, ...settings }) => settings),
        body: {
          ...body, ...Object.fromEntries(Object.keys(SWITCHES).filter((s) => also.includes(SWITCHES[s])).map((s) => [s, true])),
          ...(backup && { backup, keep_snapshots, verify_seconds, refresh_seconds: p.refresh_seconds, follow: p.follow }),
        },
      }],
      done: (what) => `Saved ${what}.`,
    };
  },

  "delete-policy": ({ item }) => ({
    title: `Remove policy ${item}?`, submit: "Remove policy", noun: "policy",
    text: ["Its snapshots and backups stay."],
    steps: () => [{ names: [item], method: "DELETE", path: `v1/policies/${item}` }],
    done: (what) => `Removed ${what}.`,
  }),

  async policies({ volumes }) {
    const names = (await get("v1/policies")).items.map((p) => p.name);
    if (!names.length) throw new Error("There is no policy yet. An admin creates one on the page Policies.");
    const groups = [...new Set(volumes.map((v) => v.protection?.together ?? ""))];
    const has = (/** @type {Volume} */ v, name) => v.protection?.policies?.includes(name);
    const common = names.filter((name) => volumes.every((v) => has(v, name)));
    const mixed = names.filter((name) => !common.includes(name) && volumes.some((v) => has(v, name)));
    const boxes = ticks("policies", "Policies", names, common, mixed);
    const shown = groups.length > 1 ? "" : groups[0];
    /** @param {Volume} v @param {string[]} ticked */
    function policiesOf(v, ticked) {
      const policies = [...ticked, ...boxes.undecided().filter((name) => has(v, name))];
      return (policies.length || v.protection?.policies) && { policies }; // an empty list also keeps default policies away
    }
    return {
      title: `Policies of ${named(volumes)}`, submit: "Set policies",
      text: [`The ticked policies replace the present ones. A volume that loses its last policy here gets no default policy
        either. The volumes of one group are taken at one moment.`,
      mixed.length && "Only some of the volumes have a policy with a dash. That stays so, unless you click it."],
      fields: {
        policies: boxes,
        together: input("together", "Group",
          { required: false, placeholder: groups.length > 1 ? "unchanged" : "none", value: shown }),
      },
      steps: ({ policies, together }) => volumes.map((v) => ({
        names: [v.name], method: "PATCH", path: `v1/volumes/${v.volume_id}`,
        check: () => wantUnchanged(`v1/volumes/${v.volume_id}`, v, (now) => now.protection?.policies ?? []),
        body: {
          ...policiesOf(v, policies),
          ...(together !== shown && { options: { together } }), // setting it again can join other owners' volumes
        },
      })),
      done: (what) => `Set the policies of ${what}.`,
    };
  },
};
