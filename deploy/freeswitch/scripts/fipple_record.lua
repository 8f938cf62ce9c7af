-- Records calls. Each conversation gets a file of its own, and a call that is recorded stays so
-- through transfers, pickup and parking.
--
--   Application: lua fipple_record.lua <path> <seconds> start|wait <digit>|- <file>|- [<most>]
--          Runs on a leg when a bridge begins. `start` records until the bridge ends, for so many
--          seconds at most. After half an hour, a new file begins, until the files have <most>
--          seconds together. If there is a digit, both parties can press it after `*` to pause the
--          recording, and to start it. Both hear the file.
--          As a step outside a bridge, it records until the call ends.
--   API: lua fipple_record.lua toggle <uuid> <path> <seconds> [<most>]
--   Application: lua fipple_record.lua <path> <seconds> toggle [<most>]
--          Runs when somebody has pressed the digit.
--   Application: lua fipple_record.lua end [<uuid>]
--          Runs when a recorded bridge with this party ends.
--   Application: lua fipple_record.lua leave
--          Runs when a bridge of a recorded loopback's inner half ends.
--   API: lua fipple_record.lua pause|resume <uuid>
--          A pause lasts through transfers. Resuming begins a new file. If another switch records
--          the call, the answer names the leg there.
--   API: lua fipple_record.lua yield <uuid>
--          Stops recording a call from another switch if that one has begun to.
--   API: lua fipple_record.lua elsewhere <uuid>
--          Whether what this leg hears is recorded beyond its tie line or loopback: true or false.
--   API: lua fipple_record.lua next <uuid> <path> <number> <most>
--          Begins a new file, if the file with this number is still being written.
--   API: lua fipple_record.lua tell <uuid> <file>
--          Plays the file to a leg and to the party that it talks to.
--   API: lua fipple_record.lua version
--
-- <path> ends with a number, which each file replaces with its start in Unix milliseconds: steps
-- count from 1 again after a transfer. The leg's variables fipple_recording_<number> name the
-- files, so that its CDR has them, and fipple_recorded_<number> who talks in them.

local VERSION = "fipple_record 1"

-- How long a file can be, in seconds: at 8 kHz it has 29 MB, and nodes take up to 32 MB.
local FILE_SECONDS = 1800

-- The next file begins a little earlier, so that nothing is missing in between.
local OVERLAP_SECONDS = 5

-- As long as a call is recorded at most, in seconds: a day. Only a call that has been forgotten is
-- longer.
local MOST_SECONDS = 86400

-- Longer than the two legs of a bridge are apart when they run this script.
local CLAIM_SECONDS = 3

-- Both legs of a recorded bridge get these, because either can stay in the call. Nodes clear their
-- own hook with each step that dials.
local FOLLOW, RULE, PAUSED =
  "execute_on_pre_bridge_fipple_follow", "fipple_record_rule", "fipple_record_paused"

local BRIDGE_ENDS = "execute_on_post_bridge_fipple"

-- The switch at which a call began records it, whatever happens at the next one. It says so in its
-- INVITE, and with this header of a SIP INFO: an attended transfer can begin that in mid-call.
local RECORDED_THERE = "sip_info_h_X-fipple-recorded"

-- A switch that picks up such a call learns from this header which leg is recorded.
local RECORDED_BEYOND = "sip_info_h_X-fipple-recorded-beyond"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get = Common.variable_of

local function set(legs, name, value)
  for _, leg in ipairs(legs) do
    Common.set(leg, name, value)
  end
end

-- The value of the first leg that has one.
local function any(legs, name)
  for _, leg in ipairs(legs) do
    local value = get(leg, name)
    if value ~= "" then
      return value
    end
  end
end

-- A leg, and the one that it is bridged to.
local function pair_of(leg)
  local peer = get(leg, "bridge_to")
  return { leg, peer ~= "" and peer or nil }
end

