// What the trade also calls a setting or a step, by its English label.
import { t } from "../words.js";

/** @type {Record<string, string | undefined>} */
export const SYNONYMS = {
  "Ask a web server (Pivot)": t`HTTP routing, CRM lookup`,
  "BLF keys": t`Busy lamp field, Function keys, DSS, Line keys`,
  "Call barring": t`Block outbound calls, Call restrictions, Class of service, Permissions`,
  "Who still gets through": t`Boss and secretary, Call screening`,
  "Call forwarding": t`Follow me, Find me, Divert, Redirect, Twinning, Cell phone, Mobile, CFU`,
  "Call parking": t`Orbit, Valet`,
  "Call recording": t`Recording policy, Monitor, Compliance`,
  "Caller ID": t`CLI, CLIP, CID, ANI, Outgoing number`,
  "Caller ID privacy": t`CLIR, Anonymous, Hide number, Private number`,
  "Dial by name": t`Company directory, Name search`,
  "Dial tone (DISA)": t`Call through, Remote access`,
  "Do not disturb": t`DND`,
  "Group pickup": t`Call pickup, Pickup group, Intercept`,
  "Hot desking": t`Hoteling, Extension mobility, Free seating`,
  "In-call feature codes": t`On-demand recording, Pause recording, Metaflows`,
  "IP access list": t`ACL, Allowlist, Whitelist, Firewall`,
  Intercom: t`Auto-answer, Hands-free`,
  "Login password": t`Reset password, Forgot password`,
  "Maximum messages": t`Quota, Capacity, Full`,
  "Menu (IVR)": t`Auto attendant, Digital receptionist, Phone tree`,
  "Music on hold": t`MOH, Waiting music`,
  "Number patterns": t`DID range, DDI block, Wildcard, Regex`,
  Paging: t`Broadcast, PA, Overhead announcement`,
  "Press 1 to accept": t`Call confirmation, Call screening`,
  "Ring time": t`No-answer timeout, Number of rings`,
  "Route by caller": t`VIP, Boss and secretary, Caller ID routing`,
  "Text to speech": t`TTS, Read aloud`,
  "Wrap-up time": t`ACW, After-call work`,
};
