// Loads the status, the daemons, the volumes and the logs whenever the event stream reports a change, and
// draws them. All data is inserted with textContent, never as HTML.

import { el } from "./dom.js";
import { follow } from "./follow.js";
import { api } from "./stream.js";

const MAX_ROWS = 500;
const REFRESH_MS = 10_000; // lease renewals cause no event, but change "last seen"
const PAUSE_MS = 150; // between two loads, because events often come in bursts

const cluster = { status: null, daemons: new Map(), volumes: new Map(), logs: new Map(), asOf: null, skew: 0 };

// The token survives a reload of the page, but not closing it. Clusters under different paths
// of one origin have separate tokens.
const TOKEN_KEY = `graven token of ${new URL("..", import.meta.url).pathname}`;
let stream = { state: "connecting", token: sessionStorage.getItem(TOKEN_KEY) ?? "" }; // see Stream.status
let loadError = null; // of the last load
let loading = false;
let outdated = false;

// ---- loading ----

async function get(path) {
  const r = await api(path, stream.token, { headers: { Accept: "application/json" }, signal: AbortSignal.timeout(10_000) });
  const date = Date.parse(r.headers.get("Date") ?? "");
  if (date) cluster.skew = date - Date.now();
  return r.json();
}

async function list(path, key) {
  const items = new Map();
  let next = "";
  do {
    const page = await get(`${path}?limit=1000${next && `&continue=${encodeURIComponent(next)}`}`);
    for (const item of page.items) items.set(item[key], item);
    next = page.continue ?? "";
  } while (next);
  return items;
}

async function load() {
  const [status, daemons, volumes, logs] = await Promise.all([
    get("v1/status"), list("v1/daemons", "daemon_id"), list("v1/volumes", "volume_id"), list("v1/logs", "log_id"),
  ]);
  Object.assign(cluster, { status, daemons, volumes, logs, asOf: new Date() });
  draw();
}

// Runs one load at a time, and none while the page is hidden.
async function refresh() {
  outdated = true;
  if (loading) return;
  loading = true;
  while (outdated && !(document.hidden && cluster.asOf)) {
    outdated = false;
    loadError = await load().then(() => null, (e) => e);
    drawLink();
    await new Promise((done) => { setTimeout(done, PAUSE_MS); });
  }
  loading = false;
}

// ---- event stream ----

function onStreamStatus(status) {
  stream = status;
  if (stream.token) sessionStorage.setItem(TOKEN_KEY, stream.token);
  else if (stream.state === "unknown") sessionStorage.removeItem(TOKEN_KEY);
  drawLink();
  if (stream.state === "connecting" || stream.state === "live") refresh();
}

function drawLink() {
  const signedOut = stream.state === "unknown" || loadError?.status === 401;
  const lost = !signedOut && (loadError !== null || stream.state === "lost");
  document.body.classList.toggle("stale", signedOut || lost);
  byID("sign-in").hidden = !signedOut;
  byID("lost").hidden = !lost;
  if (signedOut) {
    show(byID("who"), stream.why || loadError?.message || "");
    setLink("wait", "not signed in");
  } else if (lost) {
    const why = stream.why || (loadError?.status || loadError?.name === "TimeoutError" ? loadError.message : "");
    const since = cluster.asOf ? `The data shown is from ${clock(cluster.asOf)}.` : "No data has been loaded yet.";
    show(byID("lost"), `No connection to the server${why && ` (${why})`}. ${since} Reconnecting …`);
    setLink("lost", "connection lost");
  } else {
    setLink(stream.state === "live" ? "live" : "wait", stream.state);
  }
}

function setLink(state, text) {
  const link = byID("link");
  link.dataset.state = state;
  if (link.textContent !== text) link.textContent = text;
}

// ---- drawing ----

const byID = (id) => document.getElementById(id);
const show = (node, text) => { node.textContent = text; };

const tone = {
  up: "good", open: "good", served: "good", deleting: "warn", present: "good", ok: "good",
  draining: "warn", recovering: "warn", allocated: "warn", learner: "warn", degraded: "warn", "read-only": "warn", volatile: "warn",
  unfilled: "warn", behind: "warn", incomplete: "warn",
  failed: "bad", lost: "bad", down: "bad", missing: "bad", suspect: "bad", unreachable: "bad", damaged: "bad", unavailable: "bad",
};
const tag = (text) => el("span", { class: `tag ${tone[text] ?? ""}` }, text);

