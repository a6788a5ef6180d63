// A service worker that streams a disk of any size to the browser's downloads. It sends the page's token, which a link
// can't do, and keeps no token. The page then navigates to the answer. All other requests pass by.

/** @type {Map<string, Response>} */
const answers = new Map();

// prepare returns the problem, if there is one.
/** @param {Record<string, string>} download */
async function prepare({ src, path, name, token }) {
  const r = await fetch(`../${path}`, { cache: "no-store", headers: { Authorization: `Bearer ${token}` } });
  if (!r.ok) return r.json().catch(() => ({ status: r.status, detail: `the server answered ${r.status}` }));
  const headers = new Headers(r.headers);
  headers.set("Content-Disposition", `attachment; filename*=UTF-8''${encodeURIComponent(name)}`);
  answers.set(src, new Response(r.body, { headers }));
  return null;
}

self.addEventListener("install", () => self.skipWaiting());

self.addEventListener("message", (/** @type {WorkerEvent} */ e) => {
  const outcome = prepare(e.data).catch((error) => ({ detail: error.message }));
  e.waitUntil(outcome.then((problem) => e.ports[0].postMessage(problem)));
});

self.addEventListener("fetch", (/** @type {WorkerEvent} */ e) => {
  const answer = answers.get(e.request.url);
  if (answers.delete(e.request.url)) e.respondWith(answer);
});
