// The form of holidays: those of a country, and the office's own closures.
import { save } from "../documents.js";
import { readCalendar, regionName } from "../hours.js";
import { Field, Form, Refused, useAction } from "../parts/form.js";
import { Icon } from "../parts/icon.js";
import { Waiting } from "../parts/layers.js";
import { account, below } from "../session.js";
import { useData } from "../store.js";
import { html, useState } from "../ui.js";
import { list, locale, t, told } from "../words.js";

/** @param {string} day */
const dayText = (day) =>
  new Date(day).toLocaleDateString(locale, { dateStyle: "medium", timeZone: "UTC" });

/** @param {FormProperties} properties */
export function HolidaysForm({ document: rule, saved, beside }) {
  const [region, setRegion] = useState(rule?.region ?? "");
  const [closures, setClosures] = useState(rule?.closures ?? []);
  const regions = useData(below("holidays"));
  const days = useData(region && below(`holidays/${region}`));
  const [remarks, setRemarks] = useState([]);
  const reading = useAction();
  if (!regions) return html`<${Waiting} />`;
  const options = regions
    .map((/** @type {{ id: string }} */ one) => [one.id, regionName(one)])
    .toSorted(([, one], [, other]) => one.localeCompare(other, locale));
  const fields = (/** @type {{ name: string }} */ { name }) => {
    const own = closures.map((one) =>
      Object.fromEntries(Object.entries(one).filter(([, value]) => value !== "")),
    );
    return { name, cycle: "holidays", region, closures: own };
  };
  const submit = async (/** @type {Doc} */ _, /** @type {Doc} */ changes) =>
    saved(await save("temporal_rules", rule?.id, changes));
  const read = async (/** @type {File} */ file) => {
    const said = new Set();
    const found = readCalendar(await file.text(), account?.timezone, (remark) => said.add(remark));
    if (!found.length && !said.size) {
      throw new Error(t`This file has no events. Export the calendar as .ics.`);
    }
    const today = new Date().toJSON().slice(0, 10);
    const coming = found.filter(
      (one) => one.yearly || one.rrule || (one.until ?? one.from) >= today,
    );
    if (coming.length < found.length)
      said.add(t`Past events are left out: ${found.length - coming.length}`);
    const isReplaced = (/** @type {Closure} */ old) =>
      coming.some(
        (one) => one.from === old.from && one.start === old.start && one.name === old.name,
      );
    setClosures([...closures.filter((old) => !isReplaced(old)), ...coming]);
    setRemarks([...said]);
  };
  return html`
    <${Form} submit=${submit} fields=${fields} isNew=${!rule}
      button=${t`Save`} isMain beside=${beside}>
      <${Field} name="name" label=${t`Name`} initial=${rule?.name ?? t`Holidays`} required
        first=${!rule} />
      <${Field} name="region" label=${t`Public holidays of`} initial=${region}
        options=${[["", t`No country`], ...options]}
        onChange=${(event) => setRegion(event.target.value)} />
      ${
        days &&
        html`
        <ul class="holidays">
          ${days.map(({ date, name }) => html`<li><time>${dayText(date)}</time>${told(name)}</li>`)}
        </ul>`
      }
      ${closures.map(
        (closure, place) => html`
        <${ClosureFields} closure=${closure}
          change=${(next) => setClosures(closures.with(place, next).filter(Boolean))} />`,
      )}
      <div class="buttons">
        <button type="button" onClick=${() => setClosures([...closures, { name: "", from: "" }])}>
          ${t`Add days of your own`}
        </button>
      </div>
      <${Field} name="calendar" type="file" accept=".ics,text/calendar"
        label=${t`Add the events of a calendar file`}
        onChange=${(event) => reading.run(() => read(event.target.files[0]))} />
      <div role="status">${remarks.map((remark) => html`<p>${remark}</p>`)}</div>
      <${Refused} refusal=${reading.refusal} />
    </${Form}>`;
}

/** @param {{ closure: Closure, change: (closure?: Closure) => void }} properties */
function ClosureFields({ closure, change }) {
  const input = (/** @type {string} */ name, /** @type {string} */ label, rest = {}) => html`
    <label class="field">${label}<input ...${rest} value=${closure[name] ?? ""}
      onInput=${(event) => change({ ...closure, [name]: event.target.value })} /></label>`;
  return html`
    <fieldset class="closure" aria-label=${closure.name || t`Closed`}>
      ${input("name", t`Reason`)}
      <div class="pair">
        ${input("from", t`First day`, { type: "date", required: true })}
        ${input("until", t`Last day`, { type: "date", min: closure.from })}
      </div>
      <div class="pair">
        ${input("start", t`Closed from`, { type: "time" })}
        ${input("end", t`Closed until`, { type: "time" })}
      </div>
      ${closure.rrule !== undefined && input("rrule", t`Repeats (iCalendar rule)`)}
      ${closure.except && html`<p>${t`Not on ${list(closure.except.map(dayText))}`}</p>`}
      <div class="buttons">
        <label class="check">
          <input type="checkbox" checked=${Boolean(closure.yearly)}
            onChange=${(event) => change({ ...closure, yearly: event.target.checked })} />
          ${t`Every year`}
        </label>
        <button type="button" class="danger" aria-label=${t`Remove`} onClick=${() => change()}>
          <${Icon} name="close" size="16" />
        </button>
      </div>
    </fieldset>`;
}
