// Monster UI in a browser, and what counts as a fault there.
import { setTimeout as sleep } from "node:timers/promises";

/** Monster UI names other hosts, such as one for fonts. */
export const OFFLINE = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1";

/** What Monster UI asks for in case it is there. It shows no error without it. */
const OPTIONAL =
  /^404 GET .*\/(braintree|service_plans|whitelabel|storage|port_requests|icon|logo|welcome|photo)\b/;

export class Ui {
  /** Errors of scripts and refused requests, since the last step. */
  faults = [];
  #open = new Set();

  constructor(page, site) {
    Object.assign(this, { page, site });
    page.setDefaultTimeout(5_000);
    page.on("pageerror", (error) => this.faults.push(error.stack.split("\n", 2).join()));
    page.on("request", (request) => this.#open.add(request));
    page.on("requestfinished", (request) => this.#open.delete(request));
    page.on("requestfailed", (request) => this.#open.delete(request));
    page.on("response", async (response) => {
      const request = `${response.status()} ${response.request().method()} ${response.url()}`;
      if (response.status() < 400 || !request.includes("/v2/") || OPTIONAL.test(request)) return;
      this.faults.push(`${request} ${await response.text().catch(() => "")}`.slice(0, 500));
    });
  }

  /** Waits until no request has been under way for a moment. */
  async settle() {
    for (let [quiet, turn] = [0, 0]; quiet < 6 && turn < 300; turn++) {
      await sleep(50);
      quiet = this.#open.size > 0 ? 0 : quiet + 1;
    }
    this.faults.push(...(await this.find(".toast-error, .api-error-dialog").allInnerTexts()));
    await this.page.evaluate(() => document.querySelector("#toast-container")?.replaceChildren());
  }

  /** What is visible of a selector, perhaps only with this text. */
  find(selector, hasText) {
    return this.page.locator(selector, { hasText }).filter({ visible: true });
  }

  async click(selector, hasText) {
    await this.find(selector, hasText).last().click();
    await this.settle();
  }

  async sees(selector, hasText) {
    await this.find(selector, hasText).first().waitFor();
  }

  /** Types into fields, by their names. */
  async fill(values) {
    for (const [name, value] of Object.entries(values)) {
      const field = this.find(`:is(input, textarea):is([name="${name}"], [id="${name}"])`).last();
      await field.fill(value);
      // Some forms only notice keys.
      await field.press("End");
    }
  }

  /** Chooses in a list by the start of a label, or any part. Most lists hide behind a widget. */
  async choose(selector, label) {
    await this.page
      .locator(selector)
      .last()
      .evaluate((list, label) => {
        const option =
          [...list.options].find((one) => one.text.trim().startsWith(label)) ??
          [...list.options].find((one) => one.text.includes(label));
        if (!option) throw new Error(`the list lacks ${label}`);
        option.selected = true;
        window.jQuery(list).trigger("change").trigger("chosen:updated");
      }, label);
    await this.settle();
  }

  /** Ticks a box. Most are hidden behind a picture of one. */
  async tick(selector) {
    await this.page
      .locator(selector)
      .last()
      .evaluate((box) => box.checked || box.click());
    await this.settle();
  }

  async drag(what, target) {
    await what.hover();
    await this.page.mouse.down();
    const { x, y, width, height } = await target.boundingBox();
    await this.page.mouse.move(x + width / 2, y + height / 2, { steps: 8 });
    await this.page.mouse.up();
    await this.settle();
  }

  /** Uploads a WAV file with a tone that the phones know. */
  async upload(selector, hertz) {
    const file = { name: `${hertz}.wav`, mimeType: "audio/wav", buffer: tone(hertz) };
    await this.page.locator(selector).last().setInputFiles(file);
    await this.settle();
  }

  async logIn({ username, password, account }) {
    await this.page.goto(this.site.url);
    await this.fill({ login: username, password, account_name: account });
    await this.click("button.login");
    await this.sees("#main_topbar_myaccount, #main_topbar_account_toggle");
    await this.settle();
  }

  async reload() {
    await this.page.goto(this.site.url);
    await this.sees("#main_topbar_myaccount");
    await this.settle();
  }

  /** Opens an app afresh. */
  async open(app) {
    // Some dialogs leave handlers behind that fail later.
    if (await this.find(".ui-dialog").count()) await this.reload();
    await this.page.evaluate((app) => {
      window.monster.pub("myaccount.hide");
      window.monster.routing.goTo(`apps/${app}`);
    }, app);
    await this.settle();
  }
}

/** Four seconds at 8 kHz. */
function tone(hertz) {
  const wave = (_, place) => 6_000 * Math.sin((2 * Math.PI * hertz * place) / 8_000);
  const samples = Buffer.from(Int16Array.from({ length: 32_000 }, wave).buffer);
  const numbers = (...all) => Buffer.from(Uint32Array.from(all).buffer);
  const format = numbers(16, 0x10001, 8_000, 16_000, 0x100002);
  const parts = ["RIFF", numbers(36 + samples.length), "WAVEfmt ", format, "data"];
  return Buffer.concat([...parts, numbers(samples.length), samples].map((one) => Buffer.from(one)));
}