-- The same without a loopback between them.
local function parties_of(leg)
  local peer = pair_of(leg)[2]
  return { leg, peer and Common.beyond_loopback(peer) }
end

-- The first of these legs that is being recorded, and the file.
local function writer_among(legs)
  for _, leg in ipairs(legs) do
    local file = api:execute("uuid_buglist", leg):match(">([^<]*/fipple/[^/<]+/recordings/[^<]+)<")
    if file then
      return leg, file
    end
  end
end

-- The leg on another switch that records this pair, if any.
local function remote_writer(legs)
  for _, leg in ipairs(legs) do
    local remote = get(leg, "fipple_remote_leg")
    if remote ~= "" and get(leg, RECORDED_THERE) ~= "" then
      return remote
    elseif remote == "" and get(leg, RECORDED_BEYOND) ~= "" then
      return Common.script("fipple_inert.lua").token(get(leg, RECORDED_BEYOND))
    end
  end
end

local function tell_next_switch(legs)
  for _, leg in ipairs(legs) do
    local is_next = get(leg, "fipple_remote_phone") ~= "" and get(leg, "fipple_remote_leg") == ""
    if is_next and get(leg, RECORDED_BEYOND) == "" then
      set({ leg }, RECORDED_THERE, "true")
      api:execute("uuid_send_info", leg)
    end
  end
end

local function file_of(path, number)
  return path:match("^(.*)%-%d+$") .. "-" .. number .. ".wav"
end

-- Who talks, the older leg first: each as "<user>:<number in hex>:<name in hex>".
local function describe(legs)
  local function age(leg)
    local before_recovery = get(leg, "fipple_first_created_" .. leg:sub(-8):gsub("%W", "_"))
    return tonumber(before_recovery) or tonumber(get(leg, "created_time")) or 0
  end
  table.sort(legs, function(one, other) return age(one) < age(other) end)
  for index, leg in ipairs(legs) do
    local number, name = get(leg, "fipple_party_number"), get(leg, "fipple_party_name")
    local words = { get(leg, "fipple_user"), Common.to_hex(number), Common.to_hex(name) }
    legs[index] = table.concat(words, ":")
  end
  return table.concat(legs, " ")
end

local function begin_file(leg, path, seconds, most)
  local number = api:execute("strmicroepoch"):match("^(%d+)%d%d%d")
  local file = file_of(path, number)
  set({ leg }, "fipple_recording_" .. number, file)
  set({ leg }, "fipple_recorded_" .. number, describe(parties_of(leg)))
  set({ leg }, "record_sample_rate", "8000")
  api:execute("uuid_record", leg .. " start " .. file .. " " .. seconds)
  most = tonumber(most or "") or MOST_SECONDS
  if tonumber(seconds) >= FILE_SECONDS and most > FILE_SECONDS then
    local after = FILE_SECONDS - OVERLAP_SECONDS
    api:execute("sched_api", ("+%d fipple-record-%s lua fipple_record.lua next %s %s %s %d")
      :format(after, leg, leg, path, number, most - after))
  end
end

-- A rule is "bridge|call <path> <seconds> [<most>]": how long the recording lasts, and its limits.
local function start(legs, rule)
  if writer_among(legs) then
    return
  end
  local scope, path, seconds, most = rule:match("^(%S+) (%S+) (%d+) ?(%d*)$")
  -- A loopback leaves the call after a second, and the conversation continues.
  local writer = Common.beyond_loopback(legs[1]) ~= legs[1] and legs[2] or legs[1]
  if scope == "bridge" then
    set({ writer }, BRIDGE_ENDS, "lua fipple_record.lua end " .. (parties_of(writer)[2] or ""))
  else
    set({ writer }, "recording_follow_transfer", "true")
  end
  begin_file(writer, path, seconds, most)
end

local function stop(legs)
  for _, leg in ipairs(legs) do
    local _, file = writer_among({ leg })
    if file then
      api:execute("uuid_record", leg .. " stop " .. file)
    end
  end
end