function size(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let i = 0;
  while (n >= 1024 && i < units.length - 1) { n /= 1024; i++; }
  // Rounded down, so that free space never looks larger than it is.
  return `${n >= 100 ? Math.floor(n) : Math.floor(n * 100) / 100} ${units[i]}`;
}

const clock = (d) => d.toLocaleTimeString();

function ago(iso) {
  const s = Math.max(0, Math.round((Date.now() + cluster.skew - Date.parse(iso)) / 1000));
  const text = s < 60 ? `${s} s` : s < 3600 ? `${Math.floor(s / 60)} min` : s < 172_800 ? `${Math.floor(s / 3600)} h` : `${Math.floor(s / 86_400)} days`;
  return el("time", { datetime: iso, title: new Date(iso).toLocaleString() }, `${text} ago`);
}

function table(caption, heads, rows) {
  const shown = rows.slice(0, MAX_ROWS);
  const t = el("table", { "aria-label": caption },
    el("thead", {}, el("tr", {}, ...heads.map((h) => el("th", { scope: "col" }, h)))),
    el("tbody", {}, ...shown));
  const out = [el("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": caption }, t)];
  if (rows.length > shown.length) out.push(el("p", { class: "dim" }, `Showing the first ${shown.length} of ${rows.length}. The command line lists all.`));
  return out;
}

const td = (props, ...children) => el("td", props, ...children);
const labels = (m) => Object.entries(m).sort().map(([k, v]) => `${k}=${v}`).join(", ");

// disk shows what a daemon offers for copies of volumes.
function disk(s) {
  if (!s) return "";
  const notes = [...(s.volatile ? [" ", tag("volatile")] : []), ...(s.error ? [" ", tag("failed"), ` ${s.error}`] : []), ...(s.damaged_count ? [" ", tag("damaged"), ` ${s.damaged_count} objects`] : [])];
  return el("div", { title: s.dir ?? "" }, `volumes: ${size(s.free_bytes)} of ${size(s.size_bytes)} free, ${s.copy_count} ${s.copy_count === 1 ? "copy" : "copies"}`, ...notes);
}

function daemonRow(d) {
  const seen = d.down_since ? ["went down ", ago(d.down_since)] : [ago(d.last_seen)];
  const space = el("meter", { min: 0, max: d.capacity_bytes || 1, value: d.free_bytes, "aria-label": "free" });
  const health = d.state !== "down" && d.health.state !== "ok" ? [" ", tag(d.health.state), " ", el("span", { class: "dim" }, d.health.reason ?? "")] : [];
  return el("tr", { "data-daemon": d.daemon_id },
    td({ class: "id" }, d.daemon_id),
    td({}, tag(d.state), ...health),
    td({}, d.media === "volatile" ? tag("volatile") : d.media),
    td({}, `${size(d.free_bytes)} of ${size(d.capacity_bytes)} free`, space, disk(d.store)),
    td({}, String(d.replica_count), d.missing.length ? el("div", {}, tag("missing"), ` ${d.missing.length}`) : ""),
    td({}, labels(d.labels) || el("span", { class: "dim" }, "none")),
    td({}, `${d.tcp_addr}:${d.tcp_port}`),
    td({}, ...seen));
}

// Members of the replica set. A learner is not one of them.
const members = (l) => l.replicas.filter((r) => r.state !== "learner");
const holder = (l) => (id) => l.replicas.find((r) => r.replica_id === id)?.daemon_id ?? id;

function replica(r, of) {
  const notes = [];
  if (r.replaces) notes.push(" ", el("span", { class: "dim" }, `replaces the one on ${of(r.replaces)}`));
  if (r.daemon_state !== "up") notes.push(" ", tag(r.daemon_state));
  if (r.lacks && r.lacks !== r.daemon_state) notes.push(" ", tag(r.lacks));
  if (r.reported?.damage) notes.push(" ", el("span", { class: "dim" }, `damaged from LSN ${r.reported.damage_lsn ?? 0}: ${r.reported.damage}`));
  if (r.reported) notes.push(" ", el("span", { class: "dim" }, `durable to LSN ${r.reported.durable_lsn}, epoch ${r.reported.epoch}`));
  return el("li", {}, `${r.daemon_id} `, tag(r.state), ...notes);
}

