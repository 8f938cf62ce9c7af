// Moves steps with the mouse. A press that stays in place is a click, and never becomes a drag.

/** How far the mouse has to move, and how near to a joint it has to come, in pixels. */
const [START, NEAR] = [6, 90];

/** @param {PointerEvent} event @returns {HTMLElement | undefined} */
function nearestJoint({ clientX, clientY }) {
  const distance = (/** @type {Element} */ joint) => {
    const { x, y, width, height } = joint.getBoundingClientRect();
    return Math.hypot(x + width / 2 - clientX, y + height / 2 - clientY);
  };
  const joints = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("[data-joint]")]);
  const near = joints.filter((joint) => distance(joint) < NEAR);
  return near.toSorted((one, other) => distance(one) - distance(other))[0];
}

/**
 * Tells `over` the joint under the mouse while it drags, and `drop` the last one.
 * @param {PointerEvent} press @param {(joint: string | null) => void} over
 * @param {(joint?: string) => void} drop
 */
export function drag(press, over, drop) {
  if (press.pointerType !== "mouse" || press.button) return;
  let isMoving = false;
  const moved = (/** @type {PointerEvent} */ event) => {
    isMoving ||= Math.hypot(event.clientX - press.clientX, event.clientY - press.clientY) > START;
    if (isMoving) over(nearestJoint(event)?.dataset.joint ?? null);
  };
  const released = (/** @type {PointerEvent} */ event) => {
    removeEventListener("pointermove", moved);
    if (!isMoving) return;
    // The click that follows belongs to the drag.
    const swallow = (/** @type {Event} */ click) => click.stopPropagation();
    addEventListener("click", swallow, { capture: true });
    setTimeout(() => removeEventListener("click", swallow, { capture: true }));
    drop(nearestJoint(event)?.dataset.joint);
  };
  addEventListener("pointermove", moved);
  addEventListener("pointerup", released, { once: true });
}
