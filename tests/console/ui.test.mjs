// Tests of ui.js, with a document that has only what ui.js needs:  node --test ui.test.mjs
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";

// ---- The document ---------------------------------------------------------------------------------

const page = { activeElement: null };

class Node {
  childNodes = [];
  parentNode = null;
  constructor(localName, namespaceURI, data) {
    Object.assign(this, { localName, namespaceURI, data });
  }
  get firstChild() {
    return this.childNodes[0] ?? null;
  }
  get lastChild() {
    return this.childNodes.at(-1) ?? null;
  }
  get nextSibling() {
    return this.parentNode?.childNodes[this.parentNode.childNodes.indexOf(this) + 1] ?? null;
  }
  get isConnected() {
    return page.body.contains(this);
  }
  contains(other) {
    return other === this || this.childNodes.some((child) => child.contains(other));
  }
  insertBefore(node, next) {
    const nodes = node.localName === "#fragment" ? [...node.childNodes] : [node];
    for (const one of nodes) {
      one.remove();
      this.childNodes.splice(next ? this.childNodes.indexOf(next) : this.childNodes.length, 0, one);
      one.parentNode = this;
    }
  }
  append(node) {
    this.insertBefore(node, null);
  }
  appendChild(node) {
    this.append(node);
    return node;
  }
  before(node) {
    this.parentNode.insertBefore(node, this);
  }
  remove() {
    if (this.contains(page.activeElement)) page.activeElement = page.body; // as browsers do
    this.parentNode?.childNodes.splice(this.parentNode.childNodes.indexOf(this), 1);
    this.parentNode = null;
  }
}

class Element extends Node {
  attributes = {};
  listeners = {};
  style = {
    setProperty: (name, value) => {
      this.style[name] = value;
    },
  };
  setAttribute(name, value) {
    this.attributes[name] = String(value);
  }
  removeAttribute(name) {
    delete this.attributes[name];
  }
  addEventListener(type, run) {
    (this.listeners[type] ??= new Set()).add(run);
  }
  send(type) {
    for (const run of this.listeners[type] ?? []) run.call(this, { type, target: this });
  }
}

Object.assign(page, {
  createTextNode: (data) => new Node("#text", undefined, data),
  createDocumentFragment: () => new Node("#fragment"),
  createElementNS: (space, name) => new Element(name, space),
  implementation: { createHTMLDocument: () => page },
  importNode(node) {
    const copy = new node.constructor(node.localName, node.namespaceURI, node.data);
    Object.assign(copy.attributes ?? {}, node.attributes);
    node.childNodes.forEach((child) => copy.append(page.importNode(child)));
    return copy;
  },
});

let frames = [];
const keys = [];
const frame = () => frames.splice(0).forEach((run) => run());
Object.assign(globalThis, {
  document: page,
  requestAnimationFrame: (run) => frames.push(run),
  cancelAnimationFrame: () => {
    frames = [];
  },
  addEventListener: (name, run) => name === "keydown" && keys.push(run),
});

const ui = await import("../../node/console/ui.js");
const { html, render, useContext, useEffect, useMemo, useRef, useState } = ui;

/** What is on the page, as markup. */
function shown(node = page.body) {
  if (node.localName === "#text") return String(node.data).replaceAll("<", "&lt;");
  const inside = node.childNodes.map(shown).join("");
  const fields = Object.entries(node.attributes)
    .map(([name, value]) => ` ${name}="${value}"`)
    .join("");
  return node === page.body ? inside : `<${node.localName}${fields}>${inside}</${node.localName}>`;
}
function find(name, node = page.body) {
  return node.childNodes.flatMap((child) => [
    ...(child.localName === name ? [child] : []),
    ...find(name, child),
  ]);
}
const draw = (markup) => {
  render(markup, page.body);
  return shown();
};

beforeEach(() => {
  page.body = new Element("body", "http://www.w3.org/1999/xhtml");
  page.activeElement = page.body;
});

// ---- Templates ------------------------------------------------------------------------------------

test("text is always text", () => {
  assert.equal(
    draw(html`<p>${"<img src=x onerror=alert(1)>"}</p>`),
    "<p>&lt;img src=x onerror=alert(1)></p>",
  );
  const data = JSON.parse('{"what":{"nodes":["x"],"made":{}},"given":[]}');
  assert.equal(draw(html`<p>${data}</p>`), "<p>[object Object]</p>");
});

test("nothing is shown for undefined, null and booleans, but 0 is", () => {
  assert.equal(draw(html`<p>${undefined}${null}${false}${true}${0}</p>`), "<p>0</p>");
});

test("addresses with scripts are refused", () => {
  const link = (href) => draw(html`<a href=${href}>x</a>`);
  assert.equal(link("/calls"), '<a href="/calls">x</a>');
  for (const bad of [
    "javascript:alert(1)",
    " JavaScript:alert(1)",
    "java\nscript:alert(1)",
    "\u0001javascript:x",
  ]) {
    assert.equal(link(bad), "<a>x</a>");
  }
  assert.equal(draw(html`<iframe srcdoc=${"<script>"} />`), "<iframe></iframe>");
  assert.equal(draw(html`<a ...${{ href: "javascript:x", title: "y" }} />`), '<a title="y"></a>');
});

