// The columns of quotas, and what their buttons ask.

import { button, buttons, isAdmin } from "./buttons.js";
import { el } from "./dom.js";
import { UNITS, bound, choice, input } from "./fields.js";
import { dim, number, own, size, tag } from "./format.js";
import { get, wantUnchanged } from "./requests.js";

const pathOf = ({ kind, name }) => `${kind}/${encodeURIComponent(name)}`;

/** @param {number} used @param {number | undefined} most @param {(n: number) => string} format */
function use(used, most, format) {
  if (!most) return [format(used), dim("no limit")];
  const text = `${format(used)} of ${format(most)}`;
  return [text, el("meter", { value: used / most, low: 0.8, high: 0.999, optimum: 0, "aria-label": text })];
}

/** @param {Quota} q */
function state(q) {
  if (q.exceeded) return "exceeded";
  return q.used_size_bytes === q.size_bytes || q.used_volumes === q.volumes ? "full" : "ok";
}

/** @param {Caller} caller */
export const quotasFor = (caller) => ({
  title: "Quotas", one: "quota", name: (/** @type {Quota} */ q) => q.name,
  empty: ["No owner or group has a quota."],
  /** @type {Record<string, (q: Quota) => unknown>} */
  columns: {
    Name: (q) => own(q.name),
    Kind: (q) => q.kind,
    State: (q) => tag(state(q)),
    Size: (q) => use(q.used_size_bytes, q.size_bytes, size),
    Volumes: (q) => use(q.used_volumes, q.volumes, number),
    Logs: (q) => (q.log_bytes ? use(q.used_log_bytes ?? 0, q.log_bytes, size) : size(q.used_log_bytes ?? 0)),
    ...(isAdmin(caller) && {
      Actions: (q) => buttons(...[["quota", "Change"], ["delete-quota", "Remove"]]
        .map(([action, text]) => button(action, text, { item: pathOf(q) }, `${text} the quota of ${q.name}`))),
    }),
  },
});

/** @type {Forms} */
export const quotaForms = {
  async quota({ item: quota }) {
    const q = quota && await get(`v1/quotas/${quota}`);
    return {
      title: q ? `Quota of ${q.kind} ${q.name}` : "Set a quota", submit: "Set quota", noun: "the quota of",
      text: ["A full quota refuses new and larger volumes. It refuses no write, snapshot or rollback."],
      fields: {
        ...(!q && {
          kind: choice("kind", "For", [["owner", "An owner"], ["group", "A group"]]),
          name: input("name", "Name", { maxlength: 128, pattern: ".*[^.\\s].*", title: "an owner or a group" }),
        }),
        size_bytes: bound("size", "Size in GiB", q?.size_bytes, { unit: UNITS.GiB, least: 0.001 }),
        volumes: bound("volumes", "Number of volumes", q?.volumes),
        log_bytes: bound("logs", "Logs in GiB", q?.log_bytes,
          { unit: UNITS.GiB, least: 0.001, placeholder: "by the size" }),
      },
      steps({ kind = q.kind, name = q.name, ...body }) {
        const path = `v1/quotas/${pathOf({ kind, name })}`;
        const check = () => wantUnchanged(path, q, (now) => [now.size_bytes, now.volumes, now.log_bytes]);
        return [{ names: [name], method: "PUT", path, body, check }];
      },
      done: (what) => `Set ${what}.`,
    };
  },

  async "delete-quota"({ item: quota }) {
    const q = await get(`v1/quotas/${quota}`);
    return {
      title: `Remove the quota of ${q.kind} ${q.name}?`, submit: "Remove quota", noun: "the quota of",
      text: ["The volumes stay."],
      steps: () => [{ names: [q.name], method: "DELETE", path: `v1/quotas/${quota}` }],
      done: (what) => `Removed ${what}.`,
    };
  },
};
