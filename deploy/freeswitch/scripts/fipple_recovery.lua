-- Brings calls back after a crash. FreeSWITCH restores a leg from a row of its table `recovery`,
-- which is the leg's CDR in XML.
--
--   API: lua fipple_recovery.lua start
--          Runs when a self-managed switch starts, and corrects the rows that `track-calls` left.
--          Then gives each call that `sofia recover` brings back a timer for the fallback.
--   API: lua fipple_recovery.lua restore <file>
--          Restores the legs in a file, which has one row on each line. The keeper writes it.
--   API: luarun fipple_recovery.lua attend <uuid>...
--          Resumes hold music and recordings of these legs, and ends those that are left in
--          silence. The row tells it about each: see `attend`.
--   API: lua fipple_recovery.lua version

local VERSION = "fipple_recovery 1"

local LOOK_MS = 200

-- A re-INVITE times out after 32 s.
local BRIDGE_MAX_MS = 35000

-- How long a leg may stay without media if SIP does not show whether it works.
local SILENCE_MAX_MS = 15000

-- How often and how long the switch looks for calls that the operator recovers. After ten minutes,
-- a node writes their CDRs.
local AWAIT_MS = 1000
local AWAIT_MAX_MS = 600000

-- About the most that file_string takes.
local MUSIC_REPEATS = 120

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get, quoted = Common.variable_of, Common.sql_string

local function encoded(text)
  return (text:gsub("[^%w._-]", function(byte) return ("%%%02X"):format(byte:byte()) end))
end

-- Where an element's content begins and ends. A row has 12 KB, on which patterns are slow.
local function find_element(text, name)
  local _, opened = text:find("<" .. name .. ">", 1, true)
  local closed = opened and text:find("</" .. name .. ">", opened, true)
  return closed and opened + 1, closed and closed - 1
end

-- Adds the variables that a leg needs to work, and for its CDR, after a recovery.
local function corrected(row)
  local first, last = find_element(row, "variables")
  if not first then
    return row
  end
  local before, variables, after = row:sub(1, first - 1), row:sub(first, last), row:sub(last + 1)
  local function old(name)
    local from, to = find_element(variables, name)
    return from and (variables:sub(from, to):gsub("%%(%x%x)", Common.from_hex))
  end
  local function add(name, value)
    if value and not old(name) then
      variables = variables .. ("<%s>%s</%s>"):format(name, encoded(value), name)
    end
  end
  local function drop(name)
    if old(name) then
      variables = variables:gsub("<" .. name .. ">.-</" .. name .. ">", "")
    end
  end
  -- To a phone, the old SSRC with new sequence numbers can look like a replay.
  drop("rtp_use_ssrc")
  -- The re-INVITE would return the caller's own SDP, ahead of the switch's.
  drop("sip_multipart")
  -- The re-INVITE overwrites these. A transfer copies variables, so the names end like the UUID.
  local own = (old("uuid") or ""):sub(-8):gsub("[^%w]", "_")
  for _, part in ipairs({ "from", "to", "req" }) do
    add(("fipple_first_%s_%s"):format(part, own), old("sip_" .. part .. "_uri"))
  end
  add("fipple_first_created_" .. own, after:match("<created_time>(%d+)<"))
  -- The next row would have the profile of the restored bridge. The oldest one comes last.
  local profile = after:match("^.*<caller_profile>(.*)") or ""
  add("fipple_first_caller_" .. own, profile:match("<caller_id_number>([^<]*)"))
  add("fipple_first_called_" .. own, profile:match("<destination_number>([^<]*)"))
  add("fipple_first_dialed_" .. own, profile:match("<originator>.-<destination_number>([^<]*)"))
  -- The switch offers telephone-event/0, and phones then send no more DTMF.
  local payload = (old("rtp_2833_send_payload") or ""):match("^%d+$")
  if payload then
    local map = "a=rtpmap:" .. payload .. " telephone-event/"
    local rate = (old("rtp_local_sdp_str") or ""):match(map:gsub("%-", "%%-") .. "([1-9]%d+)")
    add("rtp_append_audio_sdp", map .. (rate or "8000"))
  end
  if old("current_application") == "valet_park" then
    add("fipple_recovered_slot", old("valet_lot_extension"))
  end
  return before .. variables .. after
end

-- As for a new call: without a node, it goes to the fallback.
local function arm_fallback(leg, epoch)
  if epoch ~= "" then
    api:execute("sched_api", ("+10 fipple-%s lua fipple_fallback.lua %s %s %s")
      :format(leg, leg, epoch, "fipple_fallback XML default"))
  end
end

