// The app Numbers.
import assert from "node:assert/strict";

export const NUMBERS = {
  main: "+13125550100",
  bob: "+13125550101",
  pbx: "+13125550102",
  customer: "+13125550103",
  conference: "+13125550104",
  unwanted: "+18005550105",
};

export const numbers = {
  async "adds numbers"({ ui, ask }) {
    await ui.open("numbers");
    await ui.click("#add_external_number");
    await ui.fill({ numbers: Object.values(NUMBERS).join("\n") });
    await ui.click("#add_numbers");
    assert.deepEqual(
      Object.keys((await ask("GET", "phone_numbers")).numbers),
      Object.values(NUMBERS),
    );
  },

  async "synchronises them"({ ui }) {
    await ui.open("numbers");
    await ui.click(".action-number.sync");
  },

  async "SmartPBX tells their classes apart"({ ui }) {
    await ui.open("voip");
    await ui.sees("#myoffice_container", /National\s*5[^]*Toll-free\s*1/);
  },

  async "each pattern fits the numbers of its class"({ ask }) {
    const classes = Object.entries(await ask("GET", "phone_numbers/classifiers"));
    const all = ["101", "911", "+13125550100", "+19005550100", "+18885550100", "+18765550100"];
    for (const number of [
      ...all,
      "+4930123456",
      "+499001234567",
      "+881612345678",
      "+80012345678",
    ]) {
      const { name } = await ask("GET", `phone_numbers/classifiers/${encodeURIComponent(number)}`);
      const fitting = classes.filter(([, { regex }]) => new RegExp(regex).test(number));
      assert.deepEqual(
        fitting.map(([name]) => name),
        [name],
        number,
      );
    }
  },

  async "deletes one"({ ui, ask }) {
    await ui.open("numbers");
    await ui.tick(`.number-box[data-phonenumber="${NUMBERS.unwanted}"] input`);
    await ui.click("#delete_numbers");
    await ui.click("#delete_action");
    assert.ok(!(NUMBERS.unwanted in (await ask("GET", "phone_numbers")).numbers));
  },
};
