// SmartPBX: the company's number, the call log and star codes.
import assert from "node:assert/strict";
import { eventually } from "../console/lab.mjs";
import { NUMBERS } from "./numbers.mjs";
import { setFeature, takeSpare, visit } from "./people.mjs";

export const SPEECH = "speech or music";

async function unfold(ui, part) {
  await visit(ui, "strategy");
  await ui.click(`.element-container[data-template=${part}] .element-header-inner`);
}

async function openReceptionist(ui, way) {
  await unfold(ui, "calls");
  await ui.find(".menu-div a").first().click();
  await ui.settle();
  await ui.click(`.ui-dialog [data-target="#strategy_menu_popup_${way}"]`);
}

export const mainNumber = {
  async "takes a main number"({ ui, find }) {
    await unfold(ui, "numbers");
    await takeSpare(ui, NUMBERS.main);
    assert.ok((await find("callflows", "MainCallflow")).numbers.includes(NUMBERS.main));
  },

  async "adds no star code that the account has"({ ui, ask, node, id }) {
    const codes = await ask("GET", "callflows?has_key=featurecode");
    const numbers = codes.map(({ featurecode }) => featurecode.number);
    assert.equal(new Set(numbers).size, numbers.length, `${numbers}`);
    await visit(ui, "featureCodes");
    for (const { code, state } of node.run("account", "features", id)) {
      assert.equal(state, "existed", code);
    }
    await ui.sees("#monster_content", "*75");
  },

  async "uploads a greeting, and chooses what a key does"({ ui, peers }) {
    await openReceptionist(ui, "upload_greeting");
    await ui.upload(".ui-dialog .upload-input", 1900);
    await ui.click("#strategy_menu_popup_upload_greeting .update-greeting");
    await ui.click(".ui-dialog .add-menu-line a");
    await ui.choose(".ui-dialog .number-input", "1");
    await ui.choose(".ui-dialog .target-select", "Cleo Miller");
    await ui.click(".ui-dialog .save-button");
    await ui.click(".strategy-calls .save-button");
    const customer = await peers("call", "carrier", NUMBERS.main);
    await peers("hears", customer, "announcement");
    await peers("press", customer, "1");
    await peers("talk", customer, await peers("gets_call", "102"));
  },

  async "lets the switch speak the greeting"({ ui, peers }) {
    await openReceptionist(ui, "tts_greeting");
    await ui.find(".ui-dialog textarea").fill("Welcome to Harbour! For Cleo's desk, press one.");
    await ui.click("#strategy_menu_popup_tts_greeting .update-greeting");
    const customer = await peers("call", "carrier", NUMBERS.main);
    await peers("hears", customer, SPEECH, 1.5);
    await peers("press", customer, "1");
    await peers("talk", customer, await peers("gets_call", "102"));
  },

  async "records the greeting over the phone"({ ui, peers, find }) {
    await openReceptionist(ui, "record_greeting");
    const pin = await ui.find(".record-pin").innerText();
    const before = (await find("menus", "MainOpenHoursMenu")).media.greeting;
    const dan = await peers("call", "103", NUMBERS.main);
    await peers("hears", dan, SPEECH, 0.5);
    await peers("press", dan, pin);
    await peers("hears", dan, "beep", 0.2);
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    await peers("press", dan, "#");
    await eventually("the menu has the recording", async () => {
      await peers("press", dan, "1").catch(() => {});
      return (await find("menus", "MainOpenHoursMenu")).media.greeting !== before;
    });
    await peers("hears", await peers("call", "carrier", NUMBERS.main), "103", 2);
  },

  async "sets hours and holidays"({ ui, ask }) {
    await unfold(ui, "hours");
    await ui.tick(".strategy-hours [name=enabled][value=true]");
    const isAfter43 = (await ui.find(".add-hours").count()) > 0;
    if (isAfter43) await ui.choose(".strategy-hours [name=template]", "Open weekdays");
    await ui.click(".strategy-hours .monster-button-success");
    await unfold(ui, "holidays");
    await ui.tick('[name="holidays.enabled"]');
    if (isAfter43) {
      await ui.click(".add-holiday");
      await ui.fill({ name: "New Year" });
      await ui.click(".ui-dialog [type=submit]");
    } else {
      await ui.click(".holidays-add .dropdown-toggle");
      await ui.click(".add-holidays-link[data-type=single]");
      await ui.find(".holidays-element .name").fill("New Year");
    }
    await ui.click(".strategy-holidays .save-button");
    const rules = await ask("GET", "temporal_rules?full_docs=true");
    assert.ok(rules.some(({ name }) => name === "New Year"));
    assert.ok(rules.some(({ wdays }) => wdays?.includes("wednesday")));
  },

  async "sets the company's caller ID and music"({ ui, ask }) {
    await ui.open("voip");
    await ui.click(".header-link.caller-id");
    await ui.choose(".ui-dialog .caller-id-select", "+1 312 555 0100");
    await ui.click(".ui-dialog .save");
    await ui.click(".header-link.music-on-hold");
    await ui.choose(".ui-dialog .media-dropdown", "2950");
    await ui.click(".ui-dialog .save");
    const { caller_id, music_on_hold } = await ask("GET", "");
    assert.ok(caller_id.external.number === NUMBERS.main && music_on_hold.media_id);
  },

  async "takes a conference number"(company) {
    const { ui, peers } = company;
    await unfold(ui, "confnum");
    await takeSpare(ui, NUMBERS.conference);
    await setFeature(company, "conferencing", () => ui.fill({ "conference_numbers[]": "4711" }));
    const [customer, cleo] = [
      await peers("call", "carrier", NUMBERS.conference),
      await peers("call", "102", NUMBERS.conference),
    ];
    for (const call of [customer, cleo]) await peers("press", call, "4711#");
    await peers("talk", customer, cleo);
  },

  async "*67 withholds the number, but not from the carrier"({ peers }) {
    const [cleo, outside] = [
      await peers("call", "102", "*6713125550177"),
      await peers("gets_call", "carrier"),
    ];
    await peers("talk", cleo, outside);
    assert.doesNotMatch(await peers("caller_of", outside), /Cleo|5550100/);
    assert.equal(await peers("header", outside, "Privacy"), "id");
    assert.match(await peers("header", outside, "P-Asserted-Identity"), /3125550100/);
    await peers("forget");
    await peers("call", "102", "*67103");
    assert.match(
      await peers("caller_of", await peers("gets_call", "103")),
      /^"Anonymous" <sip:anonymous@/,
    );
  },

  async "lists calls, with their details"({ ui }) {
    await visit(ui, "callLogs");
    // "Today" lacks the calls before midnight.
    await ui.click(".btn-group button[data-type=thisMonth]");
    assert.doesNotMatch(await ui.find("#monster_content").innerText(), /gw\+/);
    await ui.click(".grid-row.main-leg", "555 0101");
    await ui.sees(".extra-legs .grid-row", "101");
    await ui.click(".details-cdr");
    await ui.sees(".ui-dialog", "hangup_cause");
  },
};