local function continue(leg, path, number, most)
  local file, legs = file_of(path, number), { leg }
  -- A transfer may have passed the recording on.
  for uuid in api:execute("show", "channels as delim |"):gmatch("\n([^|\n]+)|") do
    legs[#legs + 1] = uuid
  end
  for _, uuid in ipairs(legs) do
    if api:execute("uuid_buglist", uuid):find(file, 1, true) then
      begin_file(uuid, path, math.min(tonumber(most), FILE_SECONDS), most)
      api:execute("uuid_record", uuid .. " stop " .. file)
      return
    end
  end
end

-- Nodes keep the digits of a paused leg out of the account's events. A loopback repeats them.
local function set_paused(legs, is_paused)
  set(legs, PAUSED, is_paused and "true" or "")
  for _, leg in ipairs(legs) do
    local twin = get(leg, "other_loopback_leg_uuid")
    for _, uuid in ipairs({ leg, twin ~= "" and twin or nil }) do
      local event = freeswitch.Event("CUSTOM", "fipple::digits")
      event:addHeader("Unique-ID", uuid)
      event:addHeader("Paused", tostring(is_paused))
      event:fire()
    end
  end
end

local function pause(legs)
  set_paused(legs, true)
  stop(legs)
  stop({ Common.beyond_loopback(legs[1]), parties_of(legs[1])[2] })
end

local function resume(legs)
  set_paused(legs, false)
  local rule = any(legs, RULE)
  -- A caller who is parked or in a menu is recorded again with the next bridge.
  if rule and (legs[2] or rule:find("^call")) then
    start(legs, rule)
  end
end

-- Has the later bridges of these legs recorded too.
local function follow(legs, path, seconds, announcement, most)
  set(legs, RULE, table.concat({ "bridge", path, seconds, most }, " "))
  local command = { "lua fipple_record.lua", path, seconds, "start -", announcement, most }
  set(legs, FOLLOW, table.concat(command, " "))
  tell_next_switch(legs)
end

local function toggle(leg, path, seconds, most)
  local legs = pair_of(leg)
  if writer_among(legs) then
    return pause(legs)
  elseif not any(legs, RULE) then
    follow(legs, path, seconds, "-", most)
  end
  resume(legs)
end

-- While a bridge runs, the caller's leg plays nothing by itself. So the file is mixed into what
-- both hear.
local function tell(leg, sound)
  local Prompts = Common.script("fipple_prompts.lua")
  if sound == Prompts.ANNOUNCEMENT then
    local features = Common.script("fipple_account.lua").read(get(leg, "fipple_account"))
    -- During a downgrade, that script is older than this one.
    sound = Prompts.own and Prompts.own(features, "call-recorded") or sound
  end
  local function play(uuid, file)
    file = Prompts.complete(file, get(uuid, "sound_prefix"))
    return api:execute("uuid_displace", uuid .. " start " .. file .. " 0 mux"):find("^%+OK")
  end
  for _, uuid in ipairs({ leg, get(leg, "signal_bond") }) do
    -- The account's own announcement may be missing or damaged.
    if Common.exists(uuid) and not play(uuid, sound) then
      play(uuid, Prompts.ANNOUNCEMENT)
    end
  end
end

-- Whether this run is the first for a bridge. Both legs can have hooks.
local function claim(legs)
  local pair = legs[1] < legs[2] and legs[1] .. legs[2] or legs[2] .. legs[1]
  return Common.claim("fipplerecord/" .. pair, CLAIM_SECONDS)
end

-- The outer half of a loopback, if one of these legs is the inner one. Both carry the same audio.
local function outer_loopback(legs)
  for _, leg in ipairs(legs) do
    if get(leg, "loopback_leg") == "B" then
      return get(leg, "other_loopback_leg_uuid")
    end
  end
end

local function record_bridge(legs, path, seconds, announcement, most)
  local outer = outer_loopback(legs)
  follow({ legs[1], legs[2], outer }, path, seconds, announcement, most)
  if any(legs, PAUSED) then
    pause(legs)
  elseif outer then
    -- The inner half can be transferred before the loopback has left the call.
    local far = pair_of(outer)
    set({ get(outer, "other_loopback_leg_uuid") }, BRIDGE_ENDS, "lua fipple_record.lua leave")
    if far[2] and claim(legs) then
      start(far, get(outer, RULE))
    end
  elseif claim(legs) then
    start(legs, get(legs[1], RULE))
    if announcement ~= "-" then
      -- The other party is only there in a moment, and has to hear it too.
      api:execute("sched_api", ("+1 fipple-tell-%s lua fipple_record.lua tell %s %s")
        :format(legs[1], legs[1], announcement))
    end
  end
end

-- Unlike bind_meta_app, this passes on the digits that mean nothing here.
local function bind(digit, path, seconds, most)
  local command = table.concat({ "toggle", session:get_uuid(), path, seconds, most }, " ")
  -- A new realm replaces that of an earlier bridge.
  local realm = "fipple" .. Common.now_ms()
  session:execute("bind_digit_action",
    realm .. ",*" .. digit .. ",api:lua,fipple_record.lua " .. command .. ",both")
end

local function prepare(path, seconds, action, digit, announcement, most)
  local legs = pair_of(session:get_uuid())
  if remote_writer(legs) then
    return tell_next_switch(legs)
  elseif digit ~= "-" then
    bind(digit, path, seconds, most)
  end
  if action == "start" and legs[2] then
    record_bridge(legs, path, seconds, announcement, most)
  elseif action == "start" then
    set(legs, RULE, table.concat({ "call", path, seconds, most }, " "))
    resume(legs)
  end
end

local CONTROLS = { pause = pause, resume = resume }

local function control(action, leg)
  if not Common.exists(leg) then
    return "-ERR no such channel"
  end
  local legs, has_changed = pair_of(leg), Common.script("fipple_link.lua").has_changed
  local remote = remote_writer(legs)
  if remote then
    return "+OK " .. remote
  elseif not any(legs, RULE) and (has_changed(legs[1]) or has_changed(legs[2] or leg)) then
    return "-ERR the call was transferred at another switch, which may record it"
  end
  action(legs)
  return "+OK"
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif CONTROLS[argv[1]] then
  stream:write(control(CONTROLS[argv[1]], argv[2] or "") .. "\n")
elseif argv[1] == "end" then
  -- A leg that has hung up has no UUID, and its recording ends with it.
  local legs = { (session:get_uuid()) }
  local was_loopback = Common.variable("last_bridge_to") ~= argv[2]
  if not (was_loopback and Common.variable("signal_bond") == argv[2]) then
    set(legs, BRIDGE_ENDS, "")
    stop(legs)
  end
elseif argv[1] == "leave" then
  local outer = Common.variable("other_loopback_leg_uuid")
  local far = pair_of(outer)[2]
  -- If the loopback leaves the call, that leg has its new partner already.
  stop(far and get(far, "signal_bond") == outer and { far } or {})
elseif argv[1] == "yield" then
  stop(remote_writer({ argv[2] }) and pair_of(argv[2]) or {})
elseif argv[1] == "elsewhere" then
  local twin = get(argv[2], "other_loopback_leg_uuid")
  local writer = remote_writer({ argv[2] }) or twin ~= "" and writer_among(pair_of(twin))
  stream:write(writer and "true" or "false")
elseif argv[1] == "tell" then
  tell(argv[2], argv[3])
elseif argv[1] == "next" then
  continue(argv[2], argv[3], argv[4], argv[5])
elseif argv[1] == "toggle" then
  toggle(argv[2], argv[3], argv[4], argv[5])
elseif argv[3] == "toggle" then
  toggle(session:get_uuid(), argv[1], argv[2], argv[4])
else
  prepare(argv[1], argv[2], argv[3], argv[4], argv[5], argv[6])
end