test("line breaks beside tags vanish, blanks in a line stay", () => {
  assert.equal(
    draw(html`
    <p>${"a"} <i>→</i> ${"b"}
      <b>c</b>
    </p>`),
    "<p>a <i>→</i> b<b>c</b></p>",
  );
});

test("attributes: true, false, missing, and mixed with text", () => {
  assert.equal(
    draw(
      html`<b class="x ${false} ${"y"}" hidden=${true} title=${undefined}
        disabled=${false} aria-busy=${false} draggable=${true} />`,
    ),
    '<b class="x  y" hidden="" aria-busy="false" draggable="true"></b>',
  );
});

test("mistakes in a template are named", () => {
  assert.throws(() => html`<p><b></p>`, /<\/p> does not fit in <p><b><\/p>/);
  assert.throws(() => html`<p>${1}`, /<p> is not closed in <p>\$\{…\}/);
  assert.throws(() => html`<p`, /does not end/);
});

test("drawing again keeps the elements and changes the values", () => {
  const view = (text) => html`<p class=${text}><b>${text}</b></p>`;
  draw(view("one"));
  const [before] = find("b");
  assert.equal(draw(view("two")), '<p class="two"><b>two</b></p>');
  assert.equal(find("b")[0], before);
});

test("a template is SVG inside a picture, and HTML elsewhere", () => {
  const part = () => html`<a href="/" />`;
  draw(html`<svg viewBox="0 0 9 9"><g>${[1].map(part)}</g></svg>${part()}`);
  assert.deepEqual(
    find("a").map((one) => one.namespaceURI.split("/").at(-1)),
    ["svg", "xhtml"],
  );
  assert.equal(find("svg")[0].attributes.viewBox, "0 0 9 9");
});

test("styles are properties, because the security policy forbids them as attributes", () => {
  const view = (style) => html`<p style="color: red"><b style=${style} /></p>`;
  assert.equal(draw(view({ width: "1%", height: "2%" })), "<p><b></b></p>");
  draw(view({ width: "3%" }));
  const [{ style }] = find("b");
  assert.deepEqual(
    [style.width, style.height, find("p")[0].style.cssText],
    ["3%", "", "color: red"],
  );
});

// ---- Fields and events ----------------------------------------------------------------------------

test("an event calls the newest function, once", () => {
  const said = [];
  const view = (word) => html`<button onClick=${word && (() => said.push(word))} />`;
  ["one", "two"].forEach((word) => draw(view(word)));
  find("button")[0].send("click");
  draw(view(undefined));
  find("button")[0].send("click");
  assert.deepEqual(said, ["two"]);
});

test("what somebody types stays while the page around it changes", () => {
  const view = (value, calls) => html`<input value=${value} /><p>${calls}</p>`;
  draw(view("", 1));
  const [field] = find("input");
  page.activeElement = field;
  field.value = "Ad";
  draw(view("", 2));
  assert.equal(field.value, "Ad");
  draw(view("Ada", 2));
  assert.equal(field.value, "Ada");
});

test("a select gets its value after its options, which can be true and false", () => {
  let options;
  Object.defineProperty(Element.prototype, "value", {
    configurable: true,
    set() {
      options = find("option");
    },
  });
  draw(
    html`<select value=${"true"}>${[true, false].map(
      (one) => html`<option value=${one}>${one}</option>`,
    )}</select>`,
  );
  delete Element.prototype.value;
  assert.deepEqual(
    options.map((one) => one.attributes.value),
    ["true", "false"],
  );
});

test("a select gets its value after the values of its own options", () => {
  let seen;
  Object.defineProperty(Element.prototype, "value", {
    configurable: true,
    set() {
      seen = find("option")[0].attributes.value;
    },
  });
  draw(html`<select value=${"a"}><option value=${"a"}>A to Z</option></select>`);
  delete Element.prototype.value;
  assert.equal(seen, "a");
});

test("references have the element while it is there", () => {
  const ref = {};
  draw(html`<p>${html`<b ref=${ref} />`}</p>`);
  assert.equal(ref.current, find("b")[0]);
  draw("");
  assert.equal(ref.current, null);
});

// ---- Lists ----------------------------------------------------------------------------------------

const rows = (names) => html`<ul>${names.map((name) => html`<li key=${name}>${name}</li>`)}</ul>`;
const words = () =>
  find("li")
    .map((one) => one.firstChild.data)
    .join("");

test("entries with keys keep their elements in any order", () => {
  draw(rows([..."abcdef"]));
  const before = new Map(find("li").map((one) => [one.firstChild.data, one]));
  for (const order of ["fabcde", "edcba", "xbyda", "", "abc", "cab"]) {
    draw(rows([...order]));
    assert.equal(words(), order);
    if (order === "edcba")
      for (const one of find("li")) assert.equal(one, before.get(one.firstChild.data));
  }
});

