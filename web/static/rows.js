// The columns of daemons, volumes, logs and events: each has a title, and a function that returns an item's cell.
// A list shows columns; the page of one item shows these and its facts. volumelist.js has the list of volumes.

import { protectionFacts } from "./backups.js";
import { el } from "./dom.js";
import {
  ago, clock, compressed, count, dim, duration, hostOf, inUnits, limitsText, link, own, size, tag,
} from "./format.js";
import { jobs } from "./jobs.js";
import { paths } from "./mappings.js";
import { placementText } from "./spec.js";
import { activeClients } from "./serving.js";
import { space } from "./space.js";

const spaced = (...parts) => parts.filter(Boolean).flatMap((p, i) => (i ? [" ", p] : [p]));
const none = () => el("span", { class: "dim" }, "none");
const note = (state, text) => el("div", {}, tag(state), " ", own(text));

// ---- daemons ----

// disk shows what a daemon offers for copies of volumes.
function disk(s) {
  if (!s) return "";
  return el("div", { title: s.dir ?? "" }, `volumes: ${size(s.free_bytes)} of ${size(s.size_bytes)} free, ${s.copy_count} ${s.copy_count === 1 ? "copy" : "copies"}`,
    s.volatile ? note("volatile", "") : "", s.error ? note("failed", s.error) : "", s.damaged_count ? note("damaged", count(s.damaged_count, "object")) : "");
}

const daemons = {
  title: "Daemons", one: "daemon", name: (d) => d.daemon_id,
  empty: ["No daemon has registered yet. To start three on this machine, run ", "graven dev"],
  columns: {
    Daemon: (d) => link("daemons", d.daemon_id),
    Host: (d) => link("hosts", hostOf(d)),
    State: (d) => [tag(d.state), d.state !== "down" && d.health.state !== "ok" ? note(d.health.state, d.health.reason ?? "") : "",
      d.maintenance_until ? el("div", {}, tag("maintenance"), " until ", clock(d.maintenance_until)) : ""],
    Media: (d) => (d.media === "volatile" ? tag("volatile") : d.media),
    Space: (d) => [
      d.thin_pool_bytes ? `logs: ${size(d.thin_pool_bytes)} thin, ${size(d.reserved_bytes)} promised`
        : `logs: ${size(d.free_bytes)} of ${size(d.capacity_bytes)} free`,
      ...(d.disks ?? [d.store]).map(disk),
    ],
    Replicas: (d) => [String(d.replica_count), d.missing.length ? note("missing", String(d.missing.length)) : ""],
    Labels: (d) => own(Object.entries(d.labels).sort().map(([k, v]) => `${k}=${v}`).join(", ") || none()),
    "Last seen": (d) => (d.down_since ? ["went down ", ago(d.down_since)] : ago(d.last_seen)),
  },
  facts: {
    Address: (d) => own(`${d.tcp_addr}:${d.tcp_port}`),
    Transports: (d) => d.transports.join(", "),
    Version: (d) => own(d.version || "unknown"),
    Registered: (d) => ago(d.registered_at),
  },
};

// ---- logs ----

function replica(r, l) {
  const replaced = r.replaces && (l.replicas.find((other) => other.replica_id === r.replaces)?.daemon_id ?? r.replaces);
  return el("li", {}, ...spaced(link("daemons", r.daemon_id), tag(r.state === "present" && r.lacks ? r.lacks : r.state),
    r.daemon_state !== "up" && !(r.state === "present" && r.lacks === r.daemon_state) && tag(r.daemon_state),
    replaced && el("span", { class: "dim" }, `replaces the one on ${replaced}`),
    r.reported?.damage && el("span", { class: "dim" }, `damaged from LSN ${r.reported.damage_lsn ?? 0}: ${r.reported.damage}`)));
}

const replicas = (l) => el("ul", { class: "inline" }, ...l.replicas.map((r) => replica(r, l)));
const quorum = (l) => `${l.ack_quorum} of ${l.replicas.filter((r) => r.state !== "learner").length}`;

function writer(w) {
  if (!w) return [none()];
  return [...(w.name ? [own(w.name), " on "] : []), link("hosts", w.host, own(w.host)), `, pid ${w.pid}`, dim("opened ", ago(w.since))];
}

