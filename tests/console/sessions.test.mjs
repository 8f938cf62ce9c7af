// Where the login of an operator is valid, and what ends it. This needs no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Lab, eventually } from "./lab.mjs";

/** Sends a request as the console of this node does. */
async function send(node, method, path, { cookie = "", data } = {}) {
  const headers = { cookie, "Sec-Fetch-Site": "same-origin", Origin: node.url };
  const response = await fetch(node.url + path, {
    method,
    headers,
    body: data && JSON.stringify({ data }),
  });
  const given = response.headers.get("set-cookie");
  return {
    status: response.status,
    data: (await response.json()).data,
    given,
    cookie: given?.split(";")[0],
  };
}

test("the sessions of operators", async (context) => {
  const lab = new Lab();
  context.after(() => lab.stop(context.passed !== false));
  const settings = (place) => [[], ["--keep", "zone"], ["--role", "edge", "--zone", "shop"]][place];
  await lab.start(["alpha", "beta", "shop"], { settings });
  const [alpha, beta, edge] = lab.nodes;
  const logIn = (node, data) =>
    send(node, "PUT", "/v2/session", { data: { name: "Ada", ...data } });
  const opens = async (node, { cookie }) =>
    (await send(node, "GET", "/v2/operators", { cookie })).status === 200;
  const first = await logIn(alpha, { password: "first password", code: alpha.run("console").code });
  assert.match(first.given, /; HttpOnly; SameSite=Strict$/);

  await context.test("every full member knows them, whatever it keeps", async () => {
    await eventually("beta accepts the session", () => opens(beta, first));
    assert.equal((await logIn(beta, { password: "first password" })).status, 201);
  });

  await context.test("an edge never does, even if it is told to keep them", async () => {
    alpha.run("docs", "put", "cluster", "database.cluster.operators", '{"zones":["shop"]}');
    await eventually("the edge hears that", () =>
      edge.run("docs", "get", "cluster", "database.cluster.operators"),
    );
    assert.equal((await logIn(edge, { password: "first password" })).status, 401);
    assert.equal(await opens(edge, first), false);
    assert.throws(() => edge.run("docs", "pull", "cluster.operators"));
    assert.deepEqual(await edge.ask("GET", "/v2/databases"), ["cluster"]);
    assert.deepEqual((await send(edge, "GET", "/v2/session")).data.full_members.sort(), [
      "alpha",
      "beta",
    ]);
  });

  await context.test("a logout, a new password, a revoked node and removal end them", async () => {
    let count = 0;
    const invited = () =>
      logIn(alpha, { password: `password ${++count} of ada`, code: alpha.run("console").code });
    for (const end of [
      ({ cookie }) => send(alpha, "DELETE", "/v2/session", { cookie }),
      invited,
      () => alpha.run("revoke", "shop"),
      () => alpha.run("operators", "remove", "ada"),
    ]) {
      const session = await invited();
      await eventually("beta accepts the session", () => opens(beta, session));
      await end(session);
      await eventually(`it ends after ${end}`, async () => !(await opens(beta, session)));
    }
  });

  await context.test("guessing is stopped", async () => {
    const statuses = [];
    for (let guess = 0; guess < 12; guess++)
      statuses.push((await logIn(beta, { password: `${guess}` })).status);
    assert.deepEqual([statuses[0], statuses.at(-1)], [401, 429]);
  });
});
