// Draws the history of a run as a sequence diagram.
const run = JSON.parse(document.querySelector("#run").textContent);
const form = document.querySelector("form");

/** How many rows are added at a time. A browser gets slow with many thousands. */
const ROWS = 400;

/** A message that took this long is marked as late, in microseconds. */
const LATE_US = 300_000;

/** These concern all calls, so no search hides them. */
const CONTEXT = ["fault", "repair", "disk", "gate", "broken"];

const { events } = run;

function element(name, text = "", className = "") {
  return Object.assign(document.createElement(name), { textContent: text, className });
}

const seconds = (us) => `${(us / 1e6).toFixed(3)} s`;

const isLost = (event) =>
  event.to && event.arrived_us === null && event.at_us + run.in_flight_us < run.end_us;

/** The grid line of a machine's lifeline. */
const lifeline = (machine) => 2 * run.machines.indexOf(machine) + 3;

function arrow(event) {
  const [from, to] = [lifeline(event.machine), lifeline(event.to)];
  const cell = element(
    "div",
    "",
    `arrow ${to < from ? "left" : ""} ${isLost(event) ? "lost" : ""}`,
  );
  const delay = event.arrived_us - event.at_us;
  const late = delay > LATE_US ? `, arrived after ${seconds(delay)}` : "";
  const fate = isLost(event) ? ", never arrived" : late;
  cell.append(
    element("small", `${event.machine} → ${event.to}${fate}: `),
    element("span", event.text),
  );
  cell.style.gridColumn = `${Math.min(from, to)} / ${Math.max(from, to)}`;
  return cell;
}

function box(event) {
  const cell = element("div", event.text, `box ${event.kind}`);
  cell.prepend(element("small", `${event.machine}${event.kind === "log" ? " logs" : ""}: `));
  cell.style.gridColumn = `${lifeline(event.machine) - 1} / span 2`;
  return cell;
}

function row(event) {
  const line = element("div", "", "row");
  const isBanner = ["fault", "repair", "broken"].includes(event.kind);
  const draw = event.to ? arrow : box;
  const cell = isBanner ? element("div", event.text, `banner ${event.kind}`) : draw(event);
  line.append(element("time", seconds(event.at_us)), cell);
  return line;
}

function chosenEvents() {
  const { search, from, until, routine, lost } = form.elements;
  const word = search.value.trim();
  const [first, last] = [from.value * 1e6, (until.value || Infinity) * 1e6];
  // "d1" must not find "d12".
  const escaped = word.replace(/\W/g, "\\$&");
  const isSubject = events.some((event) => word && event.subject === word);
  const isMachine = run.machines.includes(word);
  const pattern = new RegExp(isSubject ? `\\b${escaped}\\b` : escaped, "i");
  return events.filter((event) => {
    if (event.at_us < first || event.at_us > last) return false;
    if (CONTEXT.includes(event.kind)) return true;
    if (lost.checked && !isLost(event)) return false;
    const isGeneral = !event.subject && (event.kind === "belief" || event.name === "warning");
    if (word && isGeneral && !isMachine) return true;
    // Polling is rarely about the subject, but replication is.
    const isShown = routine.checked || !event.is_routine || (word && event.name === "documents");
    const names = [event.subject, event.machine, event.to];
    return isShown && (names.includes(word) || pattern.test(event.text));
  });
}

let shown = ROWS;

function drawEvents() {
  const chosen = chosenEvents();
  document.querySelector("#events").replaceChildren(...chosen.slice(-shown).map(row));
  document.querySelector("#earlier").hidden = chosen.length <= shown;
  const count = Math.min(shown, chosen.length);
  form.querySelector("output").textContent = `the last ${count} of ${chosen.length} events`;
}

/** What happened on the switch to the call that is searched for. */
function drawSteps() {
  const leg = form.elements.search.value.trim();
  const kinds = ["call", "answer", "epoch", "step", "application", "hangup"];
  const own = events.filter(
    (it) => it.subject === leg && kinds.includes(it.kind) && !it.is_routine,
  );
  const steps = document.querySelector("#steps");
  steps.hidden = own.length === 0;
  steps.querySelector("h2").textContent = `The steps of call ${leg} on ${own[0]?.machine}`;
  const items = own.slice(-ROWS).map((event) => {
    const item = element("li", event.text.replace(`${leg}: `, ""));
    item.prepend(element("time", seconds(event.at_us)));
    return item;
  });
  steps.querySelector("ol").replaceChildren(...items);
}

function drawHeader() {
  const { title, summary, violation, story, machines } = run;
  document.title = document.querySelector("h1").textContent = title;
  document.querySelector("#summary").textContent = summary;
  document.querySelector("#history").hidden = events.length === 0;
  const lines = violation ? [["seen", `${seconds(violation.at_us)}: ${violation.what}`]] : [];
  for (const [label, text] of [...lines, ...story]) {
    const parts = label === "seen" ? text : text.replaceAll("; ", "\n");
    document.querySelector("#story").append(element("dt", label), element("dd", parts));
  }
  document.body.style.setProperty("--machines", machines.length);
  for (const machine of machines) {
    const name = element("div", machine);
    name.style.gridColumn = `${lifeline(machine) - 1} / span 2`;
    document.querySelector("#machines").append(name);
  }
}

function draw() {
  shown = ROWS;
  drawSteps();
  drawEvents();
}

form.elements.search.value = run.subject;
const first = run.subject && events.find((event) => event.subject === run.subject);
if (first) form.elements.from.value = Math.max(0, Math.floor(first.at_us / 1e6) - 1);
form.addEventListener("input", draw);
form.addEventListener("submit", (event) => event.preventDefault());
document.querySelector("#earlier").addEventListener("click", () => {
  shown += ROWS;
  drawEvents();
});
drawHeader();
draw();
