// The Go test TestScripts runs this file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { api } from "../static/stream.js";

const date = "Sun, 06 Nov 1994 08:49:00 GMT"; // the server's clock is wrong

for (const [value, seconds] of [["7", 7], ["Sun, 06 Nov 1994 08:49:09 GMT", 9], ["86400", 60], ["-1", 0]]) {
  test(`after Retry-After: ${value}, the same request waits ${seconds} s`, async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
    const asked = [];
    t.mock.method(globalThis, "fetch", async () => asked.push(Date.now() / 1000) > 1
      ? new Response("{}") : new Response("{}", { status: 503, headers: { "Retry-After": value, Date: date } }));
    await assert.rejects(api(`v1/${seconds}`, ""), { status: 503 });
    const answers = Promise.all([api("v1/other", ""), api(`v1/${seconds}`, "")]);
    for (let i = 0; i <= 60; i++) t.mock.timers.tick(await setImmediate(1000));
    await answers;
    assert.deepEqual(asked, [0, 0, seconds]);
  });
}
