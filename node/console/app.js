// Decides what the window shows: the login, the first run, or a page in the frame.
import { useChanges } from "./changes.js";
import { Demo } from "./demo/bar.js";
import { isDemo } from "./demo/mode.js";
import { follow } from "./events.js";
import { pages } from "./navigation.js";
import { FirstRun } from "./pages/first-run.js";
import { Login } from "./pages/login.js";
import { Wallboard } from "./pages/queues.js";
import { EmergencyBanner } from "./parts/emergency-banner.js";
import { Frame, Silence } from "./parts/frame.js";
import { Softphone } from "./parts/softphone.js";
import { account, isAdmin, isOperator, keepSession, session } from "./session.js";
import { html, render, useEffect } from "./ui.js";
import { language, t } from "./words.js";

function App() {
  useChanges();
  const followed = isAdmin() && account?.id;
  useEffect(() => (followed ? follow(followed) : undefined), [followed]);
  if (!session) return html`<main class="alone"><${Silence} /></main>`;
  const code = /^#(\w{4}-\w{4}-\w{4})$/.exec(location.hash)?.[1];
  const link = new URLSearchParams(location.search).get("recovery");
  if (!session.role || code || link)
    return html`<${Login} key=${code ?? link ?? ""} code=${code} link=${link} />`;
  if (isOperator() && (!account || location.pathname === "/welcome")) return html`<${FirstRun} />`;
  const [, queue] = /^\/wallboard\/(.+)/.exec(location.pathname) ?? [];
  const page = queue
    ? html`<${EmergencyBanner} /><${Wallboard} id=${queue} />`
    : html`<${Frame} pages=${pages()} />`;
  return html`
    <div class="desk"><div>${page}</div>${session.owner_id && html`<${Softphone} />`}</div>`;
}

document.documentElement.lang = language;
/** @param {Error} error */
const failed = (error) => html`
  <p class="refused" role="alert">${t`This part of the page has failed: ${error.message}`}</p>`;
const app = html`<${App} />`;
render(isDemo ? html`<${Demo}>${app}</${Demo}>` : app, document.body, failed);
keepSession();
