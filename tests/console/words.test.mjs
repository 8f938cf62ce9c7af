// Every text has a translation in every language.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { Lab } from "./lab.mjs";
import { ofNode, ofPages, ofSchemas } from "./texts.mjs";

const FOLDER = new URL("../../node/console/words/", import.meta.url);
const read = (file) => JSON.parse(readFileSync(new URL(file, FOLDER), "utf8"));
const holes = (text) => [...new Set(text.match(/\{\d+\}/g))].sort();

const CODES = read("../../layers/base/src/messages.json");
const TEMPLATES = new Set(Object.values(CODES));
const SOURCES = ofNode();

/** The codes of fixed sentences that are put together from pieces. */
const FROM_PIECES = `
  a_parent_account must_be_email_address_mailbox must_be_mac_address_such must_be_time_zone_such
  the_account the_device the_user`;

/** The codes that this release never sends, and keeps for older nodes. */
const OF_OLDER_NODES = `
  an_email_address by_the_document carrier_does_not_know_username carrier_refuses_registration
  carrier_refuses_username_or_password check_machines_network_or_run columns_all_mean_remove_or
  does_not_answer earlier_prefixes_begin_with_country is_workbook_save_it_as
  no_row_has_headings_such_as_prefix no_switch_has_gateway_or proxy_needs_operator
  rows_with_only_remark server_does_not_answer_check server_needs_operator url_is_not_that_of
  write_first_and_last_name check_power_and_network_if emergency_calls_may_fail_on
  gateway_for_emergency_calls_on machine_does_not_answer open_sip_and_rtp_ports
  see_freeswitchs_log_unless_disk server_answers_no_options_requests_emergency
  server_does_not_answer_if switch_does_not_answer_other last_five_calls_have_failed
  agent_has_no_phone_or list_is_too_long pivot_answer_is_markup`;

const isXml = (text) => /^<\S+ name="/.test(text);
const isSentence = (text) => /[a-z]{2}/.test(text) && /\S \S/.test(text) && !isXml(text);
const uncoded = (texts) => texts.filter((text) => !TEMPLATES.has(text));

test("every message of the node has one code", () => {
  const used = SOURCES.flatMap(({ templates }) => templates);
  assert.ok(used.includes("Node {0} does not answer"));
  assert.deepEqual(uncoded(used), []);
  assert.equal(TEMPLATES.size, Object.keys(CODES).length);
});

test("a file with notices, or with codes for most sentences, has codes for all", () => {
  for (const { file, hasNotices, texts } of SOURCES) {
    const sentences = texts.filter(isSentence);
    const missing = uncoded(sentences);
    if (hasNotices || missing.length < sentences.length / 3) assert.deepEqual(missing, [], file);
  }
});

// These files also have sentences outside of `message!` and notices.
test("the files in translated-files.txt have codes for all sentences", () => {
  const files = readFileSync(new URL("translated-files.txt", import.meta.url), "utf8");
  for (const file of files.trim().split("\n")) {
    const { texts } = SOURCES.find((source) => source.file === file) ?? assert.fail(file);
    assert.deepEqual(uncoded(texts.filter(isSentence)), [], file);
  }
});

test("the node builds every template, and those with holes only count in message!", () => {
  const built = new Set(
    SOURCES.flatMap(({ texts, templates }) => [
      ...templates,
      ...texts.filter((text) => holes(text).length === 0),
    ]),
  );
  const unused = Object.keys(CODES).filter((code) => !built.has(CODES[code]));
  assert.deepEqual(unused, `${FROM_PIECES}${OF_OLDER_NODES}`.trim().split(/\s+/).sort());
});

/** The string literals in a part of a Rust file. */
function literals(file, part, least = 11) {
  const [code] = part.exec(readFileSync(new URL(`../../${file}`, FOLDER), "utf8"));
  const found = [...code.matchAll(/"(.*?)"/g)].map(([, text]) => text);
  assert.ok(found.length >= least, file);
  return found;
}

