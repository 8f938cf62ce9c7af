// Decides what the window shows: the login, the first run, or a page in the frame.
import { useChanges } from "./changes.js";
import { Demo } from "./demo/bar.js";
import { isDemo } from "./demo/mode.js";
import { follow } from "./events.js";
import { Backups } from "./pages/backups.js";
import { CallButtons } from "./pages/call-buttons.js";
import { Calls } from "./pages/calls.js";
import { Carriers } from "./pages/carriers.js";
import { Charges } from "./pages/charges.js";
import { Conferences } from "./pages/conferences.js";
import { Credit } from "./pages/credit.js";
import { Email } from "./pages/email.js";
import { Emergency } from "./pages/emergency.js";
import { Faxes } from "./pages/faxes.js";
import { FirstRun } from "./pages/first-run.js";
import { Fraud } from "./pages/fraud.js";
import { Greetings } from "./pages/greetings.js";
import { Groups } from "./pages/groups.js";
import { Home } from "./pages/home.js";
import { Hours } from "./pages/hours.js";
import { Https } from "./pages/https.js";
import { Login } from "./pages/login.js";
import { Machines } from "./pages/machines.js";
import { Me } from "./pages/me.js";
import { Messages } from "./pages/messages.js";
import { Numbers } from "./pages/numbers.js";
import { Office } from "./pages/office.js";
import { Operators } from "./pages/operators.js";
import { People } from "./pages/people.js";
import { Phones } from "./pages/phones.js";
import { Prices } from "./pages/prices.js";
import { Probes } from "./pages/probes.js";
import { QueueReport } from "./pages/queue-report.js";
import { Queues, Wallboard } from "./pages/queues.js";
import { SwitchSettings } from "./pages/switch.js";
import { Retention } from "./pages/retention.js";
import { RouteTest } from "./pages/route-test.js";
import { Texts } from "./pages/texts.js";
import { Updates } from "./pages/updates.js";
import { Webhooks } from "./pages/webhooks.js";
import { EmergencyBanner } from "./parts/emergency-banner.js";
import { Frame, Silence } from "./parts/frame.js";
import { account, isAdmin, isOperator, keepSession, session } from "./session.js";
import { html, render, useEffect } from "./ui.js";
import { language, t } from "./words.js";

/** The pages that the reader may open. @returns {import("./parts/frame.js").Page[]} */
function pages() {
  const calls = { path: "/calls", icon: "call", name: t`Calls`, Content: Calls };
  const me = { path: "/me", icon: "me", name: t`Me`, Content: Me };
  if (!isAdmin()) return [me, calls];
  const system = [
    { path: "/machines", icon: "machines", name: t`Machines`, Content: Machines },
    { path: "/switch", icon: "route", name: t`Switch`, Content: SwitchSettings },
    { path: "/backups", icon: "copy", name: t`Backups`, Content: Backups },
    { path: "/updates", icon: "update", name: t`Updates`, Content: Updates },
    { path: "/email", icon: "email", name: t`Email`, Content: Email },
    { path: "/https", icon: "lock", name: t`HTTPS`, Content: Https },
    { path: "/operators", icon: "key", name: t`Operators`, Content: Operators },
  ];
  return [
    { path: "/", icon: "home", name: t`Home`, Content: Home },
    calls,
    { path: "/people", icon: "people", name: t`People`, Content: People },
    { path: "/phones", icon: "phone", name: t`Phones`, Content: Phones },
    { path: "/numbers", icon: "route", name: t`Numbers`, Content: Numbers },
    { path: "/hours", icon: "clock", name: t`Hours`, Content: Hours },
    { path: "/greetings", icon: "sound", name: t`Greetings`, Content: Greetings },
    { path: "/messages", icon: "voicemail", name: t`Messages`, Content: Messages },
    { path: "/texts", icon: "text", name: t`Text messages`, Content: Texts },
    { path: "/faxes", icon: "fax", name: t`Faxes`, Content: Faxes },
    { path: "/groups", icon: "group", name: t`Groups`, Content: Groups },
    { path: "/queues", icon: "queue", name: t`Queues`, Content: Queues },
    { path: "/queue-reports", icon: "sum", name: t`Queue reports`, Content: QueueReport },
    { path: "/conferences", icon: "room", name: t`Conferences`, Content: Conferences },
    { path: "/call-buttons", icon: "outside", name: t`Call buttons`, Content: CallButtons },
    { path: "/carriers", icon: "carrier", name: t`Carriers`, Content: Carriers },
    { path: "/emergency", icon: "warning", name: t`Emergency calls`, Content: Emergency },
    { path: "/probes", icon: "pulse", name: t`Up-time`, Content: Probes },
    { path: "/route-test", icon: "search", name: t`Route test`, Content: RouteTest },
    { path: "/prices", icon: "price", name: t`Prices`, Content: Prices },
    { path: "/charges", icon: "sum", name: t`Charges`, Content: Charges },
    { path: "/credit", icon: "coin", name: t`Credit`, Content: Credit },
    { path: "/fraud", icon: "shield", name: t`Fraud`, Content: Fraud },
    { path: "/webhooks", icon: "hook", name: t`Webhooks`, Content: Webhooks },
    { path: "/retention", icon: "clock", name: t`Retention`, Content: Retention },
    { path: "/office", icon: "office", name: t`Office`, Content: Office },
    ...(isOperator() ? system.map((page) => ({ ...page, isSystem: true })) : []),
    // An admin who looks at another office is nobody there.
    ...(session.account_id === account.id ? [me] : []),
  ];
}

function App() {
  useChanges();
  const followed = isAdmin() && account?.id;
  useEffect(() => (followed ? follow(followed) : undefined), [followed]);
  if (!session) return html`<main class="alone"><${Silence} /></main>`;
  const code = /^#(\w{4}-\w{4}-\w{4})$/.exec(location.hash)?.[1];
  if (!session.role || code) return html`<${Login} key=${code ?? ""} code=${code} />`;
  if (isOperator() && (!account || location.pathname === "/welcome")) return html`<${FirstRun} />`;
  const [, queue] = /^\/wallboard\/(.+)/.exec(location.pathname) ?? [];
  if (queue) return html`<${EmergencyBanner} /><${Wallboard} id=${queue} />`;
  return html`<${Frame} pages=${pages()} />`;
}

document.documentElement.lang = language;
/** @param {Error} error */
const failed = (error) => html`
  <p class="refused" role="alert">${t`This part of the page has failed: ${error.message}`}</p>`;
const app = html`<${App} />`;
render(isDemo ? html`<${Demo}>${app}</${Demo}>` : app, document.body, failed);
keepSession();