const logs = {
  title: "Logs", one: "log", name: (l) => l.name,
  empty: ["There are no logs yet. Create one with ", "graven log create l1 --replicas 3 --ack 2 --capacity 256MiB"],
  columns: {
    Log: (l) => (l.volume ? link("volumes", l.volume, `volume ${l.volume}`) : link("logs", l.name)),
    State: (l) => tag(l.state),
    Writer: (l) => writer(l.writer),
    "Acknowledged by": quorum,
    Capacity: (l) => size(l.capacity_bytes),
    Replicas: replicas,
  },
  facts: {
    Epoch: (l) => String(l.epoch),
    "Last reports": (l) => l.replicas.filter((r) => r.reported).map((r) => el("div", {}, `${r.daemon_id}: durable to LSN ${r.reported.durable_lsn}, epoch ${r.reported.epoch}`)),
    Owner: (l) => own(l.owner || none()),
    Created: (l) => ago(l.created_at),
    ID: (l) => l.log_id,
  },
};

// ---- volumes ----

function published(v) {
  if (!v.publication) return "";
  return dim(`${v.clients.shared ? "shared" : "published"}, ${count(activeClients(v).length, "client")}`);
}

function proxies(v) {
  return v.publication?.proxies.map((p) => el("div", {}, own(`${p.tls ? "nbds" : "nbd"}://${p.address}/${v.name}`))) ?? none();
}

function client({ name, state, connection: at, mapping }) {
  return el("div", {}, ...spaced(own(name), tag(state), at?.contested && tag("contested")),
    at ? dim("from ", own(at.address), ", since ", clock(at.since)) : dim(mapping ? "idle" : "not connected"),
    ...(mapping ? paths(mapping) : []));
}

// trouble says what keeps a volume's gateway from working, or returns "".
/** @param {Volume} v */
export function trouble(v) {
  if (v.lost_gateway || v.publication?.problem) return "gateway lost";
  if (v.state !== "served") return "";
  if (v.report?.writes_fail) return "writes fail";
  return v.report?.waits_for ? "writes wait" : "";
}

/** @param {Volume} v */
function volumeState(v) {
  if (!trouble(v)) return [tag(v.state), published(v)];
  if (v.publication?.problem) return [tag(trouble(v)), dim(own(v.publication.problem))];
  const since = v.lost_gateway ? v.lost_gateway.since : v.report.waiting_since;
  return [tag(trouble(v)), since ? dim("since ", clock(since)) : ""];
}

// hosts says where a volume is, unless its gateway says the same.
function hosts(v) {
  const [first, second] = v.hosts ?? [];
  if (second) return dim("migrating from ", own(first.host), " to ", own(second.host));
  return first && first.host !== v.log.writer?.host ? dim("on ", own(first.host)) : "";
}

function volumeSize(v) {
  const copies = [v.snapshot_count && count(v.snapshot_count, "snapshot"), v.clone_count && count(v.clone_count, "clone")].filter(Boolean);
  return [size(v.size_bytes), v.report ? dim(`${size(v.report.used_bytes)} used`) : "", copies.length ? dim(copies.join(", ")) : "",
    v.cloned_from ? dim(`clone of ${v.cloned_from.volume}@${v.cloned_from.snapshot}`) : ""];
}

// diskCopy shows a copy on a daemon's disk. Before the volume is served for the first time, it lacks nothing.
function diskCopy(c, served) {
  return el("li", {}, ...spaced(link("daemons", c.daemon_id), c.state !== "ok" && tag(c.state), (served && !c.complete || c.missing > 0) && tag("incomplete"),
    c.misplaced && tag("misplaced"), c.misplaced && own(c.misplaced), c.damaged && tag("damaged"), c.damaged && count(c.damaged, "object")));
}

function store(v) {
  const r = v.report ?? {};
  const time = r.uncopied_seconds ? `, for about ${duration(r.uncopied_seconds < 60 ? r.uncopied_seconds : Math.ceil(r.uncopied_seconds / 60) * 60)} more` : "";
  return [own(v.stores.map((s) => s.url).join(", moving to ")),
    v.parts ? dim(`${count(v.parts.length, "part")} on ${count(new Set(v.parts.flatMap((p) => p.copies.map((c) => c.daemon_id))).size, "daemon")}`) : "",
    v.copies && !(v.parts && v.copies.every((c) => c.counts && c.state === "ok" && !c.damaged)) ? el("ul", { class: "inline" }, ...v.copies.map((c) => diskCopy(c, v.log.epoch > 0))) : "",
    v.independent_copies < v.wanted_copies ? note("degraded", `${v.independent_copies} of ${v.wanted_copies} independent copies`) : "",
    r.stored_bytes ? dim(`${size(r.stored_bytes)} stored`, r.freeing_bytes ? `, ${size(r.freeing_bytes)} being freed` : "") : "",
    r.uncopied_bytes ? dim(`${size(r.uncopied_bytes)} left to copy${time}`) : "",
    r.store_error ? note("unavailable", r.store_error) : "", r.damage ? note("damaged", r.damage) : "",
    r.format_version === 1 ? dim("format 1: ", el("code", {}, `graven volume upgrade ${v.name}`), " frees more space") : ""];
}