test("every meaning of an imported column has a code", () => {
  const people = literals("layers/pbx/src/accounts/people/systems.rs", /const MEANINGS[^]*?\n\];/);
  const prices = literals("rates/src/import/columns.rs", /const NAMES[^]*?\n\];/);
  const contacts = literals(
    "layers/pbx/src/accounts/contacts/headings.rs",
    /const UNUSED[^]*?\n\];/,
    10,
  );
  assert.deepEqual(uncoded([...people, ...prices, ...contacts]), []);
});

test("every form that a field must have has a code", () => {
  const rules = literals("callflow/src/schema/form.rs", /fn rule\([^]*?\}/);
  assert.deepEqual(uncoded(rules), []);
});

test("German has its own quotation marks", () => {
  const { words, messages } = read("de.json");
  for (const own of [words, messages].flatMap(Object.values))
    assert.doesNotMatch(own.other ?? own, /”/);
});

const servers = readFileSync(new URL("../forms/servers.js", FOLDER), "base64");
const { isServer, isSource } = await import(`data:text/javascript;base64,${servers}`);

test("the trunk form takes only servers that a switch can use", () => {
  const good = ["sip.example.com", "a_b:5061", "192.0.2.1", "2001:db8::1", "[::1]:5060"];
  const bad = ["http://127.0.0.1/x", "my server", "a..b", "a:0", "a:70000", "a:b", "me@a"];
  assert.deepEqual([...good, ...bad].filter(isServer), good);
});

test("the trunk form takes only sources that a switch can trust", () => {
  const good = ["sip.example.com", "192.0.2.1", "192.0.2.0/24", "2001:db8::1", "2001:db8::/48"];
  const bad = ["not known", "192.0.2", "192.0.2.256", "192.0.2.0/33", "a.b/24", "192.0.2.1:5060"];
  assert.deepEqual([...good, ...bad, "192.0.2.1-192.0.2.9", "::1/"].filter(isSource), good);
});

test("the holes that can hold sentences exist, and so do their codes", () => {
  const nested = read("../../layers/services/src/runtime/http/nested_messages.json");
  for (const [hole, allowed] of Object.entries(nested)) {
    const [code, place] = hole.split(".");
    assert.ok(CODES[code]?.includes(`{${place}}`), hole);
    assert.ok(allowed === "*" || allowed.split(" ").every((inner) => inner in CODES), hole);
  }
});

for (const file of readdirSync(FOLDER).filter((name) => name !== "en.json")) {
  const { words, messages } = read(file);

  test(`${file} translates every text of the pages`, () => {
    assert.ok(ofPages().has("Call {0} from it"));
    assert.deepEqual(
      [...ofPages()].filter((text) => !(text in words)),
      [],
    );
  });

  test(`${file} translates every label of the schema, and no other text`, async (context) => {
    if (!process.env.CONSOLE_FIPPLE) return context.skip("needs a node: use tests/console/run");
    const lab = new Lab();
    context.after(() => lab.stop(true));
    await lab.start(["alpha"]);
    const [node] = lab.nodes;
    const labels = ofSchemas(await node.ask("GET", "/v2/schemas/all"));
    assert.ok(labels.has("Dial by name"));
    const all = new Set([...ofPages(), ...labels]);
    assert.deepEqual(
      [...all].filter((text) => !(text in words)),
      [],
    );
    // If two keys had the same hash, one entry would be lost.
    const served = await (await fetch(`${node.url}/console/words/${file}`)).json();
    for (const [part, own] of Object.entries({ words, messages }))
      assert.equal(Object.keys(served[part]).length, Object.keys(own).length);
    assert.deepEqual(
      Object.keys(words).filter((text) => !all.has(text)),
      [],
    );
  });

  test(`${file} translates every code of the node, and no other`, () => {
    assert.deepEqual(Object.keys(messages).sort(), Object.keys(CODES).sort());
  });

  test(`the translations in ${file} keep all values`, () => {
    const sentences = Object.entries(messages).map(([code, own]) => [CODES[code], own]);
    for (const [english, own] of [...Object.entries(words), ...sentences]) {
      assert.deepEqual(holes(own.other ?? own), holes(english), english);
    }
  });
}

test("English has plural forms only for texts that exist", () => {
  assert.deepEqual(
    Object.keys(read("en.json").words).filter((text) => !ofPages().has(text)),
    [],
  );
});
