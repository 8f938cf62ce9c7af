-- Prepares a leg for re-INVITEs: it keeps its codec, and a trunk or PBX holds it by itself.
--
--   API: lua fipple_hold.lua request <leg>
--          Runs when a SIP message arrives, before mod_sofia reads its SDP. fipple_step.lua sets
--          this hook and the next. An application would replace the leg's current_application.
--   API: lua fipple_hold.lua bridged <leg>
--          Gives the other party both hooks.
--   API: lua fipple_hold.lua follow <leg>
--          Gives them to this leg.
--   API: luarun fipple_hold.lua pause <leg>
--          Stops the RTP while the leg holds with the address 0.0.0.0 (RFC 2543). FreeSWITCH would
--          send it to that port of its own machine, where another call may listen.

local POLL_MS = 20

-- How long a busy switch may take to read the SDP, and a lost ACK to come again.
local SDP_WAIT_MS = 1000

-- How long a leg may be silent on hold, as in the profiles.
local HOLD_TIMEOUT_MS = 1800000

local api, verb, leg = freeswitch.API(), argv[1], argv[2]
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get, set = Common.variable_of, Common.set

---@param uuid string
local function follow(uuid)
  set(uuid, "api_on_sip_extra_headers_hold", "lua fipple_hold.lua request " .. uuid)
  set(uuid, "api_before_bridge_hold", "lua fipple_hold.lua bridged " .. uuid)
end

local function prepare()
  local codec = get(leg, "sip_term_status") == "" and get(leg, "rtp_last_audio_codec_string") or ""
  if codec == "" or get(leg, "endpoint_disposition") == "EARLY MEDIA" then
    return
  end
  local others = get(leg, "global_codec_prefs") .. "," .. Common.g711():gsub(":", ",")
  set(leg, "codec_string", "=" .. codec .. "," .. others)
  set(leg, "rtp_codec_negotiation", "greedy")
  -- mod_sofia's hold would never end if the call is resumed without SDP.
  if get(leg, "sofia_profile_name"):find("^external") or get(leg, "fipple_own_hold") ~= ""
    or get(leg, "fipple_late_offer") ~= "" then
    set(leg, "rtp_disable_hold", "true")
    set(leg, "sip_unhold_nosdp", "true")
    set(leg, "media_timeout_audio", tostring(HOLD_TIMEOUT_MS))
    api:execute("luarun", "fipple_hold.lua pause " .. leg)
  end
end

-- Returns false if the time runs out.
---@param holds boolean
---@param most_ms integer
---@return boolean
local function wait_until(holds, most_ms)
  for _ = 1, most_ms / POLL_MS do
    if (get(leg, "remote_media_ip") == "0.0.0.0") == holds then
      return true
    end
    freeswitch.msleep(POLL_MS)
  end
  return false
end

local function pause()
  if not wait_until(true, SDP_WAIT_MS) or get(leg, "fipple_paused") ~= "" then
    return
  end
  set(leg, "fipple_paused", "true")
  api:execute("uuid_pause", leg .. " on")
  -- A paused leg has no media timeout.
  if not wait_until(false, HOLD_TIMEOUT_MS) then
    api:execute("uuid_kill", leg .. " MEDIA_TIMEOUT")
  end
  api:execute("uuid_pause", leg .. " off")
  set(leg, "fipple_paused", "")
end

if verb == "request" then
  prepare()
elseif verb == "bridged" then
  follow(get(leg, "signal_bond"))
elseif verb == "follow" then
  follow(leg)
elseif verb == "pause" then
  pause()
end