-- The timers of these legs have died with the switch. `legs` has their UUIDs as keys.
local function await(legs)
  local began, core = Common.tick(), api:execute("global_getvar", "core_uuid")
  local missing = 0
  for _ in pairs(legs) do
    missing = missing + 1
  end
  -- The switch waits for this thread when it shuts down, and has no time of day by then.
  while missing > 0 and Common.now() and Common.ms_since(began) < AWAIT_MAX_MS do
    freeswitch.msleep(AWAIT_MS)
    for leg in api:execute("show", "channels as delim |"):gmatch("\n([%x-]+)|") do
      if legs[leg] then
        legs[leg] = nil
        missing = missing - 1
        -- In this order: if a node takes the call meanwhile, the timer has a stale epoch.
        local epoch = get(leg, "fipple_epoch")
        if get(leg, "fipple_core") ~= core then
          arm_fallback(leg, epoch)
        end
      end
    end
  end
end

local function start()
  local database, rows = freeswitch.Dbh("core"), {}
  if database:connected() then
    database:query("select uuid, metadata from recovery", function(row)
      rows[row.uuid] = row.metadata
    end)
    for uuid, row in pairs(rows) do
      database:query(("update recovery set metadata = %s where uuid = %s and metadata = %s")
        :format(quoted(corrected(row)), quoted(uuid), quoted(row)))
    end
    database:release()
  end
  await(rows)
end

local function restore(path)
  local database = freeswitch.Dbh("core")
  local is_written = database:query("begin immediate") and database:query("delete from recovery")
  for row in io.lines(path) do
    is_written = is_written and database:query(
      "insert into recovery (runtime_uuid, technology, metadata) values ('fipple', 'sofia', "
      .. quoted(corrected(row)) .. ")")
  end
  is_written = database:query("commit") and is_written
  database:release()
  -- `sofia recover` goes profile by profile, and a leg waits only 2 s for its partner.
  return is_written and "+OK " .. api:execute("fsctl", "recover") or "-ERR cannot write the rows\n"
end

-- A bridge's own hook resumes the recordings that last as long as the bridge.
local function resume_recording(leg)
  if get(leg, "fipple_record_rule"):find("^call") and get(leg, "fipple_record_paused") == "" then
    api:execute("lua", "fipple_record.lua resume " .. leg)
  end
end

local function hold_music(leg)
  local music = get(leg, "hold_music")
  music = music ~= "" and music or api:execute("global_getvar", "hold_music")
  -- A broadcast plays a file only once.
  local is_file = music:find("^/")
  return is_file and "file_string://" .. (music .. "!"):rep(MUSIC_REPEATS - 1) .. music or music
end

-- True once there is no bridge left to wait for.
local function attend_bridge(leg, waited_ms)
  local partner = get(leg, "fipple_recovered_with")
  if partner == "" then
    arm_fallback(leg, get(leg, "fipple_recovered_epoch"))
  elseif get(leg, "bridge_to") == "" then
    if Common.exists(partner) and waited_ms < BRIDGE_MAX_MS then
      return false
    end
    -- The other party has hung up during the outage.
    api:execute("uuid_kill", leg)
  elseif get(leg, "fipple_recovered_holding") ~= "" then
    -- Music that begins before the bridge is back never ends.
    Common.set(leg, "temp_hold_music", "")
    api:execute("uuid_broadcast", partner .. " " .. hold_music(leg) .. " aleg")
  end
  resume_recording(leg)
  return true
end

-- A phone that has lost its connection cannot say BYE, and after 22 minutes the SRTP packet counter
-- has rolled over without this switch.
local function end_if_silent(leg)
  if get(leg, "fipple_recovered_doubt") ~= "" then
    api:execute("uuid_set_media_stats", leg)
    -- Packets are counted even if they cannot be decrypted.
    if tonumber(get(leg, "rtp_audio_in_media_bytes")) == 0 then
      api:execute("uuid_kill", leg .. " MEDIA_TIMEOUT")
    end
  end
end

local function attend(legs)
  local began, waiting = Common.tick(), legs
  while waiting[1] do
    freeswitch.msleep(LOOK_MS)
    local rest = {}
    for _, leg in ipairs(waiting) do
      if Common.exists(leg) and not attend_bridge(leg, Common.ms_since(began)) then
        rest[#rest + 1] = leg
      end
    end
    waiting = rest
  end
  -- In short steps, because the switch waits for this thread when it shuts down.
  while Common.now() and Common.ms_since(began) < SILENCE_MAX_MS do
    freeswitch.msleep(LOOK_MS)
  end
  for _, leg in ipairs(legs) do
    end_if_silent(leg)
  end
end

local command, reply = argv[1], "+OK\n"
if command == "version" then
  reply = "+OK " .. VERSION .. "\n"
elseif command == "start" then
  start()
elseif command == "restore" and argv[2] then
  reply = restore(argv[2])
elseif command == "attend" then
  attend(Common.words_from(2))
else
  reply = "-USAGE: see fipple_recovery.lua\n"
end
if stream then
  stream:write(reply)
end
