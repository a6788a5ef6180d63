// Loads the status and the present page whenever the event stream reports a change, and draws them. All data is inserted
// as text, never as HTML.

import { listen } from "./actions.js";
import { byID, redraw } from "./dom.js";
import { follow } from "./follow.js";
import { duration, server } from "./format.js";
import { onKey } from "./keys.js";
import { get, session } from "./requests.js";
import { deselect, drawSelection, onSelect } from "./selection.js";
import { state } from "./status.js";
import { SIGNED_OUT } from "./stream.js";
import { address } from "./tables.js";
import { route, view } from "./views.js";

const REFRESH_MS = 10_000; // lease renewals cause no event, but change "last seen"
const PAUSE_MS = 1000; // between two loads, because events often come in bursts
const SKEW_MS = 60_000; // from which the page says that the clocks differ

// The token survives a reload of the page, but not closing it. Clusters under different paths
// of one origin have separate tokens.
const TOKEN_KEY = `graven token of ${new URL("..", import.meta.url).pathname}`;
let stream = { state: "connecting", token: sessionStorage.getItem(TOKEN_KEY) ?? "" }; // see Stream.status
session.token = stream.token;
let heard = false; // from the stream, which may have the token of another page
let at = route(location.hash);
let drawnAt = null; // the route of the data shown
let user = ""; // whose data and notices the page shows
let userToken = ""; // that user's
let asOf = null; // of the data shown
let loadError = null; // of the last load
let loading = false;
let outdated = false;
let hurried = false; // the next load follows without a pause
let endPause = () => {};
let endLoad = () => {}; // a sign-out leaves the requests of a load unanswered

const show = (node, text) => { if (node.textContent !== text) node.textContent = text; };

// ---- loading ----

// load draws the status even if the rest fails: without etcd, a server answers nothing else.
async function load() {
  const [wanted, { token }] = [at, session];
  const status = get("v1/status");
  const [s, rest] = await Promise.allSettled([status, view(wanted, status)]);
  if (token && token !== session.token) return; // the user has signed out meanwhile
  if (s.status === "rejected") throw s.reason;
  const name = s.value.caller?.name;
  if (user && name && name !== user) forget(); // the former token has expired, or was revoked
  [user, userToken] = [name ?? user, token];
  drawStatus(s.value);
  if (wanted !== at) return;
  if (rest.status === "rejected") throw rest.reason;
  redraw(byID("view"), rest.value);
  drawSelection();
  if (drawnAt !== at) showEntry();
  drawnAt = at;
  asOf = new Date();
  performance.clearMarks("drawn");
  performance.mark("drawn");
}

// refresh runs one load at a time. A hidden page loads only to learn whose a new token is, since it may still have
// requests of the former user to send. With urgent, it does not pause first.
async function refresh(urgent = false) {
  outdated = true;
  hurried ||= urgent;
  if (urgent) endPause();
  if (loading) return;
  loading = true;
  while (outdated && !(document.hidden && asOf && userToken === session.token)) {
    outdated = hurried = false;
    loadError = await new Promise((done) => { endLoad = () => done(null); load().then(() => done(null), done); });
    drawLink();
    if (!hurried) await new Promise((done) => { endPause = () => done(); setTimeout(done, PAUSE_MS); });
  }
  loading = false;
}

// forget leaves nothing of what the user has seen.
function forget() {
  session.signOuts++;
  endLoad();
  byID("data").hidden = true;
  for (const id of ["state", "view", "reports", "about"]) byID(id).replaceChildren();
  deselect();
  byID("ask").close();
  [user, asOf] = ["", null];
}

function onStreamStatus(status) {
  if (status.why === SIGNED_OUT) forget();
  const urgent = status.token !== stream.token;
  if (urgent) loadError = null;
  stream = status;
  session.token = stream.token;
  heard = true;
  if (stream.token) sessionStorage.setItem(TOKEN_KEY, stream.token);
  else if (stream.state === "unknown") sessionStorage.removeItem(TOKEN_KEY);
  drawLink();
  if (stream.state === "connecting" || stream.state === "live") refresh(urgent);
}

// ---- drawing ----

