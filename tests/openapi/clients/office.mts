// Uses the types from openapi-typescript: `office.mjs URL KEY build|read REALM|ACCOUNT`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import createClient from "openapi-fetch";
import type { components, paths } from "./fipple.js";

type Schemas = components["schemas"];
const ACCOUNT = "/v2/accounts/{account_id}";
const DID = "+13125550101";
const [baseUrl, key, task, subject] = process.argv.slice(2);
const api = createClient<paths>({ baseUrl, headers: { "X-Auth-Token": key } });

function ok<T>({ data, error }: { data?: T; error?: unknown }): T {
  assert(data, JSON.stringify(error));
  return data;
}

function addFlow(account_id: string, numbers: string[], flow: Schemas["Step"], dry_run = false) {
  const params = { path: { account_id }, query: { strict: !dry_run, dry_run } };
  return api.PUT(`${ACCOUNT}/callflows`, { params, body: { data: { numbers, flow } } });
}

async function addPerson(account_id: string, name: string) {
  const params = { path: { account_id } };
  const person = { data: { first_name: "User", last_name: name, email: "user@office.example" } };
  const owner_id = ok(await api.PUT(`${ACCOUNT}/users`, { params, body: person })).data.id;
  const sip = { username: name, password: "a-long-sip-password" };
  ok(await api.PUT(`${ACCOUNT}/devices`, { params, body: { data: { name, owner_id, sip } } }));
  const box = { data: { name, mailbox: name, owner_id } };
  const { id } = ok(await api.PUT(`${ACCOUNT}/vmboxes`, { params, body: box })).data;
  const children: Schemas["Children"] = { _: { module: "voicemail", data: { id } } };
  ok(await addFlow(account_id, [name], { module: "user", data: { id: owner_id }, children }));
  return owner_id;
}

async function build(realm: string) {
  const office = { data: { name: realm, realm } };
  const account_id = ok(await api.PUT("/v2/accounts", { body: office })).data.id;
  const params = { path: { account_id } };
  const at = (id: string) => ({ params: { path: { account_id, id } } });
  await addPerson(account_id, "101");
  const user = await addPerson(account_id, "102");
  ok(await api.PUT(`${ACCOUNT}/phone_numbers/{id}`, { ...at(DID), body: { data: {} } }));

  const named = { data: { name: "Greeting" } };
  const media = ok(await api.PUT(`${ACCOUNT}/media`, { params, body: named })).data.id;
  const audio = { body: "greeting.wav", headers: { "Content-Type": "audio/wav" } };
  const bodySerializer = (file: string) => readFileSync(file);
  ok(await api.POST(`${ACCOUNT}/media/{id}/raw`, { ...at(media), ...audio, bodySerializer }));
  const greet = (id: string): Schemas["Step"] => ({
    module: "play",
    data: { id },
    children: { _: { module: "user", data: { id: user } } },
  });
  ok(await addFlow(account_id, ["100", DID], greet(media)));

  const trial = ok(await addFlow(account_id, ["200"], greet("missing"), true));
  assert.equal(trial.warnings?.[0].path, "flow.data.id");
  assert((await addFlow(account_id, ["200"], greet("missing"))).error?.data["flow.data.id"]);

  const body = { data: { email: null } };
  assert(!ok(await api.PATCH(`${ACCOUNT}/users/{id}`, { ...at(user), body })).data.email);
  const uses = ok(await api.GET(`${ACCOUNT}/users/{id}/used_by`, at(user))).data;
  assert(uses.some((use) => use.path === "flow.children._.data.id"));
  const text = { data: { from: DID, to: "102", body: "Welcome" } };
  ok(await api.PUT(`${ACCOUNT}/sms`, { params, body: text }));
  console.log(account_id);
}

function modules(step: Schemas["StoredStep"]): string[] {
  return [step.module, ...Object.values(step.children ?? {}).flatMap(modules)];
}

async function read(account_id: string) {
  const params = { path: { account_id } };
  const users = ok(await api.GET(`${ACCOUNT}/users`, { params })).data;
  assert.deepEqual(users.map((user) => user.last_name).sort(), ["101", "102"]);
  const phones = ok(await api.GET(`${ACCOUNT}/devices`, { params })).data;
  assert.deepEqual(phones.map((phone) => phone.username).sort(), ["101", "102"]);
  assert.equal(ok(await api.GET(`${ACCOUNT}/sms`, { params })).data[0].body, "Welcome");
  const cdrs = ok(await api.GET(`${ACCOUNT}/cdrs`, { params })).data;
  const call = cdrs.find((cdr) => cdr.direction === "inbound");
  assert(call?.dialed_number === "100" && call.billing_seconds > 0 && call.media?.packets_in);
  const hook = { params: { path: { hook: "channel_destroy" } } };
  const [event] = ok(await api.GET("/v2/webhooks/samples/{hook}", hook)).data;
  assert(event.hook_event === "channel_destroy" && event.billing_seconds === 0);

  const flows = ok(await api.GET(`${ACCOUNT}/callflows`, { params })).data;
  const id = flows.find((flow) => flow.name === "From Kazoo")?.id;
  assert(id && flows.length === 4);
  const one = { params: { path: { account_id, id } } };
  const { flow } = ok(await api.GET(`${ACCOUNT}/callflows/{id}`, one)).data;
  assert.deepEqual(modules(flow), ["sleep", "faxbox", "hangup"]);
}

/** tsc fails if a line has no error. */
export function mistakes(cdr: Schemas["Cdr"], event: Schemas["LiveEvent"]) {
  const params = { path: { account_id: "" } };
  // @ts-expect-error: there is no such module.
  void api.PUT(`${ACCOUNT}/callflows`, { params, body: { data: { flow: { module: "paly" } } } });
  // @ts-expect-error: nor in a child.
  void addFlow("", [], { module: "answer", children: { _: { module: "paly" } } });
  // @ts-expect-error: it is a number.
  void addFlow("", [], { module: "collect_dtmf", data: { max_digits: "four" } });
  // @ts-expect-error: there is no such setting.
  void addFlow("", [], { module: "collect_dtmf", data: { max_digit: 4 } });
  // @ts-expect-error: voice_url is required.
  void addFlow("", [], { module: "pivot", data: {} });
  // @ts-expect-error: it is a number.
  cdr.billing_seconds.toUpperCase();
  if (event.event === "dtmf") return event.digit;
  // @ts-expect-error: not every event has one.
  return event.digit;
}

await (task === "build" ? build : read)(subject);
