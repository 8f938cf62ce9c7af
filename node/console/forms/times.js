// The forms for each kind of time rule.
import { t } from "../words.js";
import { HolidaysForm } from "./holidays.js";
import { NightForm } from "./night.js";
import { WeekForm } from "./week.js";

export const TIME_FORMS = { week: WeekForm, holidays: HolidaysForm, night: NightForm };

export const timeKinds = () => ({
  week: t`Opening hours`,
  holidays: t`Holidays`,
  night: t`Night service`,
});
