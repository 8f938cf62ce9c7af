// Where a trunk's inbound calls have their DID, and where they go without one.
import { Field } from "../parts/form.js";
import { html } from "../ui.js";
import { t } from "../words.js";

/** @param {{ carrier: Doc }} properties */
export const InboundFields = ({ carrier }) => html`
  <details>
    <summary>${t`Inbound calls`}</summary>
    <div class="fields">
      <${Field} name="did_source" label=${t`DID source`} initial=${carrier.did_source}
        placeholder=${t`Automatic`} autocomplete="off"
        hint=${t`Request-URI, To, Diversion, or a P- or X- header.`} />
      <${Field} name="default_destination" label=${t`Default destination`}
        initial=${carrier.default_destination} autocomplete="off"
        hint=${t`The extension for calls that match none of your DIDs.`} />
    </div>
  </details>`;

/** The trunk's fields from the form. @param {Doc} values */
export const inboundIn = (values) => ({
  did_source: values.did_source.trim() || null,
  default_destination: values.default_destination.trim() || null,
});
