// `fipple demo` serves its own version of this module. No node has the demo's routes.

/** @type {boolean} */
export const isDemo = false;