function writer(w) {
  if (!w) return [el("span", { class: "dim" }, "none")];
  const who = w.name ? `${w.name} on ${w.host}` : w.host;
  return [`${who}, pid ${w.pid}`, el("div", { class: "dim" }, "opened ", ago(w.since))];
}

// stored says what a volume takes in its store, and what of that is about to be deleted.
function stored(r) {
  return `${size(r.stored_bytes)} stored` + (r.freeing_bytes ? `, ${size(r.freeing_bytes)} being freed` : "");
}

// copies says how many snapshots and clones a volume has.
function copies(v) {
  const count = (n, what) => (n ? [`${n} ${what}${n === 1 ? "" : "s"}`] : []);
  const all = [...count(v.snapshot_count, "snapshot"), ...count(v.clone_count, "clone")];
  return all.length ? el("div", { class: "dim" }, all.join(", ")) : "";
}

function origin(from) {
  return from ? el("div", { class: "dim" }, `clone of ${from.volume}@${from.snapshot}`) : "";
}

// diskCopies shows the copies of a volume on the daemons' disks, and how much the one that is being filled still lacks.
function diskCopies(v) {
  if (!v.copies) return "";
  const { uncopied_bytes: left, uncopied_seconds: seconds } = v.report ?? {};
  const time = seconds ? `, for about ${seconds < 120 ? `${seconds} s` : `${Math.ceil(seconds / 60)} min`} more` : "";
  return el("ul", {}, ...v.copies.map((c) => diskCopy(c, v.log.epoch > 0)),
    left ? el("li", { class: "dim" }, `${size(left)} left to copy${time}`) : "");
}

// diskCopy shows one of them. Before the volume is served for the first time, it lacks nothing.
function diskCopy(c, served) {
  const state = c.state === "ok" ? [] : [" ", tag(c.state)];
  const damaged = c.damaged ? [" ", tag("damaged"), ` ${c.damaged} objects`] : [];
  const lacks = served && !c.complete ? [" ", tag("incomplete")] : [];
  return el("li", {}, c.daemon_id, ...state, ...lacks, ...damaged);
}

// hosts says where a volume is, unless its gateway says the same.
function hosts(v) {
  const [first, second] = v.hosts ?? [];
  if (second) return el("div", { class: "dim" }, `migrating from ${first.host} to ${second.host}`);
  return first && first.host !== v.log.writer?.host ? el("div", { class: "dim" }, `on ${first.host}`) : "";
}

function volumeRow(v) {
  const r = v.report;
  const store = v.stores.map((s) => s.url).join(", moving to ");
  const notes = [];
  if (r?.store_error) notes.push(el("div", {}, tag("unavailable"), ` ${r.store_error}`));
  if (r?.format_version === 1) notes.push(el("div", { class: "dim" }, "format 1: ", el("code", {}, `graven volume upgrade ${v.name}`), " frees more space"));
  if (r?.damage) notes.push(el("div", {}, tag("damaged"), ` ${r.damage}`));
  return el("tr", { "data-volume": v.name },
    td({ class: "id" }, v.name),
    td({}, tag(v.state)),
    td({}, ...writer(v.log.writer), hosts(v)),
    td({}, size(v.size_bytes), r ? el("div", { class: "dim" }, `${size(r.used_bytes)} used`) : "", copies(v), origin(v.cloned_from)),
    td({}, store, r ? el("div", { class: "dim" }, stored(r)) : "", diskCopies(v), ...notes),
    td({}, r ? size(r.unstored_bytes) : "", r?.unstored_since ? el("div", { class: "dim" }, "since ", ago(r.unstored_since)) : ""),
    td({}, tag(v.log.state)));
}

function logRow(l) {
  return el("tr", { "data-log": l.name },
    td({ class: "id" }, l.volume ? `volume ${l.volume}` : l.name),
    td({}, tag(l.state)),
    td({}, String(l.epoch)),
    td({}, ...writer(l.writer)),
    td({}, `${l.ack_quorum} of ${members(l).length}`),
    td({}, size(l.capacity_bytes)),
    td({}, el("ul", {}, ...l.replicas.map((r) => replica(r, holder(l))))));
}

