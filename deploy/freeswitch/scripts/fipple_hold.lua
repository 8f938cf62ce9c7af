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
--          During any other hold, it waits for a resume by UPDATE.
--   Application: lua fipple_hold.lua early
--          Runs on a new trunk leg. mod_sofia ignores a 200's SDP that differs from the 183's,
--          so the hooks `response` and `answered` compare the two, and send a re-INVITE.

local POLL_MS, HELD_POLL_MS = 20, 300

-- How long a busy switch may take to read the SDP, and a lost ACK to come again.
local SDP_WAIT_MS = 1000

-- How long a leg may be silent on hold, as in the profiles.
local HOLD_TIMEOUT_MS = 1800000

-- While the switch's direction is one of these, it sends no audio.
local MUTE = { recvonly = true, inactive = true }

-- mod_sofia takes an UPDATE's SDP for an answer, and an answer of `sendrecv` never changes its own
-- direction. From each direction, the answer to this offer leads toward `sendrecv`.
local DETOUR = { inactive = "recvonly", recvonly = "inactive", sendonly = "inactive" }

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
  -- mod_sofia's hold would never end if the call is resumed without SDP.
  if get(leg, "sofia_profile_name"):find("^external") or get(leg, "fipple_own_hold") ~= ""
    or get(leg, "fipple_late_offer") ~= "" then
    -- A re-INVITE without SDP is offered all of these, and could pick a wideband one.
    others = others:gsub("OPUS[^,]*,", ""):gsub("G722,", "")
    set(leg, "rtp_disable_hold", "true")
    set(leg, "sip_unhold_nosdp", "true")
    set(leg, "media_timeout_audio", tostring(HOLD_TIMEOUT_MS))
    -- A flood of requests must not start a thread each.
    local started = get(leg, "fipple_hold_check")
    if started == "" or Common.ms_since(started) > SDP_WAIT_MS then
      set(leg, "fipple_hold_check", ("%.0f"):format(Common.tick() or 0))
      api:execute("luarun", "fipple_hold.lua pause " .. leg)
    end
  end
  set(leg, "codec_string", "=" .. codec .. "," .. others)
  set(leg, "rtp_codec_negotiation", "greedy")
end

-- Returns false if the time runs out.
---@param is_so fun(): boolean
---@param most_ms integer
---@return boolean
local function wait_until(is_so, most_ms)
  for _ = 1, most_ms / POLL_MS do
    if is_so() then
      return true
    end
    freeswitch.msleep(POLL_MS)
  end
  return false
end

local function has_no_address()
  return get(leg, "remote_media_ip") == "0.0.0.0"
end

local function pause()
  api:execute("uuid_pause", leg .. " on")
  -- A paused leg has no media timeout.
  if not wait_until(function() return not has_no_address() end, HOLD_TIMEOUT_MS) then
    api:execute("uuid_kill", leg .. " MEDIA_TIMEOUT")
  end
  api:execute("uuid_pause", leg .. " off")
end

---@param uuid string
---@param direction string
local function offer(uuid, direction)
  local before = get(uuid, "remote_audio_media_flow")
  set(uuid, "origination_audio_mode", direction)
  api:execute("uuid_media_reneg", uuid)
  wait_until(function() return get(uuid, "remote_audio_media_flow") ~= before end, SDP_WAIT_MS)
  -- Its own direction changes just after the peer's.
  freeswitch.msleep(POLL_MS)
end

-- Restarts the audio to a leg that wants it and gets none.
---@param uuid string
local function unmute(uuid)
  for _ = 1, 2 do
    -- A re-INVITE passes through this state.
    freeswitch.msleep(POLL_MS)
    local wants_audio = get(uuid, "remote_audio_media_flow") == "sendrecv"
    if not (wants_audio and MUTE[get(uuid, "audio_media_flow")]) then
      return
    end
  end
  for _ = 1, 2 do
    local detour = DETOUR[get(uuid, "audio_media_flow")]
    if detour then
      offer(uuid, detour)
    end
  end
  offer(uuid, "sendrecv")
end

local function await_resume()
  while MUTE[get(leg, "audio_media_flow")] and get(leg, "remote_audio_media_flow") ~= "sendrecv" do
    freeswitch.msleep(HELD_POLL_MS)
  end
  unmute(leg)
  -- A called party's UPDATE also sets the direction of the caller's leg.
  unmute(get(leg, "signal_bond"))
end

local function attend_hold()
  -- This also covers the requests that start no thread of their own.
  local pauses = wait_until(has_no_address, 2 * SDP_WAIT_MS)
  local mark = pauses and "fipple_paused" or "fipple_held"
  if get(leg, mark) == "" then
    set(leg, mark, "true")
    Common.try(pauses and pause or await_resume)
    set(leg, mark, "")
  end
end

-- A hash of the address, port, first codec and SRTP key in the last SDP that mod_sofia has read.
---@return string
local function remote_media()
  local sdp = get(leg, "switch_r_sdp")
  local port, payload = sdp:match("m=audio (%d+) %S+ (%d+)")
  local address, key = sdp:match(".*c=IN IP%d ([%w.:-]+)"), sdp:match("inline:([%w+/]+)")
  local parts = { address or "", port or "", payload or "", key or "" }
  return api:execute("md5", table.concat(parts, ","))
end

if verb == "request" then
  prepare()
elseif verb == "bridged" then
  follow(get(leg, "signal_bond"))
elseif verb == "follow" then
  follow(leg)
elseif verb == "pause" then
  attend_hold()
elseif verb == "early" then
  leg = session:get_uuid()
  set(leg, "api_on_pre_answer_sdp", Common.early_media_hook(leg))
elseif verb == "response" then
  set(leg, "fipple_early_media", remote_media())
  set(leg, "api_on_answer_sdp", "lua fipple_hold.lua answered " .. leg)
elseif verb == "answered" then
  set(leg, "api_on_sip_extra_headers_sdp", "")
  set(leg, "api_on_answer_sdp", "")
  local codecs = get(leg, "ep_codec_string")
  if codecs ~= "" and get(leg, "fipple_early_media") ~= remote_media() then
    api:execute("uuid_media_reneg", leg .. " =" .. codecs)
  end
end
