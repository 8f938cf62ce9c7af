// Decides what the window shows: the login, the first run, or a page in the frame.
import { useChanges } from "./changes.js";
import { follow } from "./events.js";
import { Calls } from "./pages/calls.js";
import { FirstRun } from "./pages/first-run.js";
import { Home } from "./pages/home.js";
import { Https } from "./pages/https.js";
import { Login } from "./pages/login.js";
import { Office } from "./pages/office.js";
import { Operators } from "./pages/operators.js";
import { People } from "./pages/people.js";
import { Frame, Silence } from "./parts/frame.js";
import { account, isAdmin, isOperator, keepSession, session } from "./session.js";
import { html, render, useEffect } from "./ui.js";
import { language, t } from "./words.js";

/** The pages that the reader may open. @returns {import("./parts/frame.js").Page[]} */
function pages() {
  const calls = { path: "/calls", icon: "call", name: t`Calls`, Content: Calls };
  if (!isAdmin()) return [calls];
  const system = [
    { path: "/https", icon: "lock", name: t`HTTPS`, Content: Https, isSystem: true },
    { path: "/operators", icon: "key", name: t`Operators`, Content: Operators, isSystem: true },
  ];
  return [
    { path: "/", icon: "home", name: t`Home`, Content: Home },
    calls,
    { path: "/people", icon: "people", name: t`People`, Content: People },
    { path: "/office", icon: "office", name: t`Office`, Content: Office },
    ...(isOperator() ? system : []),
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
  return html`<${Frame} pages=${pages()} />`;
}

document.documentElement.lang = language;
/** @param {Error} error */
const failed = (error) => html`
  <p class="refused" role="alert">${t`This part of the page has failed: ${error.message}`}</p>`;
render(html`<${App} />`, document.body, failed);
keepSession();
