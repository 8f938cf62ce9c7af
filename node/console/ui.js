// @ts-nocheck: a slot holds values of any kind. tests/console/ui.test.mjs checks this file.
//
// Draws the pages: markup in templates, components with hooks, all changes once per frame.
//
//   const Clock = ({ since }) => html`<time>${span(useSeconds() - since)}</time>`;
//   render(html`<${Clock} since=${0} />`, document.body);
//
// A template is parsed once. Its elements are copied for each use, and from then on only the values
// in its holes are compared. On the page, a Slot is a place for one value: text, a Piece (a copied
// template), a Part (a component) or a List.

// ---- Templates ----------------------------------------------------------------------------------
// Classes and not plain objects, so that data from elsewhere can never pass for markup.
class Markup {
  constructor(what, given, key) {
    Object.assign(this, { what, given, key });
  }
}
class Call extends Markup {} // of a component, with its properties

const HOLE = "\0"; // stands for a value while a template is parsed
const TOKEN = /([^<]+)|<(\/?)([^\s/>]+)((?:"[^"]*"|[^">])*?)(\/?)>/g;
const VOID = /^(area|br|col|embed|hr|img|input|link|meta|source|track|wbr)$/;
const templates = new WeakMap();

/** Markup with values. A `key` on its first tag tells the entries of a list apart. Attributes need
 *  double quotes or none, and there are no entities: write “–”, not “&ndash;”. */
export function html(strings, ...values) {
  if (!templates.has(strings)) templates.set(strings, parse(strings.join(HOLE)));
  const template = templates.get(strings);
  return new Markup(template, values, read(template.key, values));
}

/** In a template, text is a string, a hole is the number of its value, and an array mixes both. */
function read(part, values) {
  if (Array.isArray(part))
    return part
      .map((one) => read(one, values))
      .filter((one) => one !== false)
      .join("");
  return typeof part === "number" ? values[part] : part;
}

const toTemplate = (nodes) => ({
  nodes,
  made: {},
  key: nodes[0]?.fields?.find(([name]) => name === "key")?.[1],
});

