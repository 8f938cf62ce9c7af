// One phone: its state, its settings and its keys.
import { ask } from "../api.js";
import { pathOf, save, useDocuments } from "../documents.js";
import { connectionOf } from "../findings.js";
import { nameOf, usePeople, usePhoneStates } from "../lists.js";
import { Deletion } from "../parts/collection.js";
import { useFeatureKeys } from "../parts/feature-keys.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { PhoneConfig, configOf } from "../parts/phone-config.js";
import { Ring } from "../parts/phone-setup.js";
import { clock, day } from "../times.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** Keys come in pages of so many, as on the displays of common phones. */
const PAGE_KEYS = 10;

const PARKING_PLACES = [1, 2, 3];

/** 80:5e:c0:12:34:56 @param {string} [mac] */
export const macText = (mac = "") =>
  mac
    .replace(/[^\da-f]/gi, "")
    .match(/../g)
    ?.join(":")
    .toLowerCase() ?? "";

/** What to do about a phone that is not connected. @param {PhoneState} [state] */
const adviceOn = (state) =>
  ({
    refused: t`Open its person, choose “Set up again”, and enter the new password on the phone.`,
    silent: t`Check its power and its network.`,
    unreachable: t`Check its power and its network.`,
    sip_down: t`An operator sees more on the Machines page.`,
    logged_out: t`Start the phone or its app.`,
    switch_unreachable: t`An operator sees more on the Machines page.`,
    never_registered: t`The switch has seen no phone with this username and domain. Check both,
      and that the phone can reach the outbound proxy.`,
  })[state?.reason];

/** @param {FormProperties} properties */
export function PhoneDetails({ document: phone }) {
  const [state, { run, isDone, refusal }] = [usePhoneStates(5)?.get(phone.id), useAction()];
  const [keys, setKeys] = useState({});
  const sync = () => ask("POST", `${pathOf("devices", phone.id)}/sync`, {});
  const fields = (/** @type {Doc} */ values) => ({
    name: values.name,
    enabled: values.enabled,
    mac_address: values.mac_address.trim() || null,
    media: {
      encryption: { enforce_security: values.encrypts },
      prefer_opus: values.prefer_opus,
      own_hold_music: values.own_hold_music,
    },
    provision: configOf(values),
  });
  const submit = async (/** @type {Doc} */ values, /** @type {Doc} */ changes) => {
    const isReplaced =
      "mac_address" in changes && macText(values.mac_address) !== macText(phone.mac_address);
    const provision = {
      ...changes.provision,
      combo_keys: keys,
      ...(isReplaced && { secret: null, since_ms: null }),
    };
    await save("devices", phone.id, { ...changes, provision });
    setKeys({});
  };
  const since = state?.since_ms && `${day(state.since_ms)}, ${clock(state.since_ms)}`;
  const deletion = html`<${Deletion} collection="devices" document=${phone} back="/phones"
    about=${t`Its password stops working at once.`} />`;
  return html`
    <p class="connection tone-${state?.registered ? "good" : "warn"}">
      <span class="dot" />
      ${[connectionOf(state), since, state?.address].filter(Boolean).join(" · ")}
    </p>
    ${adviceOn(state) && html`<p>${adviceOn(state)}</p>`}
    ${
      phone.owner_id &&
      html`
      <p><a class="link" href="/people/${phone.owner_id}">${t`Open its person`}</a></p>`
    }
    ${state?.registered && html`<${Ring} device=${phone.id} />`}
    <${Form} submit=${submit} fields=${fields} 
      button=${t`Save`} isMain beside=${deletion}>
      <div class="pair">
        <${Field} name="name" label=${t`Name`} initial=${phone.name} required />
        <${Field} name="mac_address" label=${t`MAC address`} initial=${macText(phone.mac_address)}
          hint=${t`For a desk phone that sets itself up. Save it, then choose its keys.`}
          autocomplete="off" />
      </div>
      <${Field} name="enabled" type="checkbox" label=${t`It may make and get calls`}
        initial=${phone.enabled !== false} />
      <${Field} name="encrypts" type="checkbox" label=${t`Refuse calls without encryption (SRTP)`}
        initial=${phone.media?.encryption?.enforce_security} />
      <${Field} name="prefer_opus" type="checkbox" label=${t`Prefer Opus, for a poor connection`}
        initial=${phone.media?.prefer_opus} />
      <${Field} name="own_hold_music" type="checkbox"
        label=${t`It is a PBX with its own hold music`} initial=${phone.media?.own_hold_music} />
      ${
        phone.mac_address &&
        html`<${Keys} keys=${{ ...phone.provision?.combo_keys, ...keys }} owner=${phone.owner_id}
          change=${(place, key) => setKeys({ ...keys, [place]: key })} />
          <${PhoneConfig} phone=${phone} />`
      }
    </${Form}>
    ${
      phone.mac_address &&
      html`
      <p class="hint">${t`The phone fetches changes every hour, and when it starts.`}</p>
      <div class="buttons">
        ${
          state?.registered &&
          html`
          <button onClick=${() => run(sync)}>${t`Fetch them now`}</button>`
        }
        <span role="status">${isDone && t`The phone was told. It may restart.`}</span>
      </div>
      <${Refused} refusal=${refusal} />`
    }`;
}