test("the entry with the focus stays, and the others move around it", () => {
  draw(rows([..."abcdef"]));
  for (const order of ["fabcde", "bcdefa", "fedcba", "xaybz"]) {
    page.activeElement = find("li").find((one) => one.firstChild.data === "a");
    draw(rows([...order]));
    assert.equal(words(), order);
    assert.equal(page.activeElement.firstChild?.data, "a");
  }
});

test("the same key twice, no keys, and several elements in an entry", () => {
  draw(rows(["a", "a", "b"]));
  assert.equal(words(), "aab");
  const pairs = (all) => html`<p>${all.map((one) => html`<i key=${one} />${one}`)}</p>`;
  draw(pairs([1, 2]));
  assert.equal(draw(pairs([2, 3, 1])), "<p><i></i>2<i></i>3<i></i>1</p>");
  assert.equal(draw(html`<p>${["a", ["b", 1]]}</p>`), "<p>ab1</p>");
});

// ---- Components -----------------------------------------------------------------------------------

test("components get properties and what is inside them", () => {
  const Box = ({ name, isOpen, children }) => html`<b title=${name}>${isOpen && children}</b>`;
  assert.equal(
    draw(html`<${Box} name="x-${1}" isOpen ...${{ name: "y" }}>in <i>${"side"}</i></${Box}>`),
    '<b title="y">in <i>side</i></b>',
  );
});

test("changes are drawn once, in the next frame, and before the next key", () => {
  let [count, add] = [0];
  const Counter = () => {
    const [value, set] = useState(0);
    add = () => set(value + 1);
    count += 1;
    return html`<p>${value}</p>`;
  };
  draw(html`<${Counter} />`);
  add();
  add();
  assert.deepEqual([count, shown()], [1, "<p>0</p>"]);
  frame();
  assert.deepEqual([count, shown()], [2, "<p>1</p>"]);
  add();
  keys.forEach((run) => run());
  add();
  frame();
  assert.equal(shown(), "<p>3</p>");
});

test("a component keeps its state, and starts anew with another key or function", () => {
  const First = ({ name }) => {
    const [first] = useState(name);
    return first;
  };
  const Other = ({ name }) => name;
  const view = (name, key, Kind = First) => html`<p><${Kind} key=${key} name=${name} /></p>`;
  assert.equal(draw(view("a", 1)), "<p>a</p>");
  assert.equal(draw(view("b", 1)), "<p>a</p>");
  assert.equal(draw(view("b", 2)), "<p>b</p>");
  assert.equal(draw(view("c", 2, Other)), "<p>c</p>");
});

test("effects run after drawing, again when their needs change, and are cleaned up", () => {
  const said = [];
  const Watch = ({ id, text }) => {
    const ref = useRef();
    const long = useMemo(() => {
      said.push("memo");
      return id * 2;
    }, [id]);
    useEffect(() => {
      said.push(`on ${id} ${ref.current.localName}`);
      return () => said.push(`off ${id}`);
    }, [id]);
    return html`<b ref=${ref}>${text}${long}</b>`;
  };
  const view = (id, text) => html`<${Watch} id=${id} text=${text} />`;
  draw(view(1, "a"));
  draw(view(1, "b"));
  draw(view(2, "b"));
  draw("");
  assert.deepEqual(said, ["memo", "on 1 b", "memo", "off 1", "on 2 b", "off 2"]);
});

test("an error shows a sentence in its place, and the next change tries again", (context) => {
  context.mock.method(console, "error", () => {});
  const Bad = ({ value }) => {
    useEffect(() => {
      if (value === 2) throw new Error("late");
    }, [value]);
    return html`<b>${value.toFixed(1)}</b>`;
  };
  const view = (value) => html`<i>${value}</i><${Bad} value=${value} /><u>on</u>`;
  assert.match(
    draw(view(null)),
    /^<i><\/i><p class="refused" role="alert">This part has failed: .*null.*<\/p><u>on<\/u>$/,
  );
  assert.equal(draw(view(1)), "<i>1</i><b>1.0</b><u>on</u>");
  assert.match(draw(view(2)), /failed: late<\/p><u>on/);
  assert.match(draw(view(2)), /failed: late<\/p><u>on/);
  assert.match(draw(html`<${undefined} />!`), /failed: .*!$/);
});

test("a context has the value of the nearest provider", () => {
  const Zone = ui.createContext("UTC");
  const Clock = () => useContext(Zone);
  const inside = html`<b><${Clock} /></b>`;
  assert.equal(draw(inside), "<b>UTC</b>");
  const view = (zone) => html`<${Zone.Provider} value=${zone}>${inside}</${Zone.Provider}>`;
  assert.equal(draw(view("Paris")), "<b>Paris</b>");
  assert.equal(draw(view("Rome")), "<b>Rome</b>");
});