/** @param {Volume} v */
function masterKey({ encryption, plaintext, next_master_keys: next }) {
  if (!encryption) return none();
  const plain = { some: "a part is plain until a flatten", unknown: "a part may be plain" }[plaintext];
  const rotation = next?.length ? dim("rotating to ", own(next.join(", "))) : "";
  return ["master key ", own(encryption.master_key), plain ? dim(plain) : "", rotation];
}

/** @param {Volume} v */
function compression(v) {
  const last = v.report?.compression ?? {};
  const isOutdated = !v.spec?.compress !== !last.enabled; // the report is older than the option
  const c = isOutdated ? { saved_bytes: last.saved_bytes } : last;
  const stays = (/** @type {number | undefined} */ bytes, /** @type {string} */ why) =>
    (bytes ? dim(`${size(bytes)} stay as they are: ${why}`) : "");
  return [v.spec?.compress ? "on" : "off",
    c.saved_bytes && v.report?.stored_bytes ? dim(compressed(v.report.stored_bytes, c.saved_bytes)) : "",
    c.waiting_bytes ? dim(`${size(c.waiting_bytes)} left to ${c.enabled ? "compress" : "expand"}`) : "",
    stays(c.held_bytes, "clones may need them"), stays(c.shared_bytes, "they belong to the origin"),
    stays(c.stuck_bytes, "they could not be read or stored again")];
}

function origin({ cloned_from: from }) {
  if (!from) return none();
  return [from.retired ? own(from.volume) : link("volumes", from.volume), own(`@${from.snapshot}`),
    from.retired ? dim("the origin was deleted") : "", from.error ? note("failed", from.error) : ""];
}

const volumes = {
  title: "Volumes", one: "volume", name: (v) => v.name,
  columns: {},
  facts: {
    State: volumeState,
    Gateway: (v) => [...writer(v.log.writer), hosts(v)],
    Size: volumeSize,
    Limits: (v) => limitsText(v) || none(),
    ...protectionFacts,
    Encryption: masterKey,
    Compression: compression,
    Placement: (v) => own(placementText(v) || "default"),
    Store: store,
    "Not stored yet": (v) => [size(v.report?.unstored_bytes), v.report?.unstored_since ? dim("the oldest from ", ago(v.report.unstored_since)) : ""],
    Log: (v) => tag(v.log.state),
    "Published at": proxies,
    Clients: (v) => (v.clients?.items.length ? v.clients.items.map(client) : none()),
    Origin: origin,
    "Log's replicas": (v) => [replicas(v.log), dim(`${size(v.log.capacity_bytes)}, acknowledged by ${quorum(v.log)}`)],
    "Last report": (v) => (v.report ? ago(v.report.at) : none()),
    Owner: (v) => own(v.log.owner || none()),
    Created: (v) => ago(v.created_at),
    ID: (v) => v.volume_id,
  },
};

// ---- events ----

function subject(e) {
  if (e.volume) return link("volumes", e.volume, `volume ${e.volume}`);
  if (e.log_name) return link("logs", e.log_name, `log ${e.log_name}`);
  if (e.daemon_id) return link("daemons", e.daemon_id, `daemon ${e.daemon_id}`);
  return e.daemons ? "daemons" : e.volumes ? "volumes" : e.logs ? "logs" : "cluster";
}

const events = {
  title: "Events", one: "event", name: (e) => e.kind,
  empty: ["The journal has no entries."],
  columns: {
    Time: (e) => clock(e.at, true),
    Kind: (e) => tag(e.kind),
    Subject: subject,
    Detail: (e) => [own(inUnits(e.detail)), e.who ? dim("by ", own(e.who)) : ""],
  },
};

export const kinds = { daemons, volumes, logs, events, jobs, space };
