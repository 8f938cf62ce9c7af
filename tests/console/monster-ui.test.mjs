// Repeats what Monster UI has sent while all its apps worked. Each request has to succeed, and each
// answer has to have the fields that it had then. tests/monster-ui/ makes the recording.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ADMIN, foundCompany } from "../monster-ui/company.mjs";
import { fieldsOf } from "../monster-ui/recording.mjs";
import { Lab } from "./lab.mjs";

const RECORDING = new URL("../fixtures/monster-ui.jsonl", import.meta.url);

test("Monster UI's requests", async (context) => {
  const lab = new Lab();
  context.after(() => lab.stop(true));
  await lab.start(["alpha"]);
  const { node, id, find, ask } = await foundCompany(lab, "127.0.0.1:9");
  const admin = await find("users", ADMIN.username, "username");
  const ids = { "<account>": id, "<admin>": admin.id };
  const key = await ask("PUT", "api_keys", { name: "Monster UI" });
  const body = JSON.stringify({ data: { api_key: key.api_key } });
  const login = await (await fetch(`${node.url}/v2/api_auth`, { method: "PUT", body })).json();
  const lines = readFileSync(RECORDING, "utf8").trim().split("\n");
  assert.ok(lines.length > 150);
  const wrong = [];
  for (const line of lines) {
    const filled = line.replace(/<\w+>/g, (name) => ids[name] ?? name);
    const { method, path, data, id, fields } = JSON.parse(filled);
    const body = data && JSON.stringify({ data });
    const headers = { "X-Auth-Token": login.auth_token };
    const response = await fetch(node.url + path, { method, body, headers });
    const answer = await response.json();
    if (id) ids[id] = answer.data.id;
    const missing = fields.filter((name) => !fieldsOf(answer.data).includes(name));
    if (!response.ok) wrong.push(`${method} ${path}: ${JSON.stringify(answer.data)}`);
    else if (missing.length > 0) wrong.push(`${method} ${path} lacks ${missing}`);
  }
  assert.deepEqual(wrong, []);
});
