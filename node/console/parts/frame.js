// The frame around every page: navigation, the account, and whether the node answers.
import { go } from "../address.js";
import { silentSince } from "../api.js";
import { useIdlePages } from "../in-use.js";
import { useLiveCalls, useMachines } from "../lists.js";
import { Guide, Search } from "../search/search.js";
import {
  account,
  accounts,
  hasNewRole,
  isAdmin,
  logOut,
  openAccount,
  session,
} from "../session.js";
import { clock } from "../times.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { LANGUAGES, language, list, t } from "../words.js";
import { EmergencyBanner } from "./emergency-banner.js";
import { Refused, useAction } from "./form.js";
import { Icon } from "./icon.js";
import { LastWarnings } from "./warnings.js";

const FIELDS = "input, select, textarea, dialog";

/** @typedef {import("../navigation.js").Page} Page */

/** @param {{ pages: Page[] }} properties */
export function Frame({ pages }) {
  const [, first, id] = location.pathname.split("/");
  const page = pages.find(({ path }) => path === `/${first}`) ?? pages[0];
  const [[isSearching, setSearching], [isOpen, setOpen]] = [useState(false), useState(false)];
  const [sought, seek] = useState();
  const [main, firstPath] = [useRef(), useRef(location.pathname).current];
  useEffect(() => setOpen(false), [location.pathname]);
  useEffect(() => {
    document.title = `${page.name} · ${account.name}`;
    if (!main.current.contains(document.activeElement)) main.current.focus({ preventScroll: true });
  }, [page.path, account.name]);
  useEffect(() => {
    const pressed = (/** @type {KeyboardEvent} */ event) => {
      const isTyping = /** @type {Element} */ (event.target).closest(FIELDS);
      const isShortcut = event.key === "k" && (event.ctrlKey || event.metaKey);
      if (!isAdmin() || !(isShortcut || (event.key === "/" && !isTyping))) return;
      event.preventDefault();
      setSearching(true);
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
  return html`
    <div class=${isOpen ? "frame open" : "frame"}>
      <${Side} pages=${pages} page=${page} search=${() => setSearching(true)} />
      <main id="main" tabindex="-1" ref=${main}>
        <${EmergencyBanner} />
        <${Silence} />
        ${
          hasNewRole &&
          location.pathname === firstPath &&
          html`<p class="silence"
          role="alert">${t`Your role has changed. What you had not saved is lost.`}</p>`
        }
        <${LastWarnings} />
        ${sought && html`<${Guide} result=${sought} done=${() => seek(undefined)} />`}
        <${page.Content} key=${account.id + page.path} page=${page} pages=${pages}
          id=${id && decodeURIComponent(id)} />
      </main>
      <nav class="tabs" aria-label=${t`Main pages`}>
        ${pages.slice(0, 3).map((one) => html`<${Link} ...${one} isAt=${one === page} />`)}
        <button onClick=${() => setOpen(!isOpen)} aria-expanded=${isOpen}>
          <${Icon} name=${isOpen ? "close" : "more"} />${t`More`}
        </button>
      </nav>
      ${
        isSearching &&
        html`<${Search} pages=${pages} seek=${seek}
          close=${() => setSearching(false)} />`
      }
    </div>`;
}

/** @param {Page & { isAt: boolean, children?: View }} properties */
const Link = ({ path, icon, name, isAt, children }) => html`
  <a href=${path} aria-current=${isAt ? "page" : undefined}>
    <${Icon} name=${icon} />${name}${children}
  </a>`;

/** @param {{ pages: Page[], page: Page, search: () => void }} properties */
function Side({ pages, page, search }) {
  const [count, { run, refusal }] = [useLiveCalls().calls?.length, useAction()];
  const link = (/** @type {Page} */ one) => html`
    <${Link} ...${one} isAt=${one === page}>
      ${one.path === "/calls" && count > 0 && html`<span class="count">${count}</span>`}
    </${Link}>`;
  const choose = (/** @type {{ target: HTMLSelectElement }} */ { target }) =>
    run(() => openAccount(target.value).then(() => go(page.path)));
  const idle = useIdlePages();
  // On such a page, its neighbors are listed too.
  const isNear = (/** @type {Page} */ one) => idle.includes(page.path) && one.group === page.group;
  const listed = pages.filter((one) => one.isListed && (!idle.includes(one.path) || isNear(one)));
  const sorted = accounts.toSorted((one, other) => one.name?.localeCompare(other.name));
  return html`
    <nav class="side" aria-label=${t`Pages`}>
      <a class="skip" href="#main">${t`Skip to the page`}</a>
      <div class="account">
        <img src="/console/icon.svg" alt="" width="26" height="26" />
        ${
          accounts.length < 2
            ? html`<strong>${account.name}</strong>`
            : html`
          <select aria-label=${t`Office`} value=${account.id} onChange=${choose}>
            ${sorted.map(({ id, name }) => html`<option value=${id}>${name}</option>`)}
          </select>`
        }
      </div>
      ${
        isAdmin() &&
        html`
        <button class="find" onClick=${search}>
          <${Icon} name="search" size="16" />${t`Search`}<kbd>/</kbd>
        </button>`
      }
      ${[...Map.groupBy(listed, ({ group }) => group)].map(([name, own]) =>
        name
          ? html`
            <details key=${name} name="pages" open=${name === page.group}>
              <summary>${name}</summary>${own.map(link)}
            </details>`
          : own.map(link),
      )}
      <div class="own">
        <${Refused} refusal=${refusal} />
        <small>${isAdmin() ? t`${session.name} at the node ${session.node}` : session.name}</small>
        <div class="buttons">
          <${Language} /><button onClick=${() => run(logOut)}>${t`Log out`}</button>
        </div>
      </div>
    </nav>`;
}

export function Language() {
  const choose = (/** @type {{ target: HTMLSelectElement }} */ { target }) => {
    localStorage.setItem("language", target.value);
    location.reload();
  };
  return html`
    <select aria-label=${t`Language`} value=${language} onChange=${choose}>
      ${Object.entries(LANGUAGES).map(
        ([code, name]) => html`
        <option value=${code} lang=${code}>${name}</option>`,
      )}
    </select>`;
}

/** Says since when the page is out of date. */
export function Silence() {
  const { members = [] } = useMachines();
  const others = members.filter((one) => one.role === "full" && one.name !== session.node);
  const names = list(others.map(({ name }) => name));
  return html`
    <div role="status">${
      silentSince > 0 &&
      html`
      <p class="silence">
        ${t`The phone system has not answered since ${clock(silentSince)}. This page shows what it
          knew then, and keeps trying.`}
        ${names && ` ${t`The same console is on ${names}.`}`}
      </p>`
    }
    </div>`;
}

/** A page without the frame. @param {{ title: string, about?: View, children: View }} properties */
export function Alone({ title, about, children }) {
  useEffect(() => {
    document.title = `${title} · fipple`;
  }, [title]);
  return html`
    <main class="alone">
      <${Silence} />
      <div class="card">
        <img src="/console/icon.svg" alt="fipple" width="36" height="36" />
        <header><h1>${title}</h1><p>${about}</p></header>
        ${children}
      </div>
      <${Language} />
    </main>`;
}