function drawLink() {
  if (!heard && loadError?.status === 401) return;
  const signedOut = stream.state === "unknown" || loadError?.status === 401;
  const lost = !signedOut && (loadError !== null || stream.state === "lost");
  document.body.classList.toggle("stale", signedOut || lost);
  byID("sign-in").hidden = !signedOut;
  if (signedOut) byID("user").hidden = true;
  byID("lost").hidden = !lost;
  const since = asOf ? `The data shown is from ${asOf.toLocaleTimeString()}.` : "No data has been loaded yet.";
  if (signedOut) {
    show(byID("who"), `${stream.why || loadError?.message || ""}${asOf ? `. ${since}` : ""}`);
    setLink("wait", "not signed in");
  } else if (lost) {
    const why = stream.why || (loadError?.status || loadError?.name === "TimeoutError" ? loadError.message : "");
    show(byID("lost"), `${loadError?.status ? "The server can't answer" : "No connection to the server"}${why && ` (${why})`}. ${since} Reconnecting …`);
    setLink("lost", "connection lost");
  } else {
    setLink(stream.state === "live" ? "live" : "wait", stream.state);
  }
}

function setLink(tone, text) {
  byID("link").dataset.state = tone;
  show(byID("link"), text);
}

function drawStatus(s) {
  byID("data").hidden = false;
  redraw(byID("state"), [state(s, at.list)]);
  drawUser(s.caller);
  const [worst, page] = [s.incidents?.[0]?.severity, at.name || at.list.replace("daemons", "hosts")];
  document.title = `${worst && worst !== "info" ? `${worst.toUpperCase()} · ` : ""}${page && `${page} · `}Graven`;
  show(byID("about"), `cluster ${s.cluster_id || "not known yet"}, server version ${s.version || "unknown"}, revision ${s.view.revision}${s.ready ? "" : ", not ready"}`);
  byID("clock").hidden = Math.abs(server.skew) < SKEW_MS;
  show(byID("clock"), `This device's clock is ${duration(Math.round(Math.abs(server.skew) / 60_000) * 60)} ${server.skew > 0 ? "behind" : "ahead of"} the server's. Times here are by the server's clock.`);
}

// A browser keeps its certificate, so only a token can be signed out.
/** @param {Caller} caller */
function drawUser(caller) {
  byID("user").hidden = !caller?.name;
  show(byID("user-name"), caller?.name ? `${caller.name} (${caller.roles.join(", ")})` : "");
  byID("sign-out").hidden = !session.token;
}

// showEntry scrolls to the entry of the manual that the address names.
function showEntry() {
  const entry = byID(`entry-${at.query.get("entry")}`);
  entry?.scrollIntoView();
  entry?.focus();
}

function drawRoute() {
  const current = `#/${at.list === "hosts" ? "daemons" : at.list}`;
  document.body.dataset.page = at.list || "overview";
  for (const a of document.querySelectorAll("nav a")) {
    if (a.getAttribute("href") === current) a.setAttribute("aria-current", "page");
    else a.removeAttribute("aria-current");
  }
  byID("find").hidden = !["volumes", "daemons", "backups", "logs"].includes(at.list) || at.name !== "";
  byID("search").value = at.query.get("search") ?? "";
}

// ---- input ----

window.addEventListener("hashchange", () => {
  if (location.hash && !location.hash.startsWith("#/")) return; // a place within the page
  const before = at;
  at = route(location.hash);
  drawRoute();
  const left = before.list !== at.list || before.name !== at.name;
  if (left) {
    deselect();
    byID("view").replaceChildren();
  }
  if (left || before.query.get("from") !== at.query.get("from")) {
    byID("view").focus();
    window.scrollTo(0, 0);
  }
  refresh(true);
});

byID("find").addEventListener("submit", (e) => e.preventDefault());
byID("search").addEventListener("input", () => {
  history.replaceState(null, "", address(at, { search: byID("search").value, from: "" }));
  at = route(location.hash);
  refresh(true);
});

listen(() => refresh(true));
byID("view").addEventListener("click", onSelect);
document.addEventListener("keydown", onKey);

const signIn = follow(onStreamStatus);

// Like the command line, the page sends no token over an unencrypted connection.
byID("by-token").hidden = !self.isSecureContext;
byID("by-https").hidden = self.isSecureContext;
byID("sign-in").addEventListener("submit", (e) => {
  e.preventDefault();
  const typed = byID("token").value.trim().replace(/^Bearer\s+/i, "");
  byID("sign-in").reset();
  signIn({ token: typed, typed: true });
});

byID("sign-out").addEventListener("click", () => signIn({ signOut: true }));

document.addEventListener("visibilitychange", () => refresh(true));
setInterval(() => {
  if (stream.state !== "unknown") refresh();
}, REFRESH_MS);

drawRoute();
refresh();
signIn({ token: stream.token });