/**
 * The keys on both sides of a display.
 * @param {{ keys: Record<string, Doc>, owner?: string,
 *   change: (place: number, key: object) => void }} properties
 */
function Keys({ keys, owner, change }) {
  const [people, queues, rooms] = [
    usePeople(),
    useDocuments("queues"),
    useDocuments("conferences"),
  ];
  const [count, setCount] = useState(Math.max(1, ...Object.keys(keys).map(Number)));
  const features = useFeatureKeys(owner);
  if (!people || !queues || !rooms || !features) return html`<${Waiting} />`;
  const lamps = [
    ...features,
    ...people.filter((one) => one.extension).map((one) => [one.extension, nameOf(one)]),
    ...PARKING_PLACES.map((place) => [`park+${place}`, t`Parking slot ${place}`]),
    ...queues.map(({ id, name }) => [`queue+${id}`, name]),
    ...rooms.map(({ id, name }) => [`conf+${id}`, name]),
  ];
  const option = (/** @type {string[]} */ [own, name]) =>
    html`<option value=${own}>${name}</option>`;
  const key = (/** @type {number} */ place) => {
    const { type, value } = keys[place] ?? {};
    const target = `${value?.value ?? value ?? ""}`;
    const watched = { presence: target, parking: `park+${target}` }[type];
    const foreign = watched && lamps.every(([own]) => own !== watched) ? [[watched, watched]] : [];
    const choose = (/** @type {{ target: HTMLSelectElement }} */ { target: select }) => {
      const [{ value: chosen, text: label }] = select.selectedOptions;
      const lamp = { type: "presence", value: { value: chosen, label } };
      const others = { "": { type: "none", value: null }, dial: { type: "speed_dial", value: "" } };
      change(place, others[chosen] ?? lamp);
    };
    const dial = (/** @type {{ target: HTMLInputElement }} */ { target: input }) =>
      change(place, { type, value: input.value.replace(/\(0\)|[^+*#\d]/g, "") });
    return html`
      <div class="key tone-${watched ? "good" : ""}">
        <span class="dot" />
        <select aria-label=${t`Key ${place}`} onChange=${choose}
          value=${type === "speed_dial" ? "dial" : (watched ?? "")}>
          <option value="">${place}</option><option value="dial">${t`Dial a number`}</option>
          ${[...foreign, ...lamps].map(option)}
        </select>
        ${
          type === "speed_dial" &&
          html`<input type="tel" required aria-label=${t`Number of key ${place}`} value=${target}
            onChange=${dial} />`
        }
      </div>`;
  };
  const pages = Array.from({ length: Math.ceil(count / PAGE_KEYS) }, (_, page) => page * PAGE_KEYS);
  const places = (/** @type {number} */ before) =>
    Array.from({ length: PAGE_KEYS }, (_, index) => before + index + 1);
  return html`
    <fieldset>
      <legend>${t`BLF keys`}</legend>
      ${pages.map((before) => html`<div class="display">${places(before).map(key)}</div>`)}
      <p class="hint">${t`A BLF key shows who is on the phone, and picks up a call that rings
        there. Leave key 1 to the phone's own line.`}</p>
      <button type="button" onClick=${() => setCount(count + PAGE_KEYS)}>${t`More keys`}</button>
    </fieldset>`;
}
