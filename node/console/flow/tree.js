// Draws a callflow as a tree. Nothing in it can be placed wrongly, or get lost.
import { Icon } from "../parts/icon.js";
import { formatNumber } from "../phone-numbers.js";
import { html, useEffect, useRef, useState } from "../ui.js";
import { t } from "../words.js";
import { drag } from "./drag.js";
import { at, key } from "./edit.js";
import { armsOf, faultOf, kindOf } from "./steps.js";

/** A wide tree shrinks this far. Smaller words would be hard to read. */
const ZOOM_MIN = 0.75;

const ARROWS = { ArrowUp: [0, -1], ArrowDown: [0, 1], ArrowLeft: [-1, 0], ArrowRight: [1, 0] };

/**
 * `places` are those on the way of a call.
 * @typedef {object} Editing
 * @property {Step | undefined} flow
 * @property {Things} things
 * @property {(step: Step) => Record<string, string>} problemsOf
 * @property {Set<string>} places
 * @property {string[] | undefined} chosen
 * @property {(place: string[]) => void} choose
 * @property {(place: string[]) => void} add
 * @property {(place: string[]) => void} remove
 * @property {(from: string[], to: string[]) => void} move
 */

/** @typedef {{ tree: Editing & { target?: string, press: Function }, place: string[] }} Part */

/** @param {string} name */
const placeOf = (name) => (name ? name.split("/") : []);

/** Moves the focus to the next step as it looks on the screen. @param {Element} card */
function walk(card, /** @type {number[]} */ [right, down]) {
  const centre = (/** @type {Element} */ one) => {
    const { x, y, width, height } = one.getBoundingClientRect();
    return [x + width / 2, y + height / 2];
  };
  const distance = (/** @type {Element} */ other) => {
    const [x, y] = centre(other).map((value, axis) => value - centre(card)[axis]);
    const ahead = x * right + y * down;
    return ahead > 4 ? ahead + 2.5 * Math.abs(x * down + y * right) : Infinity;
  };
  const cards = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("[data-place]")]);
  const ahead = cards.filter((other) => distance(other) < Infinity);
  ahead.toSorted((one, other) => distance(one) - distance(other))[0]?.focus();
}

/** @param {Editing} editing */
export function Tree(editing) {
  const [canvas, latest, [target, setTarget]] = [useRef(), useRef(), useState()];
  latest.current = editing;
  useEffect(() => {
    const [around, tree] = [canvas.current, canvas.current.firstElementChild];
    const fit = () => {
      tree.style.zoom = 1;
      tree.style.zoom = Math.max(ZOOM_MIN, Math.min(1, around.clientWidth / tree.offsetWidth));
    };
    const observer = new ResizeObserver(fit);
    observer.observe(around);
    return () => observer.disconnect();
  }, [editing.flow]);
  const press = (/** @type {PointerEvent} */ event, /** @type {string[]} */ place) =>
    drag(event, setTarget, (joint) => {
      setTarget(undefined);
      if (joint !== undefined) latest.current.move(place, placeOf(joint));
    });
  const pressed = (/** @type {KeyboardEvent & { target: HTMLElement }} */ event) => {
    const name = event.target.dataset.place;
    const actions = { a: editing.add, "+": editing.add, Delete: editing.remove };
    if (name === undefined || event.ctrlKey || event.metaKey) return;
    if (!ARROWS[event.key] && !actions[event.key]) return;
    event.preventDefault();
    if (ARROWS[event.key]) walk(event.target, ARROWS[event.key]);
    else actions[event.key](placeOf(name));
  };
  const tree = { ...editing, target, press };
  return html`
    <div class=${target === undefined ? "canvas" : "canvas dragging"} ref=${canvas}
      onKeyDown=${pressed}>
      <div class="tree">
        <div class="start">${t`Somebody calls`}</div>
        <${Branch} tree=${tree} place=${[]} />
      </div>
    </div>`;
}

/** A joint, and all below it. @param {Part & { label?: string, empty?: string }} properties */
function Branch({ tree, place, label, empty }) {
  const [step, name] = [at(tree.flow, place), key(place)];
  const isOn = tree.places.has(name);
  return html`
    <div class="joint" data-joint=${name} data-on=${isOn} data-near=${tree.target === name}>
      ${label && html`<span class="after">${label}</span>`}
      ${
        step &&
        html`
        <button onClick=${() => tree.add(place)} aria-label=${t`Add a step here`} tabindex="-1">
          <${Icon} name="plus" size="14" />
        </button>`
      }
    </div>
    ${
      step
        ? html`<${Step} tree=${tree} place=${place} />`
        : html`
        <button class="end" data-place=${name} data-on=${isOn} onClick=${() => tree.add(place)}>
          <${Icon} name="plus" size="14" />${empty ?? t`The call ends`}
        </button>`
    }`;
}

/** @param {Part} properties */
function Step({ tree, place }) {
  const [step, name, { things }] = [at(tree.flow, place), key(place), tree];
  const [kind, arms] = [kindOf(step), armsOf(step, things)];
  const fault = faultOf(step, things) || Object.values(tree.problemsOf(step))[0];
  const detail = step.data.skip_module ? t`Calls skip this step.` : kind.detail?.(step, things);
  const arm = (/** @type {Arm} */ { branch, label, detail, empty }) => html`
    <div class="arm" key=${branch} role="group" aria-label=${label}
      data-on=${tree.places.has(key([...place, branch]))}>
      <div class="when"><strong>${label}</strong><small>${detail}</small></div>
      <${Branch} tree=${tree} place=${[...place, branch]} empty=${empty} />
    </div>`;
  return html`
    <button class="step" data-place=${name} data-on=${tree.places.has(name)}
      aria-pressed=${Boolean(tree.chosen) && key(tree.chosen) === name}
      onPointerDown=${(event) => tree.press(event, place)} onClick=${() => tree.choose(place)}>
      <span class="badge ${kind.tone}"><${Icon} name=${kind.icon} size="16" /></span>
      <span>
        <strong>${formatNumber(kind.title(step, things))}</strong>
        <small class=${fault ? "fault" : ""}>${fault || detail}</small>
      </span>
    </button>
    ${
      arms
        ? html`<div class="stem" /><div class="arms">${arms.map(arm)}</div>`
        : (!kind.isLast || step.children._) &&
          html`<${Branch} tree=${tree} place=${[...place, "_"]}
            label=${kind.after ?? kind.failure} />`
    }`;
}