function parse(text) {
  let count = 0; // of values so far
  const split = (some) =>
    some
      .split(HOLE)
      .flatMap((one, index) => (index ? [count++, one] : one))
      .filter((one) => one !== "");
  const wrong = (why) => new SyntaxError(`${why} in ${text.replaceAll(HOLE, "${…}")}`);
  if (text.replace(TOKEN, "")) throw wrong("A tag does not end");
  const open = [{ children: [] }];
  for (const [, words, isEnd, name, fields, isEmpty] of text.matchAll(TOKEN)) {
    const around = open.at(-1);
    if (words) {
      // Line breaks beside tags and values are for the reader of the code, not for the page.
      around.children.push(...split(words.replace(/(^|\0)\s*\n\s*|\s*\n\s*(?=\0|$)/g, "$1")));
    } else if (isEnd) {
      if (name !== around.name) throw wrong(`</${name}> does not fit`);
      split(name);
      open.pop();
    } else {
      const element = { name, tag: split(name)[0], fields: [], children: [] };
      for (const [, field, value] of fields.matchAll(/([^\s=]+)(?:=("[^"]*"|\S+))?/g)) {
        const isSpread = field === `...${HOLE}`;
        const parts = isSpread ? split(HOLE) : value ? split(value.replaceAll('"', "")) : [true];
        element.fields.push([
          isSpread ? "..." : field,
          parts.length > 1 ? parts : (parts[0] ?? ""),
        ]);
      }
      around.children.push(element);
      if (!isEmpty && !VOID.test(name)) open.push(element);
    }
  }
  if (open.length > 1) throw wrong(`<${open.at(-1).name}> is not closed`);
  return toTemplate(open[0].children);
}

/**
 * The elements of a template, ready to copy, and its holes with the way to each. A template for a
 * part of a picture does not say that it is SVG, so `space` comes from the place where it is used.
 */
function make({ nodes }, space) {
  // In a document of its own, so that nothing loads or plays before it is on the page.
  const paper = document.implementation.createHTMLDocument("");
  const [sheet, holes] = [paper.createDocumentFragment(), []];
  const add = (node, parent, path) => {
    if (typeof (node.tag ?? node) === "number") {
      holes.push({ path, part: node, inner: node.children?.length && toTemplate(node.children) });
      return parent.append(paper.createTextNode(""));
    }
    if (typeof node === "string") return parent.append(paper.createTextNode(node));
    const element = paper.createElementNS(
      node.tag === "svg" ? "http://www.w3.org/2000/svg" : (parent.namespaceURI ?? space),
      node.tag,
    );
    for (const [name, part] of node.fields.filter(([name]) => name !== "key")) {
      // The security policy forbids styles in attributes, but allows them as properties.
      if (typeof part === "object" || typeof part === "number" || name === "style")
        holes.push({ path, name, part, tag: node.tag });
      else element.setAttribute(name, part === true ? "" : part);
    }
    node.children.forEach((child, index) => add(child, element, [...path, index]));
    return parent.append(element);
  };
  nodes.forEach((node, index) => add(node, sheet, [index]));
  // A select needs its options, and their values, before its own.
  const turn = ({ name, tag }) => (name !== "value" ? 0 : tag === "select" ? 2 : 1);
  return { sheet, holes: holes.sort((a, b) => turn(a) - turn(b)) };
}

// ---- Attributes, events and references ----------------------------------------------------------
const actions = Symbol("what to do on events");
function act(event) {
  this[actions][event.type]?.call?.(this, event);
  // A browser can fill in several fields within one frame.
  if (waiting.size && this === event.target && ["input", "change"].includes(event.type)) flush();
}
const point = (ref, node) => {
  if (ref) ref.current = node;
};

function put(node, name, value, last) {
  if (
    name === "checked" ||
    (name === "value" && /^(input|select|textarea)$/.test(node.localName))
  ) {
    // What somebody is typing stays, unless the page has a new value.
    if ((value !== last || node !== document.activeElement) && node[name] !== value)
      node[name] = value ?? "";
  } else if (name === "...") {
    for (const one of Object.keys({ ...last, ...value })) put(node, one, value?.[one], last?.[one]);
  } else if (value === last) {
    return;
  } else if (name === "ref") {
    point(last, null);
    point(value, node);
  } else if (/^on/i.test(name)) {
    const type = name.slice(2).toLowerCase();
    node.addEventListener(type, act); // adding the same function again does nothing
    (node[actions] ??= {})[type] = value;
  } else if (name === "style") {
    if (typeof value === "string") node.style.cssText = value;
    else
      for (const one of Object.keys({ ...last, ...value }))
        node.style.setProperty(one, value?.[one] ?? "");
  } else {
    // There is aria-pressed="false", but a disabled="false" would disable.
    const isFlag = typeof value === "boolean" && !/-|^(value|draggable|spellcheck)$/.test(name);
    if ((isFlag && !value) || value === undefined || value === null || isScript(name, value))
      node.removeAttribute(name);
    else node.setAttribute(name, isFlag ? "" : value);
  }
}

/** Browsers skip blanks and control characters in addresses, so these must not hide a script. */
const isScript = (name, value) =>
  /^srcdoc$/i.test(name) ||
  (/^(href|src|action|formaction|data|xlink:href)$/i.test(name) &&
    /^javascript:/i.test(String(value).replace(/[\0- ]/g, "")));

// ---- Places on the page -------------------------------------------------------------------------
/** A place for one value. It ends with a text node, which also shows the value if that is text. */
class Slot {
  constructor(end, owner) {
    Object.assign(this, { end, owner });
  } // the owner is the component around it
  set(value) {
    const { last } = this;
    if (value === last && !(value instanceof Object)) return;
    const Kind = kinds.get(value?.constructor);
    if (
      !Kind ||
      last?.constructor !== value.constructor ||
      last.what !== value.what ||
      last.key !== value.key
    ) {
      if (Kind || this.held) this.clear();
      if (Kind) this.held = new Kind(this, value);
      else this.end.data = typeof value === "boolean" ? "" : (value ?? "");
    }
    this.last = value;
    this.held?.update(value);
  }
  first() {
    return this.held?.first() ?? this.end;
  }
  *nodes() {
    for (let node = this.first(); node !== this.end; node = node.nextSibling) yield node;
  }
  clear() {
    this.held?.stop();
    Array.from(this.nodes()).forEach((node) => node.remove());
    this.held = this.last = undefined;
    this.end.data = "";
  }
  stop() {
    this.held?.stop();
  }
}

/** A copied template: elements, and slots between them. */
class Piece {
  constructor(slot, { what }) {
    const space = slot.end.parentNode.namespaceURI;
    const { sheet, holes } = (what.made[space] ??= make(what, space));
    const copy = document.importNode(sheet, true);
    this.holes = holes.map(({ path, name, part, inner }) => {
      const node = path.reduce((parent, index) => parent.childNodes[index], copy);
      return { name, part, inner, node, slot: name ? undefined : new Slot(node, slot.owner) };
    });
    this.head = copy.firstChild;
    this.headSlot = this.head === this.holes[0]?.node ? this.holes[0].slot : undefined;
    slot.end.before(copy);
  }
  update({ given }) {
    for (const hole of this.holes) {
      const { name, part, inner, node, slot, last } = hole;
      if (slot) slot.set(part.fields ? toCall(part, inner, given) : given[part]);
      else put(node, name, (hole.last = read(part, given)), last);
    }
  }
  first() {
    return this.headSlot?.first() ?? this.head;
  }
  stop() {
    for (const { name, slot, last } of this.holes)
      if (slot) slot.stop();
      else if (name === "ref") point(last, null);
  }
}

function toCall({ tag, fields }, inner, values) {
  const { key, ...properties } = Object.assign(
    {},
    ...fields.map(([name, part]) =>
      name === "..." ? values[part] : { [name]: read(part, values) },
    ),
  );
  if (inner) properties.children = new Markup(inner, values);
  return new Call(values[tag], properties, key);
}

/** The entries of an array, each in a slot of its own. Without keys, their positions count. */
class List {
  constructor(slot) {
    Object.assign(this, { slot, items: new Map() });
  }
  update(values) {
    const items = new Map();
    for (const [index, value] of values.entries()) {
      let key = value?.key === undefined ? index : `${value.key}`;
      while (items.has(key)) key += "+";
      items.set(key, this.items.get(key) ?? new Slot(document.createTextNode(""), this.slot.owner));
    }
    for (const [key, item] of this.items)
      if (!items.has(key)) {
        item.clear();
        item.end.remove();
      }
    this.items = items;
    const all = [...items.values()];
    if (all.some(({ place }, index) => place !== index)) arrange(all, this.slot.end);
    all.forEach((item, index) => {
      item.place = index;
      item.set(values[index]);
    });
  }
  first() {
    return this.items.values().next().value?.first();
  }
  stop() {
    for (const item of this.items.values()) item.stop();
  }
}

/**
 * Moves as few entries as possible: the longest row whose old places rise stays. An entry that
 * moves can lose the focus, so the one that has it always belongs to that row.
 */
function arrange(items, end) {
  const focused = items.findIndex((item) =>
    [...item.nodes()].some((node) => node.contains(document.activeElement)),
  );
  // lasts[n] is the last entry of the best row of n + 1.
  const [lasts, links, stay] = [[], [], new Set()];
  items.forEach(({ place }, index) => {
    if (place === undefined || (index - focused) * (place - items[focused]?.place) < 0) return;
    const length = lasts.findLastIndex((last) => items[last].place < place) + 1;
    links[index] = lasts[length - 1];
    lasts[length] = index;
  });
  for (let index = lasts.at(-1); index !== undefined; index = links[index]) stay.add(items[index]);
  for (const item of items.toReversed()) {
    // moveBefore is newer than 2024. With it, sound plays on and scrolled boxes stay scrolled.
    const way =
      end.isConnected && item.end.isConnected && end.parentNode.moveBefore
        ? "moveBefore"
        : "insertBefore";
    if (!stay.has(item))
      for (const node of [...item.nodes(), item.end]) end.parentNode[way](node, end);
    end = item.first();
  }
}

// ---- Components ---------------------------------------------------------------------------------
let current; // the component that is being drawn
let frame; // the browser's number for the next drawing
const waiting = new Set(); // components whose state has changed
const drawn = []; // components whose effects are due, inner ones first
let sorry = (error) => html`
  <p class="refused" role="alert">This part has failed: ${error?.message ?? error}</p>`;

/**
 * A component: a slot that fills itself, again when its state changes or what is around it is
 * drawn.
 */
class Part extends Slot {
  constructor({ end, owner }, { what }) {
    super(end);
    Object.assign(this, {
      owner: this,
      outer: owner,
      depth: (owner?.depth ?? 0) + 1,
      component: what,
      cells: [],
    });
  }
  update({ given }) {
    this.given = given;
    this.draw();
  }
  draw() {
    waiting.delete(this);
    this.attempt(() => {
      [current, this.count] = [this, 0];
      const result = this.component.call(undefined, this.given);
      current = undefined;
      this.set(result);
      drawn.push(this);
    });
  }
  settle() {
    this.attempt(() => {
      for (const cell of this.cells.filter(({ due }) => due)) {
        const { stop, due } = cell;
        Object.assign(cell, { due: undefined, stop: undefined, needs: undefined });
        stop?.call?.();
        Object.assign(cell, { stop: due.run(), needs: due.needs });
      }
    });
  }
  /** An error stays where it happens: a sentence appears there, and the next change tries again. */
  attempt(action) {
    try {
      action();
    } catch (error) {
      console.error(error);
      current = undefined;
      for (const cell of this.cells) cell.due = undefined;
      this.clear();
      this.set(sorry(error));
    }
  }
  stop() {
    super.stop();
    waiting.delete(this);
    for (const { stop } of this.cells.splice(0))
      try {
        stop?.call?.();
      } catch (error) {
        console.error(error);
      }
    this.isGone = true;
  }
}

const kinds = new Map([
  [Markup, Piece],
  [Call, Part],
  [Array, List],
]); // what shows which value
const settle = () => drawn.splice(0).forEach((part) => part.settle());

function later(part) {
  if (!part.isGone) waiting.add(part);
  frame ??= requestAnimationFrame(flush);
}

function flush() {
  cancelAnimationFrame(frame);
  frame = undefined;
  // Outer ones first: they often draw the inner ones, too.
  for (const part of [...waiting].sort((a, b) => a.depth - b.depth))
    if (waiting.has(part)) part.draw();
  settle();
}

// Two keys can come within one frame. The second must meet what the first has done.
for (const name of ["keydown", "pointerdown", "pointerup"])
  addEventListener(name, () => waiting.size && flush(), true);

const roots = new WeakMap(); // the slots that render has made

/**
 * Shows markup at the end of an element. `failed` makes the sentence in place of a failed
 * component.
 */
export function render(markup, element, failed = sorry) {
  sorry = failed;
  const slot = roots.get(element) ?? new Slot(element.appendChild(document.createTextNode("")));
  roots.set(element, slot);
  slot.set(markup);
  settle();
}

export const Fragment = ({ children }) => children;

// ---- Hooks: what a component keeps, found by the order of the calls -----------------------------
const cell = () => (current.cells[current.count++] ??= {});

export function useState(first) {
  const [own, part] = [cell(), current];
  if (!own.set) own.value = typeof first === "function" ? first() : first;
  own.set ??= (next) => {
    const value = typeof next === "function" ? next(own.value) : next;
    if (!Object.is(value, own.value)) later(part);
    own.value = value;
  };
  return [own.value, own.set];
}

/**
 * Runs after drawing if one of `needs` has changed. What it returns runs before the next time, and
 * at the end.
 */
export function useEffect(run, needs) {
  const own = cell();
  if (!isSame(needs, own.needs)) own.due = { run, needs };
}

const isSame = (needs, before) =>
  needs &&
  before?.length === needs.length &&
  needs.every((one, index) => Object.is(one, before[index]));

export function useMemo(make, needs) {
  const own = cell();
  if (!isSame(needs, own.needs)) Object.assign(own, { value: make(), needs });
  return own.value;
}

export const useCallback = (run, needs) => useMemo(() => run, needs);
export const useRef = (first) => useMemo(() => ({ current: first }), []);

/** A value for every component inside <${context.Provider} value=${…}>. */
export const createContext = (usual) => ({ usual, Provider: ({ children }) => children });

export function useContext({ Provider, usual }) {
  let part = current;
  while (part && part.component !== Provider) part = part.outer;
  return part ? part.given.value : usual;
}
