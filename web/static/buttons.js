// The buttons that change volumes, and who sees them. The server checks each request again.

import { el } from "./dom.js";

// mayCreate reports whether the caller of /v1/status may create volumes.
/** @param {Caller} caller */
export const mayCreate = (caller) => ["admin", "client"].some((role) => caller?.roles.includes(role));

// mayChange reports whether the caller may change an object that has this owner and these groups.
/** @param {Caller} caller */
export function mayChange(caller, { owner, groups = [] }) {
  if (!mayCreate(caller)) return false;
  return caller.roles.includes("admin") || (Boolean(owner) && owner === caller.name) || groups.some((g) => caller.groups?.includes(g));
}

// button returns a button for an action of actions.js. Its attributes name the objects by their IDs,
// because a redraw keeps equal elements, and would keep their listeners.
export function button(action, text, ids = {}, label = "") {
  const data = Object.entries(ids).map(([kind, id]) => [`data-${kind}-id`, id]);
  return el("button", {
    type: "button", class: action.startsWith("delete") ? "destroys" : "", "data-action": action,
    ...Object.fromEntries(data), ...(label && { "aria-label": label }),
  }, text);
}

export const buttons = (...all) => (all.some(Boolean) ? el("div", { class: "buttons" }, ...all.filter(Boolean)) : "");

export const isAdmin = (/** @type {Caller} */ caller) => Boolean(caller?.roles.includes("admin"));

// volumeActions has the buttons of volumes. An action with `when` is only for some volumes, which `only` describes.
/** @type {Record<string, { text: string, alone?: boolean, only?: string, when?: (v: Volume) => unknown }>} */
export const volumeActions = {
  snapshot: { text: "Take snapshot" },
  rollback: { text: "Roll back", only: "volumes with snapshots", when: (v) => v.snapshot_count },
  grow: { text: "Grow", alone: true },
  limits: { text: "Limits" },
  policies: { text: "Policies" },
  backup: { text: "Back up", only: "volumes that are no standbys", when: (v) => !v.protection?.standby },
  restore: { text: "Restore", alone: true, only: "volumes with backups", when: (v) => v.protection?.backups },
  takeover: { text: "Take over" },
  release: {
    text: "Release", only: "idle volumes that a host still has",
    when: (v) => v.hosts?.length && v.state === "idle" && !v.publication,
  },
  publish: { text: "Publish", only: "idle, unpublished volumes", when: (v) => !v.publication && v.state === "idle" },
  unpublish: { text: "Unpublish", only: "published volumes", when: (v) => v.publication },
  map: {
    text: "Map to host", alone: true, only: "idle or published volumes",
    when: (v) => v.publication || v.state === "idle",
  },
  unmap: { text: "Unmap", alone: true, only: "mapped volumes", when: (v) => v.clients?.items.some((c) => c.mapping) },
  flatten: { text: "Flatten", only: "clones", when: (v) => v.cloned_from || v.plaintext === "some" },
  compact: { text: "Compact", only: "volumes with the option compress", when: (v) => v.spec?.compress !== undefined },
  upload: { text: "Upload", alone: true, only: "idle volumes", when: (v) => v.state === "idle" },
  download: { text: "Download" },
  delete: { text: "Delete" },
};

/** @param {string} action @param {Volume} v */
export function applies(action, v) {
  const when = volumeActions[action]?.when;
  return v.state === "deleting" ? action === "delete" : !when || Boolean(when(v));
}
