-- Follows a peer that changes the length of its packets without announcing it.
--
-- FreeSWITCH adapts only just after a response to an INVITE. If it has changed to long packets, and
-- the peer returns to short ones, it drops half of the audio.
--
--   Application: lua fipple_ptime.lua changed [<application>]
--          Runs when a leg's audio changes, inside that application.
--   API: luarun fipple_ptime.lua watch <leg>

local POLL_MS = 500

-- A peer that never settles must not be flooded.
local REINVITES_MAX = 20

-- Fewer packets in one poll are comfort noise, or the edge of a hold.
local PACKETS_MIN = 8

-- Between the closest lengths, 30 and 40 ms, the size falls by more than this.
local SHORTER = 0.85

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")

---@param leg string
---@return integer packets
---@return integer bytes
local function received(leg)
  api:execute("uuid_set_media_stats", leg)
  return tonumber(Common.variable_of(leg, "rtp_audio_in_media_packet_count")) or 0,
    tonumber(Common.variable_of(leg, "rtp_audio_in_media_bytes")) or 0
end

---@param leg string
local function watch(leg)
  local reinvites, longest, packets, bytes = 0, 0, received(leg)
  while reinvites < REINVITES_MAX and Common.exists(leg) do
    freeswitch.msleep(POLL_MS)
    local all_packets, all_bytes = received(leg)
    if all_packets - packets >= PACKETS_MIN then
      local size = (all_bytes - bytes) / (all_packets - packets)
      local is_answered = api:execute("eval", "uuid:" .. leg .. " ${Answer-State}") == "answered"
      if size < SHORTER * longest and is_answered then
        api:execute("uuid_media_reneg", leg)
        reinvites, longest = reinvites + 1, 0
      else
        longest = math.max(longest, size)
      end
    end
    packets, bytes = all_packets, all_bytes
  end
end

if argv[1] == "watch" then
  watch(argv[2])
elseif argv[1] == "changed" then
  -- Call recovery and the fence read it.
  session:setVariable("current_application", argv[2] or "")
  if Common.variable("rtp_h_X-Broken-PTIME") ~= "" and Common.variable("fipple_ptime") == "" then
    session:setVariable("fipple_ptime", "watched")
    api:execute("luarun", "fipple_ptime.lua watch " .. session:get_uuid())
  end
end
