-- Prepares a leg for re-INVITEs: it keeps its codec, and a trunk or PBX holds it by itself.
--
--   API: lua fipple_hold.lua request <leg>
--          Runs when a SIP message arrives, before mod_sofia reads its SDP. fipple_step.lua sets
--          this hook and the next. An application would replace the leg's current_application.
--   API: lua fipple_hold.lua bridged <leg>
--          Gives the other party both hooks.
--   API: lua fipple_hold.lua follow <leg>
--          Gives them to this leg.
--   API: luarun fipple_hold.lua check <leg>
--          Renegotiates after a refused offer: FreeSWITCH drops the leg's audio before it reads
--          an offer, and only a successful exchange brings it back.
--   API: luarun fipple_hold.lua pause <leg>
--          Stops the RTP while the leg holds with the address 0.0.0.0 (RFC 2543). FreeSWITCH would
--          send it to that port of its own machine, where another call may listen.
--          During any other hold, it waits for a resume by UPDATE.
--   Application: lua fipple_hold.lua early
--          Runs on a new trunk leg. mod_sofia ignores a 200's SDP that differs from the 183's,
--          so the hooks `response` and `answered` compare the two, and send a re-INVITE.

local POLL_MS, HELD_POLL_MS = 20, 300
local CHECK_POLL_MS = 100

-- How long a busy switch may take to read the SDP, and a lost ACK to come again.
local SDP_WAIT_MS = 1000

-- How long a leg may be silent on hold, as in the profiles.
local HOLD_TIMEOUT_MS = 1800000

-- Leaves a peer the time to try another offer, with which the switch's own would collide.
local SECOND_OFFER_MS = 100

-- A peer that never accepts the switch's offer must not be flooded.
local REINVITES_MAX = 20

-- What each codec costs to transcode, in rank. G.711 costs least.
local COSTS = { g722 = 1, opus = 2 }

-- While the switch's direction is one of these, it sends no audio.
local MUTE = { recvonly = true, inactive = true }

-- The switch's direction while the peer holds.
local ANSWERS = { sendonly = "recvonly", inactive = "inactive" }

-- Every negotiation sets this variable, whatever its outcome, and nothing reads it.
local NEGOTIATED = "remote_video_media_flow"

-- Only one that finds a codec sets this payload type. Call recovery needs it, so it is not cleared,
-- but marked with a leading zero.
local MATCHED = "rtp_audio_recv_pt"

-- mod_sofia takes an UPDATE's SDP for an answer, and an answer of `sendrecv` never changes its own
-- direction. From each direction, the answer to this offer leads toward `sendrecv`.
local DETOUR = { inactive = "recvonly", recvonly = "inactive", sendonly = "inactive" }

local api, verb, leg = freeswitch.API(), argv[1], argv[2]
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get, set = Common.variable_of, Common.set

---@param uuid string
local function follow(uuid)
  set(uuid, "api_on_sip_extra_headers_hold", "lua fipple_hold.lua request " .. uuid)
  set(uuid, "api_before_bridge_hold", "lua fipple_hold.lua bridged " .. uuid)
end

-- A checksum of the SDP in the last ACK that had one. The peer's text itself goes into no variable.
---@return string
local function last_ack()
  local sdp = get(leg, "sip_reinvite_sdp")
  local sum = 0
  for position = 1, #sdp do
    sum = (sum * 31 + sdp:byte(position)) % 16777213
  end
  return ("%d"):format(sum)
end

-- Whether mod_sofia has negotiated since `watch_negotiation`, and has found no codec.
---@return boolean
local function has_no_match()
  return get(leg, NEGOTIATED) ~= "" and get(leg, MATCHED):find("^0%d") ~= nil
    -- T.38 is answered later, or refused without harm.
    and not get(leg, "switch_r_sdp"):find("m=image [1-9]")
end

local function watch_negotiation()
  set(leg, NEGOTIATED, "")
  set(leg, MATCHED, "0" .. (tonumber(get(leg, MATCHED)) or 0))
end

---@param codec string such as PCMU@8000h@20i@1c
---@return integer
local function cost_of(codec)
  return COSTS[codec:match("^%w*"):lower()] or 0
end

local function prepare()
  local codec = get(leg, "sip_term_status") == "" and get(leg, "rtp_last_audio_codec_string") or ""
  if codec == "" or get(leg, "endpoint_disposition") == "EARLY MEDIA" then
    return
  end
  if has_no_match() then
    -- The peer tries again. The state to return to is still the one before its first attempt.
    set(leg, "fipple_second_offer", "true")
  else
    set(leg, "fipple_held_direction", ANSWERS[get(leg, "remote_audio_media_flow")] or "")
    watch_negotiation()
  end
  local own_sdp = get(leg, "rtp_local_sdp_str")
  if own_sdp:find("RTP/AVP") and not own_sdp:find("SAVP") then
    -- FreeSWITCH cannot start SRTP in mid-call, and would answer with 200 and no audio stream.
    set(leg, "rtp_secure_media", "forbidden")
    set(leg, "rtp_allow_crypto_in_avp", "true")
  end
  local others = get(leg, "global_codec_prefs") .. "," .. Common.g711():gsub(":", ",")
  -- mod_sofia's hold would never end if the call is resumed without SDP.
  local holds_itself = get(leg, "sofia_profile_name"):find("^external")
    or get(leg, "fipple_own_hold") ~= "" or get(leg, "fipple_late_offer") ~= ""
  if holds_itself then
    -- A wideband codec is for an offer that has no other.
    others = others:gsub("OPUS[^,]*,", ""):gsub("G722,", "") .. "," .. others
    set(leg, "fipple_narrowband", last_ack() .. ":" .. codec)
    set(leg, "rtp_disable_hold", "true")
    set(leg, "sip_unhold_nosdp", "true")
    set(leg, "media_timeout_audio", tostring(HOLD_TIMEOUT_MS))
  end
  if get(leg, "fipple_short_offer") ~= "" then
    -- That list only had to fit the first INVITE. A trunk's own list stays.
    set(leg, "absolute_codec_string", "")
  end
  set(leg, "codec_string", "=" .. codec .. "," .. others)
  set(leg, "rtp_codec_negotiation", "greedy")
  -- A flood of requests must not start threads for each.
  local started = get(leg, "fipple_hold_check")
  if started == "" or Common.ms_since(started) > SDP_WAIT_MS then
    set(leg, "fipple_hold_check", ("%.0f"):format(Common.tick() or 0))
    api:execute("luarun", "fipple_hold.lua check " .. leg)
    if holds_itself then
      api:execute("luarun", "fipple_hold.lua pause " .. leg)
    end
  end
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

