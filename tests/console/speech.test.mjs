// Typed greetings, languages and the Speech page, with a speech service that works and then fails.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { audit, browserTest, choose, fill, logIn, press, sees, visit } from "./browser.mjs";
import { eventually, freePort } from "./lab.mjs";
import { smallOffice } from "./small-office.mjs";

/** A fifth of a second of a tone, as 16-bit samples at 8 kHz. */
function wav() {
  const samples = Int16Array.from({ length: 1600 }, (_, place) => 9000 * Math.sin(place / 3));
  const format = "666d74201000000001000100401f0000803e000002001000";
  const head = Buffer.from(`52494646a40c000057415645${format}64617461800c0000`, "hex");
  return Buffer.concat([head, Buffer.from(samples.buffer)]);
}

/** An OpenAI-compatible service. `spoken` has the requests for speech, each with its key. */
async function mockService(lab) {
  const port = await freePort();
  const service = { url: `http://127.0.0.1:${port}/v1`, works: true, spoken: [], heard: [] };
  const server = createServer(async (request, response) => {
    const body = await text(request);
    if (!service.works) return response.writeHead(500).end('{"error":{"message":"no model"}}');
    if (request.url.endsWith("/transcriptions")) {
      service.heard.push(request.headers.authorization);
      return response.end('{"text":"Thanks."}');
    }
    service.spoken.push({ ...JSON.parse(body), key: request.headers.authorization });
    return response.end(wav());
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  lab.afterwards.push(() => server.close().closeAllConnections());
  return service;
}

browserTest("an office that types its greetings", async ({ lab, open, step }) => {
  const { node, page, ask, go, people } = await smallOffice({ lab, open });
  const service = await mockService(lab);
  const type = (words) => page.getByRole("textbox", { name: "Text", exact: true }).fill(words);
  const greeting = async (name) =>
    (await ask("GET", "media?full_docs=true")).find((one) => one.name === name);
  async function save(within = page) {
    await press(within, "Save");
    await sees(page, /^Saved$/);
  }
  async function preview() {
    await press(page, "Preview");
    await page.waitForFunction(() => document.querySelector("audio[src^='blob:']")?.ended);
  }

  await step("without a service, espeak-ng speaks, and a language says so", async () => {
    await visit(page, "Speech");
    await sees(page, "espeak-ng renders this office’s texts");
    await visit(page, "Settings");
    const label = "Language of prompts and desk phones";
    const offered = await page.getByLabel(label).locator("option").allInnerTexts();
    assert.deepEqual(offered.slice(1, 5), ["English", "German", "French", "Spanish"]);
    await choose(page, { [label]: "German" });
    await sees(page, "which sounds robotic");
    await sees(page, "No native speaker has reviewed");
    await audit(page);
    await choose(page, { [label]: "Italian (needs a sound pack)" });
    await sees(page, "are no texts in it-it");
    assert.notEqual((await ask("GET", "")).language, "it-it");
    await save();
    assert.equal((await ask("GET", "")).language, "it-it");
    await choose(page, { [label]: "English" });
    await save();
  });

  await step("a person can get any language, despite its warning", async () => {
    await go(`/people/${people[0].id}`);
    await page.locator("[data-setting=users] > summary").click();
    await choose(page.locator("main"), { Language: "Another code…" });
    await fill(page, { Language: "sv-se" });
    await sees(page, "are no texts in sv-se");
    await audit(page);
    await save();
    assert.equal((await ask("GET", `users/${people[0].id}`)).language, "sv-se");
  });

  await step("the operator names a service, and tests it", async () => {
    await visit(page, "Speech");
    await sees(page, "deploy/speech/serve");
    const speech = page.locator(".speech form > .settings").first();
    await fill(speech, { "URL of the service": service.url, "API key": "the key" });
    await save();
    // This must keep the key, which the page gets only as a placeholder.
    await fill(page, { Voice: "amy" });
    await save();
    await press(page, "Test transcription");
    await sees(page, "It transcribed “Thanks.”");
    const { key, voice } = service.spoken.findLast(({ input }) => input.startsWith("Thank you"));
    assert.deepEqual([key, voice], ["Bearer the key", "amy"]);
    await page.locator(".card.tone-good", { hasText: "The speech service renders" }).waitFor();
    await audit(page);
  });

  await step("transcription gets a service and a key of its own", async () => {
    const other = await mockService(lab);
    const group = page.locator("[data-setting='speech:transcription_service']");
    await group.locator("summary").click();
    await fill(group, { "URL of the service": other.url, "API key": "another key" });
    await save();
    await press(page, "Test transcription");
    await sees(page, "It transcribed “Thanks.”");
    assert.deepEqual([service.heard, other.heard], [["Bearer the key"], ["Bearer another key"]]);
    await audit(page);
  });

  await step("a greeting is typed, previewed, saved and edited", async () => {
    await go("/greetings/new");
    await fill(page, { Name: "Lunch" });
    await press(page, "Type a text");
    await type("We are at lunch.");
    await preview();
    assert.equal(await greeting("Lunch"), undefined);
    await audit(page);
    await press(page, "Save");
    await sees(page, /^Delete$/);
    assert.ok((await greeting("Lunch")).sound);
    await page.reload();
    await type("We are back at two.");
    await choose(page, { Voice: "Male" });
    await save();
    assert.deepEqual((await greeting("Lunch")).tts, { text: "We are back at two.", voice: "male" });
  });

  await step("the same text replaces a recording that has replaced it", async () => {
    await press(page, "Upload or record");
    const file = { name: "a.wav", mimeType: "audio/wav", buffer: wav() };
    await page.getByLabel("From a file").setInputFiles(file);
    await save();
    const isTyped = () => greeting("Lunch").then(({ sound }) => sound.hash === sound.spoken);
    assert.ok(!(await isTyped()));
    await press(page, "Type a text");
    await press(page, "Save");
    await eventually("it is rendered", isTyped);
  });

  await step("a mailbox gets a typed greeting, and transcripts", async () => {
    await visit(page, "Voicemail", "Ute Lind");
    await choose(page, { Greeting: "Type a text…", "Transcribe messages": "Yes" });
    await type("This is Ute.");
    await save();
    await type("This is Ute Lind.");
    await save();
    await audit(page);
    const [{ id, tts }, boxes] = [await greeting("Mailbox 101"), "vmboxes?full_docs=true"];
    const box = (await ask("GET", boxes)).find(({ mailbox }) => mailbox === "101");
    assert.deepEqual([box.media.unavailable, box.transcribe], [id, true]);
    assert.equal(tts.text, "This is Ute Lind.");
  });

  await step("messages show their transcripts, or why there is none", async () => {
    const [{ id: account }, boxes] = [await ask("GET", ""), await ask("GET", "vmboxes")];
    const mailbox_id = boxes.find(({ mailbox }) => mailbox === "102").id;
    const message = { pvt_type: "message", mailbox_id, caller_number: "103", timestamp: 6.39e10 };
    for (const [id, transcription] of Object.entries({
      a: { result: "success", text: "Call me back." },
      b: { result: "error", problem: "down", retrying: true },
      c: { result: "error", problem: "down" },
      d: { result: "error", problem: "used up", retrying: true, over_allowance: true },
    })) {
      const path = `/v2/databases/account.${account}/documents/${id.repeat(32)}`;
      await node.ask("PUT", path, { ...message, transcription });
    }
    await page.goto(`${node.url}/messages`);
    for (const words of ["Call me back.", "is being retried", "could not be transcribed"])
      await sees(page, words);
    await sees(page, "allowance was used up");
    await audit(page);
  });

  await step("the editor keeps say, a URL and the branches for failures", async () => {
    const last = { module: "play", data: { id: (await greeting("Lunch")).id }, children: {} };
    const say = { module: "say", data: { text: "4711" }, children: { _: last } };
    const failed = { module: "hangup", data: {}, children: {} };
    const flow = { module: "tts", data: { text: "Your code" }, children: { _: say, failed } };
    const { id } = await ask("PUT", "callflows", { name: "Code", numbers: ["700"], flow });
    await go(`/numbers/${id}`);
    await sees(page, "The caller hears “Your code” → hears “4711” → hears “Lunch”");
    await choose(page, { "Text to speech": "It cannot be played" });
    await sees(page, "The audio cannot be played → the call ends.");
    await page.locator("button.step[data-place='']").click();
    await preview();
    await audit(page);
    await page.locator("button.step[data-place='_/_']").click();
    await choose(page, { Greeting: "Audio from a URL" });
    await sees(page, "Enter the whole URL.");
    last.data.id = `${service.url}/news.wav`;
    await page.getByLabel("Greeting", { exact: true }).selectText();
    await page.keyboard.type(last.data.id);
    await save();
    assert.deepEqual((await ask("GET", `callflows/${id}`)).flow, flow);
    await audit(page);
  });

  await step("while the service fails, the fallback voice speaks, and says why", async () => {
    service.works = false;
    await visit(page, "Greetings", "Lunch");
    await type("Closed.");
    await preview();
    await sees(page, /This is the fallback voice.*no model/);
    await save();
    await sees(page, /The text has the local engine's voice.*no model/);
    await audit(page);
    await visit(page, "Speech");
    await page.locator(".card.tone-bad", { hasText: "no model" }).waitFor();
    await press(page, "Test speech");
    await sees(page, /Text to speech failed.*no model/);
    await audit(page);
  });

  await step("an admin chooses a voice at the operator's service", async () => {
    service.works = true;
    const [login, own] = [{ username: "eva", password: "her long password" }, await open()];
    await ask("PATCH", `people/${people[1].id}`, { ...login, is_admin: true });
    await logIn(own, node.url, login.username, login.password);
    await visit(own, "Speech");
    await fill(own, { Voice: "joe" });
    await choose(own, { "Transcribe voicemail": "No" });
    await press(own, "Save");
    await sees(own, /^Saved$/);
    await press(own, "Test speech");
    await sees(own, "It rendered");
    assert.ok(service.spoken.some(({ voice }) => voice === "joe"));
    assert.equal(await own.getByText("For all offices").count(), 0);
    await audit(own);
  });

  await step("the operator removes the service", async () => {
    await press(page, "Remove");
    await press(page.getByRole("dialog"), "Remove");
    await sees(page, "espeak-ng renders this office’s texts");
    const speech = page.locator(".speech form > .settings").first();
    await fill(speech, { "URL of the service": service.url });
    await save();
  });
});
