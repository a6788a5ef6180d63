// Checks the requests for content against a server of the test's own.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";

import { Client } from "../dist/index.js";

/** @param {import("node:test").TestContext} t @param {import("node:http").RequestListener} answer */
async function clientOf(t, answer) {
  const server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return new Client({ servers: `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}` });
}

const BYTES = { "Content-Type": "application/octet-stream" };

/** @param {Promise<ReadableStream<Uint8Array>>} stream */
const text = async (stream) => new Response(await stream).text();

test("a download names its range or its diff", async (t) => {
  const client = await clientOf(t, (r, w) => w.writeHead(r.headers.range ? 206 : 200, BYTES).end(`${r.url} ${r.headers.range}`));
  assert.equal(await text(client.download("v1", "a+b", { offset: 5, length: 3 })), "/v1/volumes/v1/snapshots/a%2Bb/content bytes=5-7");
  assert.equal(await text(client.download("v1", "b", { since: "a" })), "/v1/volumes/v1/snapshots/b/content?format=diff&since=a&checked=true undefined");
  await assert.rejects(client.download("v1", "b", { diff: true, offset: 1 }), TypeError);
});

test("a download that is cut off, or is not the range, fails", async (t) => {
  const client = await clientOf(t, (_, w) => w.writeHead(200, BYTES).write("a part", () => w.destroy()));
  await assert.rejects(text(client.download("v1", "b")));
  await assert.rejects(client.download("v1", "b", { offset: 1 }), /not with the range/);
});

test("a proxy's sign-in page is no download", async (t) => {
  const client = await clientOf(t, (_, w) => w.writeHead(200, { "Content-Type": "text/html" }).end("<html>Sign in</html>"));
  await assert.rejects(client.download("v1", "b"), /text\/html/);
});

test("changes come from all pages", async (t) => {
  const client = await clientOf(t, (r, w) =>
    w.end(JSON.stringify(r.url?.endsWith("since=a&continue=c") ? { items: [{ offset_bytes: 2 }] } : { items: [{ offset_bytes: 1 }], continue: "c" })));
  const offsets = [];
  for await (const extent of client.changes("v1", "b", { since: "a" })) offsets.push(extent.offset_bytes);
  assert.deepEqual(offsets, [1, 2]);
});

test("an upload streams its body, and waits for its job", async (t) => {
  let got = "";
  const client = await clientOf(t, async (r, w) => {
    w.setHeader("Content-Type", "application/json");
    if (r.method === "GET") return w.end(JSON.stringify({ job_id: r.url, state: "done" }));
    got = `${r.url} ${(await r.toArray()).join("")}`;
    return w.writeHead(202).end(JSON.stringify({ job_id: "j", state: "running" }));
  });
  assert.deepEqual(await client.upload("v1", new Blob(["disk"]).stream(), { create: true }), { job_id: "/v1/jobs/j", state: "done" });
  assert.equal(got, "/v1/volumes/v1/content?create=true disk");
});

test("an upload reports its job while it sends", async (t) => {
  const client = await clientOf(t, async (r, w) => {
    w.setHeader("Content-Type", "application/json");
    if (r.method === "GET") return w.end(JSON.stringify({ items: [{ job_id: r.url, kind: "import", state: "running" }] }));
    await r.toArray();
    return w.end(JSON.stringify({ state: "done" }));
  });
  const image = new TransformStream(); // it ends with the first report
  let reported = "";
  await client.upload("v1", image.readable, {
    onProgress(job) {
      if (!reported) void image.writable.close();
      reported = job.job_id;
    },
  });
  assert.equal(reported, "/v1/jobs?volume=v1&unfinished=true");
});
