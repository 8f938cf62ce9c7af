// Icons of 24 by 24, drawn with one line. To add one, add its path.
import { html } from "../ui.js";

const PATHS = {
  call:
    "M6.5 4h3l1.6 4.2-2 1.6a11 11 0 0 0 5 5l1.7-2 4.2 1.7v3A1.8 1.8 0 0 1 18 19.3 15 15 0 0 1" +
    " 4.7 6 1.8 1.8 0 0 1 6.5 4Z",
  check: "m5 12.5 4.5 4.500L19 7.5",
  close: "m6 6 12 12M18 6 6 18",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  hangup:
    "M3 14.500c0-2 3.7-4.5 9-4.500s9 2.5 9 4.500v1.500a1 1 0 0 1-1.2 1l-3-.6a1 1 0 0" +
    " 1-.8-1v-1.700a12.5 12.5 0 0 0-8 0v1.700a1 1 0 0 1-.8 1l-3 .6A1 1 0 0 1 3 16z",
  home: "M4 11 12 4l8 7M6 9.5V20h12V9.5M10 20v-6h4v6",
  key: "M8 19a4 4 0 1 0 0-8 4 4 0 0 0 0 8ZM11 12l8-8M16 7l3 3",
  lock: "M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3",
  missed: "M3.5 8 10 14.5 19.5 5M13.5 5h6v6M4 19.500h16",
  more: "M5 12h.01M12 12h.01M19 12h.01",
  office: "M5 20V4h10v16M15 9h4v11M3 20h18M8.5 8h3M8.5 12h3M8.5 16h3",
  people:
    "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7ZM2.5 20c0-3.6 2.9-6 6.5-6s6.5 2.4 6.5 6M16" +
    " 4.300a3.5 3.5 0 0 1 0 6.400M18 14.500c2.1.8 3.5 2.8 3.5 5.5",
  plus: "M12 5v14M5 12h14",
  search: "M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13ZM15.5 15.5 20 20",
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
