// The pages of collections that have no hand-made one.
import { announce } from "../changes.js";
import { pathOf, save, titleOf, useDocuments } from "../documents.js";
import { DirectoryPeople } from "../forms/directory.js";
import { ListEntries } from "../forms/list-entries.js";
import { setAllPages, useIdlePages, wantsAllPages } from "../in-use.js";
import { Collection, Deletion } from "../parts/collection.js";
import { Copy } from "../parts/copy.js";
import { Field, Form } from "../parts/form.js";
import { Waiting } from "../parts/layers.js";
import { dialled } from "../parts/sender.js";
import { UsedBy } from "../parts/used-by.js";
import { StoredWarnings } from "../parts/warnings.js";
import { prose, schemas, useSchemas } from "../schema/all.js";
import { GeneratedForm, WithAdvanced } from "../schema/form.js";
import { below } from "../session.js";
import { useAnswer } from "../store.js";
import { html, useState } from "../ui.js";
import { t } from "../words.js";

/** @typedef {import("../navigation.js").Page} Page */

/** @param {{ page: Page, id?: string }} properties */
export function Generated({ page: { path, name, collection }, id }) {
  const [documents, isReady] = [useDocuments(collection), useSchemas()];
  const [created, setCreated] = useState(undefined);
  if (!isReady) return html`<${Waiting} />`;
  return html`
    <${Collection} path=${path} id=${id} title=${name} adding=${{ new: t`Add` }}
      about="${prose(schemas[collection].description)}." empty=${t`There are none yet.`}
      documents=${documents?.map((one) => ({ ...one, name: titleOf(one) }))}
      rowOf=${(/** @type {Doc} */ one) => ({ about: one.description })}
      Details=${Details} details=${{ collection, back: path, created, setCreated }} />`;
}

/**
 * Only the response to its creation has an API key, so `created` keeps that.
 * @param {FormProperties & { collection: string, back: string, created?: Doc,
 *   setCreated: (document: Doc) => void }} properties
 */
function Details({ collection, back, document, saved, created, setCreated }) {
  const added = (/** @type {Doc} */ one) => {
    setCreated(one);
    saved?.(one);
  };
  if (!document && collection === "phone_numbers") return html`<${NewNumber} saved=${added} />`;
  const path = document ? pathOf(collection, document.id) : below(collection);
  const beside = html`<${Deletion} ...${{ collection, document, back }} />`;
  const form = html`
    <${GeneratedForm} collection=${collection} path=${path} isNew=${!document} saved=${added}
      beside=${beside} />`;
  if (!document) return form;
  const usedBy = html`<${UsedBy} collection=${collection} id=${document.id} />`;
  if (collection === "directories") {
    return html`
      ${usedBy}
      <${WithAdvanced} ...${{ collection, path, document }} label=${t`Settings`} opens>
        <${DirectoryPeople} id=${document.id} beside=${beside} />
      </${WithAdvanced}>`;
  }
  const key = created?.id === document.id && created?.api_key;
  return html`
    ${key && html`<p>${t`Copy this key now. It is shown only once.`} <${Copy} text=${key} /></p>`}
    ${usedBy}<${StoredWarnings} ...${{ collection, path, document }} />${form}
    ${collection === "lists" && html`<${ListEntries} path="${path}/entries" />`}`;
}

/** A DID is its own ID. @param {{ saved: (document: Doc) => void }} properties */
function NewNumber({ saved }) {
  const submit = async (/** @type {Doc} */ { id }) =>
    saved(await save("phone_numbers", dialled(id) || id, {}, "PUT"));
  return html`
    <${Form} submit=${submit} button=${t`Save`}>
      <${Field} name="id" type="tel" label=${t`Number`} placeholder="+44 20 7946 0100" required />
    </${Form}>`;
}

/** A document of which each account has one at most. @param {{ page: Page }} properties */
export function Single({ page: { name, collection } }) {
  const path = below(collection);
  const [{ data: document, refusal }, isReady] = [useAnswer(path), useSchemas()];
  if (!isReady) return html`<${Waiting} />`;
  return html`
    <div class="page narrow">
      <header class="head">
        <div><h1>${name}</h1><p>${prose(schemas[collection].description)}.</p></div>
      </header>
      ${document && html`<${StoredWarnings} ...${{ collection, path, document }} />`}
      <div class="card">
        <${GeneratedForm} collection=${collection} path=${path} isNew=${refusal?.status === 404} />
      </div>
    </div>`;
}

/** Leads to the pages that the navigation leaves out. @param {{ pages: Page[] }} properties */
export function MoreSettings({ pages }) {
  const outbound = useDocuments("callflows")?.find(({ numbers }) => numbers?.includes("no_match"));
  const idle = useIdlePages();
  if (!useSchemas()) return html`<${Waiting} />`;
  /** @type {(path: string, name: string, about: string) => View} */
  const row = (path, name, about) => html`
    <li><a href=${path}>
      <span class="who"><strong>${name}</strong><small>${about}</small></span>
    </a></li>`;
  const link = (/** @type {Page} */ { path, name, isListed, topics, collection }) =>
    row(path, name, isListed ? topics : prose(schemas[collection].description));
  const { unused = [], others = [] } = Object.groupBy(pages, ({ path }) =>
    idle.includes(path) ? "unused" : "others",
  );
  const rare = others.filter(({ isListed }) => !isListed);
  const chooseAll = (/** @type {Changed} */ { target }) => {
    setAllPages(target.checked);
    announce();
  };
  const about = t`What happens when a phone dials an outside number`;
  return html`
    <div class="page narrow">
      <header class="head"><div><h1>${t`More settings`}</h1></div></header>
      <ul class="rows documents">
        ${outbound && row(`/numbers/${outbound.id}`, t`Outbound calls`, about)}
        ${rare.map(link)}
      </ul>
      ${
        unused.length > 0 &&
        html`<h2>${t`Not in use`}</h2><ul class="rows documents">${unused.map(link)}</ul>`
      }
      <div class="field box">
        <label for="all-pages">${t`List all pages, whether they are in use or not`}</label>
        <input id="all-pages" type="checkbox" checked=${wantsAllPages()} onChange=${chooseAll} />
      </div>
    </div>`;
}
