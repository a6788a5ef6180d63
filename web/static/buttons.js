// The buttons that change volumes, and who sees them. The server checks each request again.

import { el } from "./dom.js";

// mayCreate reports whether the caller of /v1/status may create volumes. Older servers name no caller.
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
