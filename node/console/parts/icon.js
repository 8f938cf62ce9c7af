// Icons of 24 by 24, drawn with one line. To add one, add its path.
import { html } from "../ui.js";

const PATHS = {
  book: "M6 4h13v16H6zM4 8h3M4 12h3M4 16h3M10.5 9h5M10.5 13h5",
  call:
    "M6.5 4h3l1.6 4.2-2 1.6a11 11 0 0 0 5 5l1.7-2 4.2 1.7v3A1.8 1.8 0 0 1 18 19.3 15 15 0 0 1" +
    " 4.7 6 1.8 1.8 0 0 1 6.5 4Z",
  carrier: "M12 12v9M8.5 15.5a5 5 0 1 1 7 0M6 18a8.5 8.5 0 1 1 12 0M12 12h.01",
  check: "m5 12.5 4.5 4.500L19 7.5",
  clock: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18ZM12 7v5.2l3.5 2",
  close: "m6 6 12 12M18 6 6 18",
  coin: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18ZM15 9a4 4 0 1 0 0 6M7 12h5",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  down: "m6 9 6 6 6-6",
  email: "M4 6h16v12H4zM4 7l8 6 8-6",
  fax: "M7 9V4h10v5M7 17H4V9h16v8h-3M7 14h10v6H7z",
  group:
    "M12 10a3 3 0 1 0 0-6 3 3 0 0 0 0 6ZM7 20v-2a5 5 0 0 1 10 0v2" +
    "M3 19v-2a4 4 0 0 1 2-3M21 19v-2a4 4 0 0 0-2-3",
  hangup:
    "M3 14.500c0-2 3.7-4.5 9-4.500s9 2.5 9 4.500v1.500a1 1 0 0 1-1.2 1l-3-.6a1 1 0 0" +
    " 1-.8-1v-1.700a12.5 12.5 0 0 0-8 0v1.700a1 1 0 0 1-.8 1l-3 .6A1 1 0 0 1 3 16z",
  home: "M4 11 12 4l8 7M6 9.5V20h12V9.5M10 20v-6h4v6",
  hook: "M12 5v6M9 5h6M12 11a5 5 0 1 1-5 5M7 16l-2 2M7 16l2 2",
  incoming: "M17 7 7 17M7 9v8h8",
  key: "M8 19a4 4 0 1 0 0-8 4 4 0 0 0 0 8ZM11 12l8-8M16 7l3 3",
  left: "m15 6-6 6 6 6",
  lock: "M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3",
  machines: "M4 5h16v6H4zM4 13h16v6H4zM7.5 8h.01M7.5 16h.01M11 8h5M11 16h5",
  me: "M12 12a4 4 0 1 0 0-8 4 4 0 0 0 0 8ZM5 20a7 6 0 0 1 14 0",
  menu: "M5 5h4v4H5zM5 15h4v4H5zM15 5h4v4h-4zM15 15h4v4h-4z",
  missed: "M3.5 8 10 14.5 19.5 5M13.5 5h6v6M4 19.500h16",
  more: "M5 12h.01M12 12h.01M19 12h.01",
  office: "M5 20V4h10v16M15 9h4v11M3 20h18M8.5 8h3M8.5 12h3M8.5 16h3",
  outgoing: "M7 17 17 7M9 7h8v8",
  outside: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18ZM3 12h18M12 3c4.5 5 4.5 13 0 18-4.5-5-4.5-13 0-18",
  pause: "M9 6v12M15 6v12",
  people:
    "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7ZM2.5 20c0-3.6 2.9-6 6.5-6s6.5 2.4 6.5 6M16" +
    " 4.300a3.5 3.5 0 0 1 0 6.400M18 14.500c2.1.8 3.5 2.8 3.5 5.5",
  phone: "M5 9h14v11H5zM8 9V6.5M16 9V6.5M4 6.5C8 3 16 3 20 6.5M9 13h6M9 16.5h6",
  play: "M8.5 6v12l10-6z",
  plus: "M12 5v14M5 12h14",
  price: "M4 4h8l8 8-8 8-8-8zM8.5 8.500h.01",
  pulse: "M3 12h4l3-7 4 14 3-7h4",
  queue: "M5 6h14M5 12h14M5 18h8M17 15.5 20 18l-3 2.5",
  record: "M12 19a7 7 0 1 0 0-14 7 7 0 0 0 0 14ZM12 14a2 2 0 1 0 0-4 2 2 0 0 0 0 4Z",
  redo: "m16 5 4 4-4 4M20 9H10a5.5 5.5 0 0 0 0 11h5",
  room: "M12 17a5 5 0 1 0 0-10 5 5 0 0 0 0 10ZM12 3h.01M12 21h.01M3 12h.01M21 12h.01",
  route: "M6 4v5a3 3 0 0 0 3 3h6a3 3 0 0 1 3 3v5M6 12v8M15.5 17.5 18 20l2.5-2.5",
  search: "M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13ZM15.5 15.5 20 20",
  shield: "M12 3 5 6v5c0 5 3 8 7 10 4-2 7-5 7-10V6z",
  sound: "M4 9.5v5h3.5L12 18.5v-13L7.5 9.5zM15.5 9a4.2 4.2 0 0 1 0 6M18 6.5a8 8 0 0 1 0 11",
  sum: "M17 7V4.500H7l6 7.500-6 7.500h10V17",
  text: "M4 5h16v11H10l-4 4v-4H4zM8 9h8M8 12h5",
  trash: "M5 7h14M10 7V4h4v3M7 7l1 13h8l1-13",
  undo: "M8 5 4 9l4 4M4 9h10a5.5 5.5 0 0 1 0 11H9",
  up: "m6 15 6-6 6 6",
  update: "M12 20V9M7.5 13 12 8.5 16.5 13M5 4.5h14",
  voicemail:
    "M6.5 15.500a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7ZM17.5 15.500a3.5 3.5 0 1 0 0-7 3.5 3.5 0" +
    " 0 0 0 7ZM6.5 15.500h11",
  warning: "M12 4 2.8 19.500h18.400zM12 10v4.500M12 17h.01",
};

/** @param {{ name: keyof typeof PATHS, size?: number }} properties */
export const Icon = ({ name, size = 18 }) => html`
  <svg class="icon" width=${size} height=${size} viewBox="0 0 24 24" aria-hidden="true">
    <path d=${PATHS[name]} />
  </svg>`;

/** The attributes of a button or link that shows only an icon. @param {string} label */
export const iconButton = (label, kind = "quiet") => ({
  class: `button round ${kind}`,
  title: label,
  "aria-label": label,
});
