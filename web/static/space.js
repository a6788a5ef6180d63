// The page of the cluster's own disks: their sums, and the columns of a disk.

import { el } from "./dom.js";
import { compressed, count, dim, duration, link, own, size, tag } from "./format.js";

// thresholds returns where a meter changes its colour: where a disk is nearly full, and at the fill limit.
/** @param {Partial<Space>} sums */
export function thresholds(sums) {
  const high = (sums.max_fill_percent ?? 90) / 100;
  return { low: Math.min((sums.nearly_full_percent ?? 80) / 100, high), high, optimum: 0 };
}

/** @param {Daemon & { colours?: object }} d */
function fill({ daemon_id: id, store: s, colours }) {
  const share = s.used_bytes / Math.max(1, s.used_bytes + s.free_bytes);
  return [el("meter", { value: share, ...colours, "aria-label": `Fill of the disk of ${id}` }),
    dim(`${Math.floor(100 * share)}%`)];
}

/** @param {Daemon} d */
function state(d) {
  if (d.state === "down") return d.state;
  if (d.store.error) return "failed";
  return d.store.draining ? "draining" : d.state;
}

export const space = {
  title: "Store disks", one: "disk", name: (/** @type {Daemon} */ d) => d.daemon_id + (d.store.number ? `:${d.store.number}` : ""),
  empty: ["These daemons have no store disk. To give an agent one, start it with ", "--store-dir"],
  /** @type {Record<string, (d: Daemon) => unknown>} */
  columns: {
    Daemon: (d) => [link("daemons", d.daemon_id), d.store.number ? dim(`disk ${d.store.number}, `, own(d.store.dir ?? "")) : ""],
    Host: (d) => own(d.labels.host ?? ""),
    State: (d) => [tag(state(d)), d.store.weight === undefined ? "" : dim(`weight ${d.store.weight}`)],
    Fill: fill,
    Used: (d) => size(d.store.used_bytes),
    Free: (d) => size(d.store.free_bytes),
    Size: (d) => size(d.store.size_bytes),
    Copies: (d) => String(d.store.copy_count),
  },
};

/** @param {Space["host_loss"]} l */
function hostLoss(l) {
  const lacks = [
    l.no_domain_count && `no failure domain for ${count(l.no_domain_count, "part")}`,
    l.no_room_count && `no room for ${count(l.no_room_count, "part")} (${size(l.no_room_bytes)})`,
  ].filter(Boolean);
  if (!lacks.length) return "the copies of any one host can be rebuilt elsewhere";
  return [tag("warning"), " a rebuild of ", own(l.host), ` would find ${lacks.join(", and ")}`];
}

/** @param {Space["rebuild"]} b */
const backlog = (b) => (b.volume_count || b.bytes
  ? `${count(b.volume_count, "volume")}, ${size(b.bytes)} left${b.seconds_left ? `, about ${duration(b.seconds_left)}` : ""}` : "none");

export const sums = {
  columns: {},
  /** @type {Record<string, (s: Space) => unknown>} */
  facts: {
    Raw: (s) => `${size(s.used_bytes)} used, ${size(s.free_bytes)} free, of ${size(s.size_bytes)}`,
    Compression: (s) => (s.saved_bytes && s.stored_bytes ? compressed(s.stored_bytes, s.saved_bytes) : "nothing saved"),
    Usable: (s) => `${size(s.stored_bytes)} stored, ${size(s.usable_bytes)} free with ${s.copies} copies`,
    "Promised to volumes": (s) => size(s.promised_bytes),
    "Loss of a host": (s) => (s.host_loss.host ? hostLoss(s.host_loss) : "no host has a store disk"),
    Rebuild: (s) => backlog(s.rebuild),
    Balance: (s) => backlog(s.balance),
  },
};
