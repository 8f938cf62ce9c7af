// The speech service of the account or the cluster, which renders texts and transcribes voicemail.
import { ask } from "../api.js";
import { difference } from "../flow/edit.js";
import { AllowedAddresses } from "../parts/allowed-addresses.js";
import { WithCommands } from "../parts/copy.js";
import { Form, Refused, useAction } from "../parts/form.js";
import { Confirm, Waiting } from "../parts/layers.js";
import { RENDERING_S } from "../parts/speech.js";
import { schemas, useSchemas } from "../schema/all.js";
import { Fields, Group } from "../schema/fields.js";
import { only } from "../schema/read.js";
import { account, below, isOperator } from "../session.js";
import { refresh, useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { stated, t, told } from "../words.js";

const CLUSTER = "/v2/databases/cluster/documents/speech";

/** The settings that are not under Advanced. */
const COMMON = ["url", "api_key", "voice", "male_voice", "transcribe"];

export function Speech() {
  const [isCluster, setCluster] = useState(isOperator());
  const { data: status, refusal } = useAnswer(account && below("speech/status"), 5);
  const tab = (/** @type {boolean} */ own, /** @type {string} */ text) => html`
    <button aria-pressed=${own === isCluster} onClick=${() => setCluster(own)}>${text}</button>`;
  const path = isCluster ? CLUSTER : below("speech");
  return html`
    <div class="page narrow speech">
      <header class="head">
        <div>
          <h1>${t`Speech`}</h1>
          <p>${t`Text to speech for greetings and prompts, and voicemail transcription.`}</p>
        </div>
      </header>
      ${status ? html`<${Status} ...${status} />` : html`<${Refused} refusal=${refusal} />`}
      ${
        isOperator() &&
        html`
        <div class="filter">
          ${tab(true, t`For all offices`)}${account && tab(false, t`For this office`)}
        </div>`
      }
      <${Service} key=${path} path=${path} hasService=${status?.engine === "service"} />
      ${!isCluster && html`<${AllowedAddresses} />`}
    </div>`;
}

/**
 * @param {{ engine: string | null, texts: number, rendered: number, problem?: string,
 *   transcribes: boolean }} status
 */
function Status({ engine, texts, rendered, problem, transcribes }) {
  const title = {
    service: t`The speech service renders this office’s texts`,
    command: t`A local engine renders this office’s texts`,
    "espeak-ng": t`espeak-ng renders this office’s texts, and sounds robotic`,
  }[engine ?? ""];
  const tone = problem ? "bad" : title && rendered === texts ? "good" : "warn";
  return html`
    <div class="card tone-${tone}" role="status">
      <p class="connection"><span class="dot" />${title ?? t`No speech engine is set up`}</p>
      <p class="hint">${t`Texts rendered: ${rendered} of ${texts}`}</p>
      ${transcribes && html`<p class="hint">${t`Voicemail is sent to the service.`}</p>`}
      ${problem && html`<p class="refused">${stated(problem)}</p>`}
    </div>`;
}

/** The operator's document has no schema: it is the account's and a limit. @returns {Schema} */
function ofCluster() {
  const { properties = {}, "x-order": order = [] } = schemas.speech;
  const limit = {
    type: "integer",
    title: t`Characters per hour, per office and node`,
    default: 2e5,
  };
  return {
    properties: {
      ...properties,
      transcribe: { ...properties.transcribe, default: false },
      characters_per_hour: limit,
    },
    "x-order": [...order, "characters_per_hour"],
  };
}

/** @param {{ path: string, hasService: boolean }} properties */
function Service({ path, hasService }) {
  const [{ data: stored, refusal }, isReady] = [useAnswer(path), useSchemas()];
  const [[edited, setEdited], [isAsking, setAsking]] = [useState(undefined), useState(false)];
  if (!isReady || !(stored || refusal?.status === 404))
    return html`<${Waiting} refusal=${refusal} />`;
  const [isCluster, draft] = [path === CLUSTER, edited ?? stored ?? {}];
  const write = async (
    /** @type {string} */ method,
    fields = /** @type {object | undefined} */ (undefined),
  ) => {
    await ask(method, path, fields);
    await refresh(/speech/);
    setEdited(undefined);
  };
  const schema = isCluster ? ofCluster() : schemas.speech;
  const fields = (/** @type {boolean} */ areCommon) => html`
    <${Fields} schema=${only(schema, (name) => COMMON.includes(name) === areCommon)} value=${draft}
      path=${["speech"]} change=${(next = {}) => setEdited(next)} />`;
  const about = isCluster
    ? t`To run Piper and Whisper locally, start \`deploy/speech/serve\` from fipple’s source, and
      enter \`http://127.0.0.1:8880/v1\``
    : t`Without a URL, this office uses the operator’s service, and empty settings follow the
      operator’s.`;
  const removal = html`
    <button type="button" class="danger" onClick=${() => setAsking(true)}>${t`Remove`}</button>`;
  return html`
    <div class="card">
      <${Form} submit=${() => write(stored ? "PATCH" : "PUT", difference(stored ?? {}, draft))}
        button=${t`Save`} done=${edited ? "" : undefined} beside=${isCluster && stored && removal}>
        <p>${t`Texts are sent to this service. Voicemail is sent only where transcription
          is turned on.`}</p>
        <p class="hint"><${WithCommands} text=${about} /></p>
        ${fields(true)}
        <${Group} kind="advanced" label=${t`Advanced`} path=${["speech"]}>
          ${fields(false)}
        </${Group}>
      </${Form}>
    </div>
    ${
      (isCluster ? stored : hasService) &&
      !edited &&
      html`<${Test} path=${isCluster ? "/v2/speech/test" : `${path}/test`} />`
    }
    ${
      isAsking &&
      html`
      <${Confirm} title=${t`Remove the speech service?`} button=${t`Remove`}
        action=${() => write("DELETE")} close=${() => setAsking(false)}>
        <p>${t`Offices without their own get the local engine, and no transcripts.`}</p>
      </${Confirm}>`
    }`;
}

/** @param {{ path: string }} properties */
function Test({ path }) {
  const { run, isBusy, result, refusal } = useAction();
  const { text, speech_ms, speech_problem, transcript, transcription_problem } = result ?? {};
  const line = (/** @type {string} */ tone, /** @type {string} */ words) =>
    html`<p class="connection tone-${tone}"><span class="dot" />${words}</p>`;
  const lines = result && [
    speech_problem
      ? line("bad", t`Text to speech failed: ${told(speech_problem)}`)
      : line("good", t`It rendered “${text}” in ${speech_ms} ms.`),
    transcription_problem && line("bad", t`Transcription failed: ${told(transcription_problem)}`),
    transcript !== null && line(transcript ? "good" : "warn", t`It transcribed “${transcript}”`),
  ];
  return html`
    <div class="card fields">
      <div class="buttons">
        <button aria-disabled=${Boolean(isBusy)}
          onClick=${() => run(() => ask("POST", path, {}, RENDERING_S))}>
          ${t`Test the service`}
        </button>
      </div>
      <${Refused} refusal=${refusal} />
      <div role="status">${lines}</div>
    </div>`;
}