function summary(s) {
  const item = (dt, dd, small) => el("div", {}, el("dt", {}, dt), el("dd", {}, dd, small ? el("small", {}, small) : ""));
  return [
    item("Daemons", `${s.daemons.up} up`, `${s.daemons.down} down, ${s.daemons.draining} draining`),
    item("Logs", `${s.logs.open} open`, `${s.logs.closed} closed, ${s.logs.degraded} degraded, ${s.logs.recovering} recovering, ${s.logs.unavailable} unavailable`),
    item("Space", `${size(s.bytes.free)} free of ${size(s.bytes.capacity)}`, `${size(s.bytes.reserved)} reserved, including ${size(s.bytes.condemned)} still to be freed`),
  ];
}

const serious = new Set(["not-ready", "log-unavailable", "daemon-down", "daemon-unreachable", "replica-missing", "replica-suspect", "volume-damaged", "volume-unavailable"]);

function drawAlarms(s) {
  const older = s.older_servers || [];
  byID("alarms").hidden = s.alarms.length + older.length === 0;
  const more = s.alarm_count - s.alarms.length;
  byID("alarm-list").replaceChildren(
    ...older.map((name) => el("li", { class: "bad" }, `API server ${name} runs an older release: upgrade it soon; one from before volumes lets commands for logs destroy them`)),
    ...s.alarms.map((a) => el("li", { class: serious.has(a.kind) ? "bad" : "" }, a.detail)),
    more > 0 ? el("li", {}, `and ${more} more`) : "");
}

const code = (text) => el("code", {}, text);

function drawDaemons() {
  const rows = [...cluster.daemons.values()].sort((a, b) => (a.daemon_id < b.daemon_id ? -1 : 1)).map(daemonRow);
  byID("daemon-body").replaceChildren(...(rows.length
    ? table("Daemons", ["Daemon", "State", "Media", "Space", "Replicas", "Labels", "Address", "Last seen"], rows)
    : [el("p", { class: "empty" }, "No daemon has registered yet. ", code("graven dev"), " starts three on this machine. ", code("graven agent --help"), " explains how to start one on a host.")]));
}

function drawVolumes() {
  const rows = [...cluster.volumes.values()].sort((a, b) => (a.name < b.name ? -1 : 1)).map(volumeRow);
  byID("volume-body").replaceChildren(...(rows.length
    ? table("Volumes", ["Volume", "State", "Gateway", "Size", "Store", "Not stored yet", "Log"], rows)
    : [el("p", { class: "empty" }, "There are no volumes yet. Create one with ", code("graven volume create v1 --size 10GiB"))]));
}

function drawLogs() {
  const rows = [...cluster.logs.values()].sort((a, b) => (a.name < b.name ? -1 : 1)).map(logRow);
  byID("log-body").replaceChildren(...(rows.length
    ? table("Logs", ["Log", "State", "Epoch", "Writer", "Acknowledged by", "Capacity", "Replicas"], rows)
    : [el("p", { class: "empty" }, "There are no logs yet. Create one with ", code("graven log create l1 --replicas 3 --ack 2 --capacity 256MiB"))]));
}

function draw() {
  const s = cluster.status;
  show(byID("about"), `cluster ${s.cluster_id || "not known yet"}, server version ${s.version || "unknown"}, revision ${s.view.revision}${s.ready ? "" : ", not ready"}`);
  drawAlarms(s);
  byID("summary").replaceChildren(...summary(s));
  drawDaemons();
  drawVolumes();
  drawLogs();
}

const signIn = follow(onStreamStatus);
signIn({ token: stream.token });

// Like the command line, the page sends no token over an unencrypted connection.
byID("by-token").hidden = !self.isSecureContext;
byID("by-https").hidden = self.isSecureContext;
byID("sign-in").addEventListener("submit", (e) => {
  e.preventDefault();
  const typed = byID("token").value.trim().replace(/^Bearer\s+/i, "");
  byID("sign-in").reset();
  signIn({ token: typed, typed: true });
});

document.addEventListener("visibilitychange", refresh);
setInterval(() => {
  if (stream.state !== "unknown") refresh();
}, REFRESH_MS);
