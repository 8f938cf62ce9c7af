// Turns each <button data-fipple-call="URL"> of a web page into a call button: see
// docs/office/browsers.md. Other sites load this file, so it imports only from its own folder.
import { Call } from "./call.js";
import { Connection } from "./connection.js";

/** What the button says. A page can change each with an attribute such as `data-talking`. */
const TEXTS = {
  calling: "Calling… Hang up",
  talking: "Hang up",
  busy: "All lines are busy. Try again",
  microphone: "Allow the microphone, and try again",
  failed: "The call has failed. Try again",
};

/** How long the connection stays after a call, so that the switch confirms its end. */
const LINGERS_MS = 2000;

/** The call of this page. Null while it is being prepared. @type {Call | null | undefined} */
let call;

/** What each button has said at first. @type {WeakMap<HTMLElement, Node[]>} */
const labels = new WeakMap();

/** @param {HTMLElement} button @param {string} state */
function show(button, state) {
  if (!labels.has(button)) labels.set(button, [...button.childNodes]);
  const text = button.dataset[state] ?? TEXTS[state];
  button.replaceChildren(...(text ? [text] : labels.get(button)));
  button.dataset.state = state;
  button.ariaLive = "polite";
}

/** @param {HTMLElement} button */
async function dial(button) {
  call = null;
  show(button, "calling");
  const connection = await fetch(`${button.dataset.fippleCall}/visit`, { method: "POST" })
    .then(async (response) => Connection.open((await response.json()).data))
    .catch(() => undefined);
  if (!connection) {
    call = undefined;
    return show(button, "failed");
  }
  call = new Call(connection, button.dataset.number ?? connection.login.numbers[0], () => {
    const { state, failure } = call;
    if (state !== "ended") return show(button, state);
    call = undefined;
    setTimeout(() => connection.close(), LINGERS_MS);
    show(button, failure ? ({ 486: "busy", microphone: failure }[failure] ?? "failed") : "ready");
  });
}

addEventListener("click", ({ target }) => {
  const within = (/** @type {string} */ name) =>
    /** @type {HTMLElement} */ (/** @type {Element} */ (target).closest?.(`[data-fipple-${name}]`));
  if (within("key")) call?.audio.press(within("key").dataset.fippleKey);
  else if (within("call") && call === undefined) dial(within("call"));
  else if (within("call")) call?.hangUp();
});
addEventListener("pagehide", () => call?.hangUp());
