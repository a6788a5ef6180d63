// Drives a server with TLS. The Go test TestTypeScriptClientWithToken starts one, and sets the variables.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Client, ProblemError } from "../dist/index.js";

const { GRAVEN_API: servers = "", GRAVEN_TOKEN: token } = process.env;

test("a token authenticates over TLS", async () => {
  const client = new Client({ servers, token: async () => token ?? assert.fail("GRAVEN_TOKEN is not set") });
  const since = (await client.call("get", "/v1/status")).view.revision;
  const log = await client.call("post", "/v1/logs", { body: { name: "l1", capacity_bytes: 2 ** 20 } });
  assert.equal(log.owner, "alice");
  for await (const event of client.events({ since })) {
    if (event.log?.name === "l1") break;
  }
  /** @param {string} type */
  const refused = (type) => (/** @type {unknown} */ e) => e instanceof ProblemError && e.problem.type === `urn:graven:problem:${type}`;
  await assert.rejects(client.call("post", "/v1/operators/pause"), refused("forbidden"));
  await assert.rejects(new Client({ servers }).call("get", "/v1/status"), refused("unauthenticated"));
  await assert.rejects(new Client({ servers, token: "x" }).call("get", "/v1/status"), refused("token-invalid"));
});
