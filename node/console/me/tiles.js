// The lists on an employee's page.
import { useColleagues } from "../directory.js";
import { EmailProblem } from "../forms/mailbox.js";
import { useMessages } from "../lists.js";
import { Colleague } from "../parts/colleague.js";
import { Waiting } from "../parts/layers.js";
import { filterFor } from "../parts/listing.js";
import { MessageList } from "../parts/messages.js";
import { html, useState } from "../ui.js";
import { t, told } from "../words.js";

/** Enough to fill a large screen. The Calls and Colleagues pages have the rest. */
export const ROWS_MAX = 25;

/** @param {{ title: string, beside?: View, children: View }} properties */
export const Tile = ({ title, beside, children }) => html`
  <section class="card tile" aria-label=${title}>
    <header><h2>${title}</h2>${beside}</header>
    <div>${children}</div>
  </section>`;

/** @param {{ boxes: Doc[] }} properties */
export function VoicemailTile({ boxes }) {
  const ids = boxes.map(({ id }) => id);
  const count = useMessages()?.filter((it) => it.is_new && ids.includes(it.mailbox ?? "")).length;
  const problem = boxes.find((one) => one.email_problem)?.email_problem;
  return html`
    <${Tile} title=${t`Voicemail`}
      beside=${Boolean(count) && html`<span class="count">${count} ${t`new`}</span>`}>
      ${problem && html`<${EmailProblem} mailbox=${{ email_problem: told(problem) }} />`}
      <${MessageList} mailboxes=${ids} />
    </${Tile}>`;
}

export function ColleaguesTile() {
  const [{ colleagues, codes }, [text, setText]] = [useColleagues(), useState("")];
  const fits = filterFor(text);
  const found = (colleagues ?? [])
    .filter(({ name, extension }) => fits(`${name} ${extension}`))
    // People come before groups and rooms.
    .sort((one, other) => +!one.status - +!other.status);
  const row = (/** @type {DirectoryEntry} */ entry) =>
    html`<li key=${entry.id}><${Colleague} entry=${entry} codes=${codes} /></li>`;
  const nothing = text ? t`Nothing matches this filter.` : t`Nobody else has an extension.`;
  const rows = found.length
    ? html`
      <ul class="rows">${found.slice(0, ROWS_MAX).map(row)}</ul>
      <a class="button quiet" href="/colleagues">${t`All colleagues`}</a>`
    : html`<p class="empty">${nothing}</p>`;
  const filter = html`<input type="search" placeholder=${t`Filter`} aria-label=${t`Find a person`}
    onInput=${(/** @type {Changed} */ { target }) => setText(target.value)} />`;
  return html`
    <${Tile} title=${t`Colleagues`} beside=${filter}>
      ${colleagues ? rows : html`<${Waiting} />`}
    </${Tile}>`;
}
