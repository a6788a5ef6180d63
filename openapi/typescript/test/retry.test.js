// Plays a server that sends Retry-After, with a mocked clock. The Go test TestTypeScriptRetryAfter runs this file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Client } from "../dist/index.js";

const date = "Sun, 06 Nov 1994 08:49:00 GMT"; // the server's clock is wrong

/** @typedef {(client: Client) => Promise<unknown>} Call */
/** @type {Call} */ const get = (c) => c.call("get", "/v1/status");
/** @type {Call} */ const post = (c) => c.call("post", "/v1/logs", { body: { name: "l1", capacity_bytes: 1 } });
/** @type {Call} */ const follow = (c) => c.jobs.wait("j1");
/** @type {Call} */ const blob = (c) => c.upload("v1", new Blob(["x"]));
/** @type {Call} */ const stream = (c) => c.upload("v1", new Blob(["x"]).stream());

/** @type {[name: string, status: number, refusals: number, retryAfter: string, call: Call, asked: number[]][]} */
const cases = [
  ["seconds", 429, 2, "7", get, [0, 7, 14]],
  ["a date", 503, 1, "Sun, 06 Nov 1994 08:49:09 GMT", get, [0, 9]],
  ["nonsense", 503, 1, "-1", get, [0]],
  ["always", 503, 9, "1", get, [0, 1, 2, 3]],
  ["too long in all", 429, 9, "40", get, [0, 40]],
  ["a refused POST", 429, 1, "2", post, [0, 2]],
  ["a doubtful POST", 503, 1, "2", post, [0]],
  ["an upload", 429, 1, "2", blob, [0, 2]],
  ["a stream can be sent only once", 429, 1, "2", stream, [0]],
  ["a loop", 503, 5, "2", follow, [0, 2, 4, 6, 8, 10]],
  ["a loop, for years", 429, 1, "99999999999", follow, [0, 60]],
];

for (const [name, status, refusals, retryAfter, call, want] of cases) {
  test(`Retry-After: ${name}`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
    /** @type {number[]} */ const asked = [];
    const headers = { "Content-Type": "application/problem+json", "Retry-After": retryAfter, Date: date };
    t.mock.method(globalThis, "fetch", async () => asked.push(Date.now() / 1000) > refusals
      ? Response.json({ state: "done" }) : Response.json({ type: "about:blank", title: "busy", status }, { status, headers }));
    const succeeded = call(new Client({ servers: "http://127.0.0.1:1" })).then(() => true, () => false);
    for (let i = 0; i < 400; i++) t.mock.timers.tick(await setImmediate(250));
    assert.equal(await succeeded, want.length > refusals);
    assert.deepEqual(asked, want);
  });
}
