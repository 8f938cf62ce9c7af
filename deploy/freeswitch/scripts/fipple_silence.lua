-- Gives a caller ringback while a carrier that has announced early media sends none (RFC 3960,
-- section 3.2).
--
--   API: luarun fipple_silence.lua <leg>

local POLL_MS = 100

-- How long early media may take to arrive.
local MEDIA_WAIT_MS = 1000

local api, leg = freeswitch.API(), argv[1]
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get = Common.variable_of

-- False after the answer and the hangup.
---@return boolean
local function is_silent()
  api:execute("uuid_set_media_stats", leg)
  return get(leg, "endpoint_disposition") == "EARLY MEDIA"
    and get(leg, "rtp_audio_in_media_packet_count") == "0"
end

freeswitch.msleep(MEDIA_WAIT_MS)
if is_silent() then
  local tone = get(get(leg, "signal_bond"), "transfer_ringback")
  tone = tone:find("^%%") and "tone_stream://" .. tone .. ";loops=-1" or tone
  api:execute("uuid_displace", leg .. " start " .. tone .. " 0 rl")
  while is_silent() do
    freeswitch.msleep(POLL_MS)
  end
  api:execute("uuid_displace", leg .. " stop " .. tone)
end
