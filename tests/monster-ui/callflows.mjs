// The app Callflows.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { SPEECH } from "./main-number.mjs";

/** Creates a document in a form, opens it again, and renames it. */
async function saveTwice(ui, kind, name, fill = async () => {}) {
  const save = "#monster_content :is(button, a)[class*='-save']";
  await ui.open("callflows");
  await ui.click(`.entity-element[data-type=${kind}]`);
  await ui.click(".list-add");
  await fill();
  await ui.fill({ name: `${name} draft` });
  await ui.click(save);
  await ui.click(".list-element", name);
  await ui.fill({ name });
  await ui.click(save);
  assert.equal(await ui.find("label.monster-invalid").count(), 0);
}

/** Draws a callflow with the mouse. Each step is below the last, and `fill` sets it up. */
async function draw(ui, number, steps) {
  await ui.open("callflows");
  await ui.click(".callflow-element");
  await ui.click(".list-add");
  await ui.click(".number_column.empty");
  await ui.tick(".ui-dialog [name=number_type][value=extension]");
  await ui.fill({ add_number_text: number });
  await ui.click(".ui-dialog .add_number");
  for (const [action, fill] of Object.entries(steps)) {
    await ui.find("#ws_cf_tools .search-query").fill("");
    await ui.page.evaluate(() =>
      window.jQuery("#ws_cf_tools .category").addClass("active").removeClass("inactive"),
    );
    const tool = ui.find(`#ws_cf_tools .action[name^="${action}"]`).first();
    await ui.drag(tool, ui.find("#ws_cf_flow .node").last());
    await fill();
    await ui.click(".ui-dialog #add");
  }
  await ui.click(".buttons .save");
}

export const callflows = {
  async "saves a person"({ ui, find }) {
    await ui.open("callflows");
    await ui.click(".entity-element[data-type=user]");
    await ui.click(".list-element", "Bob");
    await ui.fill({ "caller_id.internal.name": "Bob M" });
    await ui.click(".user-save");
    assert.equal((await find("users", "Bob", "first_name")).caller_id.internal.name, "Bob M");
  },

  "saves a device": ({ ui }) => saveTwice(ui, "device", "Door"),

  "saves a group": ({ ui }) =>
    saveTwice(ui, "groups", "Yard", async () => {
      await ui.choose('[name="extra.select_user_id"]', "Dan");
    }),

  "saves a media": ({ ui }) =>
    saveTwice(ui, "play", "Hello", async () => {
      await ui.upload("[name=upload_media]", 1900);
    }),

  "saves a text as a media": ({ ui }) =>
    saveTwice(ui, "play", "Closed", async () => {
      await ui.choose("[name=media_source]", "T");
      await ui.fill({ "tts.text": "We are closed." });
    }),

  "saves a blacklist": ({ ui }) =>
    saveTwice(ui, "blacklist", "Spam", async () => {
      await ui.click(".add-number");
      await ui.fill({ "extra.numberValue": "+12125550199" });
      await ui.click("#add_number");
    }),

  "saves a conference": ({ ui }) => saveTwice(ui, "conference", "Board"),

  async "saves a directory with its people"({ ui }) {
    await saveTwice(ui, "directory", "Staff", async () => {
      await ui.choose("[name=select_user_id]", "Cleo");
      await ui.choose("[name=callflow_id]", "Cleo");
      await ui.click(".add_user_div");
    });
    await ui.sees("#monster_content .rows .row", "Cleo Miller");
  },

  "saves a menu with a PIN": ({ ui }) =>
    saveTwice(ui, "menu", "Night", () => ui.fill({ record_pin: "9753" })),

  "saves a mailbox with a PIN": ({ ui }) =>
    saveTwice(ui, "voicemail", "Lab", () => ui.fill({ mailbox: "300", pin: "8642" })),

  async "saves hours on Wednesdays"({ ui, find }) {
    await saveTwice(ui, "temporal_route", "Midweek", async () => {
      await ui.choose("#cycle", "Weekly");
      await ui.tick('[name="extra.allDay"]');
      await ui.click(".fake_checkbox", /^\s*W/);
    });
    assert.match((await find("temporal_rules", "Midweek")).wdays.join(), /^we\w+day$/);
  },

  "saves a set of hours": ({ ui }) =>
    saveTwice(ui, "temporal_set", "Week", async () => {
      await ui.find(".item-selector", "Midweek").dblclick();
    }),

  async "saves the account's settings"({ ui }) {
    await ui.open("callflows");
    await ui.click(".account-element");
    await ui.click(".account-settings-update");
  },

  async "draws a callflow, and opens it again"({ ui, peers }) {
    await draw(ui, "400", {
      play: () => ui.choose("#media_selector", "Hello"),
      user: () => ui.choose("#user_selector", "Dan"),
    });
    await ui.open("callflows");
    await ui.click(".callflow-element");
    await ui.click(".list-element", "400");
    await ui.sees("#ws_cf_flow", /Hello[^]*Dan Miller/);
    const bob = await peers("call", "101", "400");
    await peers("hears", bob, "announcement");
    await peers("talk", bob, await peers("gets_call", "103"));
  },

  async "a server decides a call, with speech and digits"({ ui, peers, web, find, id }) {
    const voice_url = `http://${web.address}/digits`;
    const step = (module, data, next) => ({ module, data, children: next && { _: next } });
    const cleo = await find("users", "Cleo", "first_name");
    web.answers["/start"] = async () => {
      // Longer than the owner of a call waits before it decides again.
      await sleep(4_000);
      const collect = step(
        "collect_dtmf",
        { collection_name: "order", max_digits: 3 },
        step("pivot", { voice_url, method: "post" }),
      );
      return step(
        "tts",
        { text: "Please enter the number of your order, and wait a moment." },
        collect,
      );
    };
    web.answers["/digits"] = () => step("user", { id: cleo.id });
    await draw(ui, "401", {
      tts: () => ui.fill({ tts_text_input: "One moment." }),
      async pivot() {
        await ui.fill({ pivot_voiceurl_input: `http://${web.address}/start` });
        await ui.choose("#pivot_format_input", "Kazoo");
      },
    });
    const bob = await peers("call", "101", "401");
    await peers("hears", bob, SPEECH, 1.5);
    await peers("press", bob, "742");
    await peers("talk", bob, await peers("gets_call", "102"));
    const [start, digits, ...more] = web.requests.splice(0).map(({ fields }) => fields);
    assert.deepEqual(
      [start["Account-ID"], start.Request, digits["Digits[order]"], more],
      [id, "401", "742", []],
    );
  },

  async "the callflow goes on if the server fails"({ ask, find, peers, web }) {
    const dan = { module: "user", data: { id: (await find("users", "Dan", "first_name")).id } };
    const data = { voice_url: `http://${web.address}/down` };
    await ask("PUT", "callflows", {
      numbers: ["402"],
      flow: { module: "pivot", data, children: { _: dan } },
    });
    await peers("talk", await peers("call", "101", "402"), await peers("gets_call", "103"));
  },
};
