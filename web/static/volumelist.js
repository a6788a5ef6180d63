// The list of volumes. The server sorts it, and the page loads one part.

import { newestBackup, protectionText } from "./backups.js";
import { mayChange, mayCreate } from "./buttons.js";
import { el } from "./dom.js";
import { UNKNOWN, duration, limitsText, link, number, own, rate, size, tag } from "./format.js";
import { get } from "./requests.js";
import { trouble } from "./rows.js";
import { selectAllBox, selectBox, selectionBar } from "./selection.js";
import { PAGE, address, pageLinks, section, whyEmpty } from "./tables.js";

const THROTTLED = 0.05; // share of the time from which a volume counts as held back by its limits

// orders has the API's order for each column. The first three ascend.
const orders = {
  Volume: "name", Health: "health", Host: "host",
  Size: "size", Used: "used", IOPS: "iops", Throughput: "bandwidth", Latency: "latency",
};

export const iops = (/** @type {Volume} */ { guest: g }) => g && g.reads_per_second + g.writes_per_second;

/** @param {Volume} v */
function latency(v) {
  const g = v.guest;
  return g && (g.reads_per_second * (g.read_seconds ?? 0) + g.writes_per_second * (g.write_seconds ?? 0)) / iops(v);
}

/** @param {Volume} v */
function health(v) {
  if (trouble(v)) return trouble(v);
  if (v.log.state === "unavailable" || v.independent_copies === 0) return "unavailable";
  if (v.severity === "critical") return v.report?.damage ? "damaged" : "critical";
  if (v.severity !== "warning") return v.state === "served" ? "healthy" : v.state;
  return v.log.state === "degraded" || v.independent_copies < v.wanted_copies ? "degraded" : "warning";
}

/** @param {Volume} v */
function host(v) {
  const listed = v.publication ? undefined : v.hosts?.at(-1)?.host;
  const note = v.publication ? "published" : listed && listed !== v.host && `→ ${listed}`;
  if (!v.host && !note) return UNKNOWN;
  return [v.host && link("hosts", v.host, own(v.host)), note ? el("span", { class: "dim" }, " ", own(note)) : ""];
}

/** @param {Volume} v */
function limited(v) {
  const state = v.guest?.throttled_ratio > THROTTLED ? "throttled" : "limited";
  return limitsText(v) && el("span", { title: limitsText(v) }, " ", tag(state));
}

// A served volume without rates does nothing, whereas other volumes have no rates at all.
const orRest = (/** @type {Volume} */ v, n) => n ?? (v.state === "served" ? 0 : NaN);

export const volumeRows = {
  title: "Volumes", one: "volume", name: (/** @type {Volume} */ v) => v.name,
  empty: ["There are no volumes yet. Create one with ", "graven volume create v1 --size 10GiB"],
  /** @type {Record<string, (v: Volume) => unknown>} */
  columns: {
    Volume: (v) => [link("volumes", v.name), limited(v)],
    Health: (v) => tag(health(v)),
    Host: host,
    Size: (v) => size(v.size_bytes),
    Used: (v) => size(v.report?.used_bytes),
    IOPS: (v) => number(orRest(v, iops(v))),
    Throughput: (v) => rate(orRest(v, v.guest && v.guest.read_bytes_per_second + v.guest.written_bytes_per_second)),
    Latency: (v) => duration(latency(v)),
    Protection: protectionText,
    Backup: newestBackup,
  },
};

// volumeBrief is a volume in one line.
export const volumeBrief = (/** @type {Volume} */ v) =>
  [tag(health(v)), ` ${size(v.size_bytes)}`, ...(v.host ? [", on ", link("hosts", v.host, own(v.host))] : [])];

const orderOf = (/** @type {Route} */ { query }) =>
  ({ sort: query.get("sort") ?? "health", reverse: query.get("reverse") ?? "" });

/** @param {Route} at @param {string} title */
function head(at, title) {
  const cell = { scope: "col", "data-title": title };
  if (!orders[title]) return el("th", cell, title === "Select" ? selectAllBox() : title);
  const { sort, reverse } = orderOf(at);
  const chosen = sort === orders[title];
  const ascends = (Object.keys(orders).indexOf(title) < 3) === !reverse;
  const href = address(at, { sort: orders[title], reverse: chosen && !reverse ? "true" : "", from: "" });
  return el("th", { ...cell, "aria-sort": chosen && (ascends ? "ascending" : "descending") },
    el("a", { href, id: `sort-${orders[title]}` }, title));
}

/** @param {Route} at @param {{ host?: string, has_backup?: boolean }} [only] */
function load(at, only) {
  const part = { search: at.query.get("search") ?? "", continue: at.query.get("from") ?? "", limit: PAGE };
  return get("v1/volumes", { ...part, ...orderOf(at), ...only });
}

// volumeList returns the section of all volumes, of those on a host, or of those without a backup.
/**
 * @param {Route} at @param {Promise<Status>} status
 * @param {{ on?: string, withoutBackup?: boolean, actions?: (c: Caller) => any }} options
 */
export async function volumeList(at, status, { on, withoutBackup, actions }) {
  const some = (on && { only: { host: on }, title: " served here", empty: ["No gateway runs on this host."] }) ||
    (withoutBackup && { only: { has_backup: false }, title: " without a backup", empty: ["Each volume has a backup."] });
  const [list, { caller }] = await Promise.all([load(at, some?.only), status]);
  const selects = mayCreate(caller) && list.items.length > 0;
  const box = (v) => (mayChange(caller, v.log) ? selectBox(v) : "");
  const columns = { ...(selects && { Select: box }), ...volumeRows.columns };
  const title = `Volumes${some?.title ?? ""}${list.total ? ` (${number(list.total)})` : ""}`;
  return section({ ...volumeRows, columns, head: (column) => head(at, column) }, title, list.items, {
    empty: whyEmpty(at, "volume") ?? some?.empty,
    more: pageLinks(at, list.continue), actions: actions?.(caller), bar: selects ? selectionBar() : "",
  });
}
