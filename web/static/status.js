// The top of the page: the cluster's state in one sentence, what else is wrong, and the tiles.

import { button, isAdmin } from "./buttons.js";
import { el } from "./dom.js";
import { clock, count, dim, link, number, own, size } from "./format.js";
import { thresholds } from "./space.js";

const OVERVIEW_INCIDENTS = 3;

const tones = { critical: "bad", warning: "warn", info: "calm" };

function sentence(i) {
  return [i.cause, ...(i.since ? [" since ", clock(i.since)] : []), ...(i.where ? [" (", own(i.where), ")"] : []), i.effect ? `: ${i.effect}` : ""];
}

function names(title, kind, some) {
  const shown = some.names.slice(0, 8);
  if (!shown.length) return "";
  const more = some.count > shown.length ? ` and ${number(some.count - shown.length)} more` : "";
  return el("span", {}, `${title}: `, ...shown.flatMap((name, i) => [i ? ", " : "", link(kind, name)]), more);
}

// takeover offers to take over those volumes of an incident that have lost their gateways.
/** @param {Schemas["Incident"]} i @param {Status} s */
function takeover(i, s) {
  const losing = (s.incidents ?? []).filter((one) => one.alarms["gateway-lost"]);
  const lost = s.alarms.filter((a) => a.kind === "gateway-lost" &&
    (losing.length === 1 || i.volumes.names.includes(a.volume))); // an incident names only its first volumes
  if (!losing.includes(i) || !lost.length || !isAdmin(s.caller)) return "";
  return button("takeover", `Take over ${count(lost.length, "volume")}`, { volume: lost.map((a) => a.volume_id).join(" ") });
}

function incident(i, s, first, brief) {
  const text = el("p", { class: "sentence", id: first && "summary" },
    el("span", { class: "severity" }, i.severity), " ", ...sentence(i));
  const help = el("div", { class: "buttons" }, brief ? el("a", { href: "#/incidents" }, "Details") : takeover(i, s),
    i.kind && el("a", { href: `#/manual?entry=${i.kind}` }, "Manual"));
  const item = el("li", { class: tones[i.severity] ?? "warn" }, el("div", { class: "lead" }, text, help));
  if (brief) return item;
  item.append(el("p", { class: "about" }, i.detail ? own(i.detail) : "",
    names("Daemons", "daemons", i.daemons), names("Volumes", "volumes", i.volumes), names("Logs", "logs", i.logs)),
  el("p", { class: "about" }, ...i.steps.map((step, n) =>
    el("span", { class: "step" }, n ? "Or: " : "Next: ", el("code", {}, step.command), " ", own(step.purpose)))));
  return item;
}

// state returns the first sentence. The overview adds what to do and the next incidents, and their own page has all.
/** @param {Status} s @param {string} page */
export function state(s, page) {
  const explained = { "": 1, incidents: Infinity }[page] ?? 0;
  const all = s.incidents ?? [];
  const well = all.every((i) => i.severity === "info");
  const shown = all.slice(0, explained ? Math.max(explained, OVERVIEW_INCIDENTS) : Number(!well));
  const more = (s.incident_count ?? all.length) - shown.length;
  return el("ul", { id: "alarm-list" },
    well ? el("li", { class: s.daemons.up ? "good" : "calm" }, el("p", { class: "sentence", id: "summary" }, s.summary ?? "No alarms")) : "",
    ...shown.map((i, n) => incident(i, s, n === 0 && !well, n >= explained)),
    more > 0 && !well ? el("li", { class: "more" }, el("a", { href: "#/incidents" }, `and ${count(more, "more incident")}`)) : "");
}

function tile(title, href, tone, main, ...notes) {
  return el("a", { class: `tile ${tone}`, href }, el("span", { class: "dim" }, title), el("strong", {}, main), ...notes.filter(Boolean).map((n) => dim(n)));
}

const listed = (counts) => Object.entries(counts).filter(([, n]) => n > 0).map(([what, n]) => `${number(n)} ${what}`).join(", ");

/** @param {Schemas["JobList"]} jobs */
function jobsTile({ items, continue: more }) {
  const kinds = new Set(items.map((job) => job.kind.replaceAll("_", " ")));
  return tile("Jobs", "#/jobs", "", `${items.length}${more ? "+" : ""} unfinished`, [...kinds].join(", "));
}

// gauge shows how full the store disks are.
// Unequal disks can have much free space, and none for a second copy, so it also warns if little is usable.
/** @param {Space} sums */
function gauge({ used_bytes: used, free_bytes: free, usable_bytes: usable, stored_bytes: stored, ...sums }) {
  const { low: nearlyFull, high: limit } = thresholds(sums);
  const share = used / Math.max(1, used + free);
  const text = `${Math.floor(100 * share)}% of ${size(used + free)} on the disks is used`;
  const [low, high] = [usable < stored / 8 ? 1e-6 : nearlyFull, stored && !usable ? 2e-6 : limit]; // both lie above the optimum
  return el("div", {}, el("meter", { value: share, low, high, optimum: 0, "aria-label": text }), text);
}

// tiles takes the sums of /v1/space, if the server has them.
/** @param {Status} s @param {Schemas["JobList"]} jobs @param {Space} [sums] */
export function tiles(s, jobs, sums) {
  const { daemons: d, logs: l, bytes: b } = s;
  const h = s.hosts ?? { total: d.up + d.down + d.draining, down: d.down };
  /** @type {Partial<Status["volumes"]>} */
  const v = s.volumes ?? { served: 0, idle: 0, deleting: 0 };
  const logs = l.open + l.closed + l.degraded + l.recovering + l.unavailable;
  const critical = s.incidents?.some((i) => i.severity === "critical" && i.volumes.count > 0);
  const thin = b.pools < b.capacity ? `${size(b.pools)} thin for logs` : "";
  const store = s.store_bytes?.size ? s.store_bytes : null;
  return el("section", { id: "tiles", "aria-label": "Summary" },
    tile("Hosts", "#/daemons", d.down ? "bad" : "", `${number(h.total - h.down)} of ${number(h.total)} up`,
      `daemons: ${listed({ up: d.up, down: d.down, draining: d.draining }) || "none"}`),
    tile("Volumes", "#/volumes", critical ? "bad" : v.troubled ? "warn" : "",
      `${number(v.troubled || v.served)} of ${number(v.served + v.idle + v.deleting)} ${v.troubled ? "with alarms" : "served"}`,
      listed({ served: v.troubled && v.served, idle: v.idle, "being deleted": v.deleting, published: v.published }), v.size_bytes ? `${size(v.used_bytes)} of ${size(v.size_bytes)} used` : ""),
    tile("Logs", "#/logs", l.unavailable ? "bad" : l.degraded ? "warn" : "", `${number(l.open + l.closed)} of ${number(logs)} healthy`,
      listed({ unavailable: l.unavailable, degraded: l.degraded, recovering: l.recovering, open: l.open, closed: l.closed })),
    tile("Space", store ? "#/space" : "#/daemons", "", store && sums ? `${size(sums.usable_bytes)} usable` : `${size((store ?? b).free)} free`,
      store ? (sums ? `by volumes with ${sums.copies} copies` : `of ${size(store.size)} for volumes`) : (thin && `to promise; ${thin}`) || `of ${size(b.capacity)} for logs`,
      store && sums && gauge(sums), store ? thin || `${size(b.free)} free for logs` : ""),
    jobsTile(jobs));
}
