// Everything that the driver does, in its order. Later steps use what earlier ones have made.
import { accounts } from "./accounts.mjs";
import { callflows } from "./callflows.mjs";
import { mainNumber } from "./main-number.mjs";
import { numbers } from "./numbers.mjs";
import { people } from "./people.mjs";
import { trunks } from "./trunks.mjs";
import { voicemails } from "./voicemails.mjs";
import { wallboards } from "./wallboards.mjs";
import { webhooks } from "./webhooks.mjs";

const APPS = {
  numbers,
  people,
  mainNumber,
  callflows,
  webhooks,
  voicemails,
  wallboards,
  // Switchboard shows an error for each registered device without a user.
  trunks,
  accounts,
};

export const STEPS = Object.entries(APPS).flatMap(([app, steps]) =>
  Object.entries(steps).map(([name, run]) => [`${app}: ${name}`, run]),
);
