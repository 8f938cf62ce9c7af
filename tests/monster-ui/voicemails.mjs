// The app Voicemails.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../console/lab.mjs";

async function openMailbox(ui) {
  await ui.open("voicemails");
  await ui.choose("#select_vmbox_empty", "Lab");
}

export const voicemails = {
  async "lists a message"({ ui, peers, ask }) {
    const caller = await peers("call", "101", "*99300");
    await peers("hears", caller, "beep", 0.2);
    await sleep(4_000);
    await peers("forget");
    const count = async () => (await ask("GET", "vmboxes?filter_name=Lab"))[0].messages === 1;
    await eventually("the mailbox has it", count);
    await openMailbox(ui);
    await ui.sees(".voicemail-row", "101");
  },

  async "plays and downloads it"({ ui }) {
    await eventually("it plays", async () => {
      await openMailbox(ui);
      await ui.click(".play-vm");
      return ui.page.evaluate(() => document.querySelector("audio").duration > 2);
    });
    await openMailbox(ui);
    const download = ui.page.waitForEvent("download");
    await ui.click(".voicemail-row a.action-item");
    assert.match((await download).suggestedFilename(), /^message-.*\.wav$/);
  },

  async "marks and deletes it"({ ui, ask }) {
    for (const action of [".mark-as-link[data-type=saved]", ".delete-voicemails"]) {
      await openMailbox(ui);
      await ui.tick(".select-message");
      await ui.page.locator(action).dispatchEvent("click");
      await ui.settle();
      const [{ folders }] = await ask("GET", "vmboxes?filter_name=Lab");
      assert.deepEqual(folders, { new: 0, saved: action.includes("saved") ? 1 : 0 });
    }
  },
};