-- Leads the switch's direction to `sendrecv`.
---@param uuid string
local function open_both_ways(uuid)
  for _ = 1, 2 do
    local detour = DETOUR[get(uuid, "audio_media_flow")]
    if detour then
      offer(uuid, detour)
    end
  end
  offer(uuid, "sendrecv")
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
  open_both_ways(uuid)
end

local function await_resume()
  while MUTE[get(leg, "audio_media_flow")] and get(leg, "remote_audio_media_flow") ~= "sendrecv" do
    freeswitch.msleep(HELD_POLL_MS)
  end
  unmute(leg)
  -- A called party's UPDATE also sets the direction of the caller's leg.
  unmute(get(leg, "signal_bond"))
end

-- Runs an action unless another thread does.
---@param mark string
---@param action fun()
local function run_alone(mark, action)
  if get(leg, mark) == "" then
    set(leg, mark, "true")
    Common.try(action)
    set(leg, mark, "")
  end
end

local function attend_hold()
  -- This also covers the requests that start no thread of their own.
  if wait_until(has_no_address, 2 * SDP_WAIT_MS) then
    run_alone("fipple_paused", pause)
  else
    run_alone("fipple_held", await_resume)
  end
end

-- Like any message to the leg, this waits until mod_sofia has dealt with the SDP that it is
-- reading. Accepting a hold can take seconds.
local function await_negotiation()
  api:execute("uuid_debug_media", leg .. " read off")
end

---@return boolean
local function is_refused()
  if not has_no_match() then
    return false
  end
  freeswitch.msleep(SECOND_OFFER_MS)
  await_negotiation()
  return has_no_match()
end

---@return boolean
local function may_reinvite()
  local count = (tonumber(get(leg, "fipple_reinvites")) or 0) + 1
  set(leg, "fipple_reinvites", tostring(count))
  return count <= REINVITES_MAX and Common.exists(leg)
end

-- A bridge that finds a leg without audio sleeps for five seconds. Music on hold must continue.
local function wake_bridge()
  local other = get(leg, "signal_bond")
  if get(other, "signal_bond") == leg
    and api:execute("eval", "uuid:" .. other .. " ${Channel-Call-State}") ~= "HELD" then
    api:execute("uuid_break", leg)
  end
end

local function restore()
  local direction = get(leg, "fipple_held_direction"):match("%a+") or "sendrecv"
  repeat
    if not may_reinvite() then
      return
    end
    watch_negotiation()
    set(leg, "origination_audio_mode", direction)
    api:execute("uuid_media_reneg", leg)
  until wait_until(function() return get(leg, NEGOTIATED) ~= "" end, 2 * SDP_WAIT_MS)
  await_negotiation()
  wake_bridge()
  -- The refused offer may have changed the switch's direction.
  if get(leg, "remote_audio_media_flow") == "sendrecv" and DETOUR[get(leg, "audio_media_flow")] then
    open_both_ways(leg)
  end
end

-- A re-INVITE without SDP is offered all codecs that an offer could have, and its ACK has the
-- peer's choice. Returns the previous codec if that choice makes the switch transcode needlessly.
---@return string?
local function abandoned_codec()
  local ack, codec = get(leg, "fipple_narrowband"):match("^(%d+):(.+)")
  return codec and cost_of(get(leg, "rtp_last_audio_codec_string")) > cost_of(codec)
    and ack ~= last_ack() and codec or nil
end

local function return_to_narrowband()
  local codec = abandoned_codec()
  set(leg, "fipple_narrowband", "")
  if codec and may_reinvite() then
    api:execute("uuid_media_reneg", leg .. " =" .. codec)
  end
end

local function check()
  -- This also covers the requests that start no thread of their own.
  for _ = 1, 2 * SDP_WAIT_MS / CHECK_POLL_MS do
    freeswitch.msleep(CHECK_POLL_MS)
    if is_refused() then
      run_alone("fipple_renegotiating", restore)
    elseif get(leg, "fipple_second_offer") ~= "" then
      set(leg, "fipple_second_offer", "")
      wake_bridge()
    elseif abandoned_codec() then
      run_alone("fipple_renegotiating", return_to_narrowband)
    end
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
elseif verb == "check" then
  check()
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
  if get(leg, "fipple_early_media") ~= remote_media() then
    local codecs = Common.script("fipple_offer.lua").codecs(get(leg, "ep_codec_string"))
    if codecs[1] then
      api:execute("uuid_media_reneg", leg .. " =" .. table.concat(codecs, ","))
    end
  end
end
