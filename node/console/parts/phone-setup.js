// Gets a phone from its settings to its first ring.
import { useNow } from "../changes.js";
import { connectionOf } from "../findings.js";
import { nameOf, usePeople, usePhoneStates } from "../lists.js";
import { html, useMemo } from "../ui.js";
import { t } from "../words.js";
import { Copy } from "./copy.js";
import { useAction } from "./form.js";
import { dialFrom } from "./phone-call.js";

/** After this time without a sign of the phone, the page says what to check. */
const HINT_AFTER_MS = 30_000;

/** The star code that opens a person's own mailbox. */
const MAILBOX = "*97";

/**
 * The state of a phone that `isElsewhere`, in another account, is not shown.
 * @param {{ phone: PhoneSettings, pin?: string, isElsewhere?: boolean }} properties
 */
export function PhoneSetup({ phone, pin, isElsewhere }) {
  const state = usePhoneStates(2)?.get(phone.id);
  const isLate = useNow() - useMemo(Date.now, [phone.password]) > HINT_AFTER_MS;
  const rows = [
    [t`Username`, t`also the authentication name`, phone.username],
    [t`Password`, t`shown only this once`, phone.password],
    [t`Domain`, t`or SIP server, or realm`, phone.realm],
    [t`Outbound proxy`, t`with the transport UDP`, phone.server],
    ...[
      [t`Local proxy`, t`on the switch’s LAN`, phone.local_server],
      [t`Remote proxy`, t`over the internet`, phone.public_server],
      [t`Backup proxy`, t`or secondary outbound proxy`, phone.backup_server],
      [t`Local backup proxy`, t`on the switch’s LAN`, phone.local_backup_server],
      [t`Remote backup proxy`, t`over the internet`, phone.public_backup_server],
      [t`SRV domain`, t`instead of both proxies`, phone.srv_domain],
      [t`Registration expiry`, t`in seconds`, phone.backup_server && `${phone.expiry_seconds}`],
      [t`Mailbox PIN`, t`for calls from other phones`, pin],
    ].filter(([, , value]) => value),
  ];
  const code = phone.qr_svg && `data:image/svg+xml,${encodeURIComponent(phone.qr_svg)}`;
  return html`
    <div class="setup">
      ${
        code &&
        html`
        <figure>
          <img src=${code} alt=${t`QR code for Linphone`} width="220" height="220" />
          <figcaption>
            ${t`In the app Linphone, choose “Scan QR code”. On a computer, let Linphone fetch its
              configuration from this link. Both work for 15 minutes.`}
            <${Copy} text=${phone.link} />
            ${
              phone.backup_server &&
              !phone.srv_domain &&
              t`Linphone finds the backup only through DNS records: see the Phones page.`
            }
          </figcaption>
        </figure>`
      }
      <p>
        ${
          code ? t`On any other phone, enter this:` : t`Enter this on a desk phone or in a SIP app:`
        }
      </p>
      <dl>
        ${rows.map(
          ([name, hint, value]) => html`
          <div>
            <dt>${name}<small>${hint}</small></dt>
            <dd>${value ? html`<${Copy} text=${value} />` : t`the address of your FreeSWITCH`}</dd>
          </div>`,
        )}
      </dl>
      <p class="connection tone-${state?.registered ? "good" : "warn"}" role="status"
        hidden=${isElsewhere}>
        <span class="dot" />${connectionOf(state)}${state?.address && ` · ${state.address}`}
      </p>
      ${
        isLate &&
        state?.reason === "never_registered" &&
        html`
        <p class="hint">${t`The switch has seen no phone with this username and domain. Check both,
          and that the phone can reach the outbound proxy.`}</p>`
      }
      ${state?.registered && html`<${Ring} device=${phone.id} />`}
    </div>`;
}

/**
 * Rings a phone. When answered, it calls the mailbox, or with `callsColleague` another person.
 * @param {{ device: string, callsColleague?: boolean }} properties
 */
export function Ring({ device, callsColleague }) {
  const [people, states] = [usePeople() ?? [], usePhoneStates()];
  const { run, isBusy, isDone, refusal } = useAction();
  const isOther = (/** @type {Person} */ { extension, phones }) =>
    extension &&
    phones.some(({ id }) => states?.get(id)?.registered) &&
    phones.every(({ id }) => id !== device);
  const colleague = callsColleague && people.find(isOther);
  if (callsColleague && !(colleague && states.get(device)?.registered)) return undefined;
  const call = () => dialFrom(device, colleague ? colleague.extension : MAILBOX);
  const outcome = isDone ? t`Answered. The phone works.` : refusal?.message;
  return html`
    <div class="buttons">
      <button type="button" onClick=${() => run(call)}>
        ${colleague ? t`Call ${nameOf(colleague)} from it` : t`Ring it`}
      </button>
      <span role="status">${isBusy ? t`Your phone is ringing. Answer it.` : outcome}</span>
    </div>`;
}
