-- Holds a caller in a slot of a parking lot until the call is picked up, and rings back the phone
-- that parked it.
--
--   Application: lua fipple_park.lua keep <lot> <place> [<seconds> <rings> <phone> [own]]
--          <place> is what valet_park takes after the lot, with dots instead of spaces. Every so
--          many seconds, the phone rings for <rings> seconds, and answering it picks up the caller,
--          who stays parked meanwhile. `own` means that this phone makes the call itself. It can
--          connect another caller with the place.
--   Application: lua fipple_park.lua connected <lot> <place> <seconds> <rings> <phone>
--          Keeps a caller whom a phone has connected with the place where it was itself.
--   Application: lua fipple_park.lua take <lot> <place>
--          Connects a phone that was reminded with the caller, if the call is still parked.
--   Application: lua fipple_park.lua announce <place>
--          Reads it out. A managed switch runs this when valet_park has chosen the place.
--   API: lua fipple_park.lua watch <uuid> <lot> <seconds> <rings> <phone> [own]
--          Finds the place of a caller who has just been parked.
--   API: lua fipple_park.lua remind <uuid> <lot> <place> <seconds> <rings> <phone> [own]
--          Rings the phone.
--   API: lua fipple_park.lua version
--
-- `keep` leaves a digit in fipple_digits. So a node knows that the switch has this script.

local VERSION = "fipple_park 1"

local ANY_PLACE = "auto.in.1.99"

-- What a phone has that was reminded and has answered.
local ANSWERED = "fipple_reminded"

-- When a caller was parked, in Unix seconds.
local PARKED_AT = "fipple_parked_at"

-- The number of whoever was parked. A phone at another switch can put somebody else behind its leg.
local PARKED_PARTY = "fipple_parked_party"

-- valet_park needs milliseconds. Until `watch` has found the slot, an attended transfer to it would
-- get no recall.
local PARKING_LOOKS_MAX, PARKING_LOOK_MS = 40, 50

-- What valet_park plays if there is nobody to retrieve.
local EMPTY_TONE = "tone_stream://%(275,10,600);%(275,100,300)"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Link, variable = Common.script("fipple_link.lua"), Common.variable_of

-- Who is at a place, and where somebody is.
local function places(lot)
  local callers, places_of = {}, {}
  local pattern = '<extension uuid="([^"]+)">([^<]+)<'
  for uuid, place in api:execute("valet_info", lot):gmatch(pattern) do
    callers[place], places_of[uuid] = uuid, place
  end
  return callers, places_of
end

-- A stream that the switch cannot play would end at once, and valet_park would begin it again and
-- again. Other music may be missing too, so a silence of two seconds follows it.
local function music()
  local own = session:getVariable("hold_music") or "silence"
  local stream = own:match("^local_stream://([^/]+)")
  local streams = "\n" .. api:execute("local_stream", "show")
  if own == "silence" or stream and not streams:find("\n" .. stream .. "[,/]")
    and not streams:find("\ndefault[,/]") then
    return "silence"
  end
  return stream and own or "file_string://" .. own .. "!silence_stream://2000"
end

-- The slot in this range whose caller has waited longest. valet_park's own `auto out` also chooses
-- slots that were vacated in the last few seconds, and then parks the person who retrieves.
local function longest_wait(lot, first, last)
  local found, earliest
  for slot, caller in pairs((places(lot))) do
    local number = tonumber(slot)
    if number and number >= first and number <= last then
      local since = tonumber(variable(caller, PARKED_AT)) or 0
      if not found or since < earliest then
        found, earliest = slot, since
      end
    end
  end
  return found
end

-- If somebody else was a moment faster, valet_park parks this call instead. The timeout ends that.
local function retrieve(lot, slot)
  session:setVariable("valet_hold_music", "silence")
  session:setVariable("valet_parking_timeout", "1")
  session:execute("valet_park", lot .. " " .. slot)
  session:setVariable("valet_parking_timeout", "")
end

local function park(lot, place, ...)
  local uuid = session:get_uuid()
  session:setVariable(PARKED_AT, api:execute("strepoch"):match("%d+"))
  session:setVariable(PARKED_PARTY, (Link.party_of(uuid)))
  session:setVariable("valet_hold_music", music())
  session:setVariable("inline_destination", "")
  if ... then
    api:execute("luarun", table.concat({ "fipple_park.lua watch", uuid, lot, ... }, " "))
  end
  -- A # would end valet_park, and the call.
  session:execute("block_dtmf")
  session:execute("valet_park", lot .. " " .. place:gsub("%.", " "))
  session:execute("unblock_dtmf")
end

-- Returns whether the call has been to the lot's home switch.
local function keep_at_home(...)
  local Home, words = Common.script("fipple_home.lua"), { ... }
  local account, features = Home.account()
  return Home.connect(account, features, features.homes, "park", function() return words end)
end

local function keep(lot, place, ...)
  Common.follow_party(session:get_uuid())
  -- Colleagues have been told the slot in which a recovered call was.
  local former = session:getVariable("fipple_recovered_slot")
  session:setVariable("fipple_recovered_slot", "")
  if former and not places(lot)[former] then
    park(lot, former, ...)
    return session:setVariable("fipple_digits", "1")
  end
  local first, last = place:match("^auto%.out%.(%d+)%.(%d+)$")
  local slot = first and longest_wait(lot, tonumber(first), tonumber(last))
  -- A caller who was parked here during an outage is retrieved here.
  if not (slot or places(lot)[place]) and keep_at_home(lot, place, ...) then
    return session:setVariable("fipple_digits", "1")
  elseif slot then
    retrieve(lot, slot)
  elseif first then
    session:execute("playback", EMPTY_TONE)
  else
    park(lot, place, ...)
  end
  session:setVariable("fipple_digits", "1")
end

-- valet_park connects two callers at one place. So if somebody else was faster, this one gets
-- another place.
local function connected(lot, place, ...)
  keep(lot, places(lot)[place] and ANY_PLACE or place, ...)
end

local function take(lot, place)
  session:setVariable(ANSWERED, "true")
  if places(lot)[place] then
    retrieve(lot, place)
  end
end

local function remind_later(uuid, lot, place, seconds, ...)
  local timer = "fipple-park-" .. lot .. "-" .. place
  local command = table.concat(
    { "lua fipple_park.lua remind", uuid, lot, place, seconds, ... }, " ")
  api:execute("sched_del", timer)
  -- The & runs it in a thread of its own, because it waits for an answer.
  api:execute("sched_api", "+" .. seconds .. " " .. timer .. " " .. command .. "&")
end

-- The slot in which a call is about to be parked; nil if it retrieves somebody instead.
local function await_place(uuid, lot)
  for _ = 1, PARKING_LOOKS_MAX do
    freeswitch.msleep(PARKING_LOOK_MS)
    local place = select(2, places(lot))[uuid]
    -- valet_park sets that variable just after it has chosen the slot.
    if place and variable(uuid, "inline_destination"):find("valet_park:", 1, true) then
      return place
    end
  end
end

local function watch(uuid, lot, seconds, rings, phone, own)
  local place = await_place(uuid, lot)
  if not place then
    return
  end
  if own then
    -- The switch lets a caller run this whom the phone connects with the place. valet_park needs a
    -- second to forget the phone.
    api:execute("uuid_setvar", uuid .. " inline_destination sleep:1000,lua:" .. table.concat(
      { "fipple_park.lua connected", lot, place, seconds, rings, phone }, " "))
  end
  remind_later(uuid, lot, place, seconds, rings, phone, own)
end

local function caller_id(caller, part)
  local own = select(part == "number" and 1 or 2, Link.party_of(caller))
  return own ~= "" and own or variable(caller, "caller_id_" .. part)
end

local function remind(uuid, lot, place, seconds, rings, phone, own)
  local caller = places(lot)[place]
  if not caller then
    return
  end
  if not (own and caller == uuid and Link.party_of(uuid) == variable(uuid, PARKED_PARTY)) then
    local leg, Inert = api:execute("create_uuid"), Common.script("fipple_inert.lua")
    local name = Inert.name("Parked " .. place .. " ", caller_id(caller, "name"))
    -- The directory sets it only after the answer, which is too late for nodes and missed calls.
    local device = api:execute("user_data", phone .. " var fipple_device"):match("^%w[%w_.-]*$")
    local settings = {
      "origination_uuid=" .. leg, "originate_timeout=" .. rings, "ignore_early_media=true",
      -- Without a caller, the switch would follow a redirection to any server.
      "outbound_redirect_fatal=true", "fipple_account=" .. variable(caller, "fipple_account"),
      "execute_on_blind_transfer_fipple='lua fipple_arrival.lua'",
      "fipple_parent=" .. caller, "fipple_device=" .. (device or ""),
      "origination_caller_id_number=" .. Inert.number(caller_id(caller, "number")),
      "origination_caller_id_name='" .. name .. "'",
    }
    api:execute("bgapi", "originate {" .. table.concat(settings, ",") .. "}user/" .. phone
      .. " '&lua(fipple_park.lua take " .. lot .. " " .. place .. ")'")
    for _ = 1, tonumber(rings) do
      freeswitch.msleep(1000)
      -- Somebody else has taken the caller, or he has hung up.
      if places(lot)[place] ~= caller then
        if variable(leg, ANSWERED) == "" then
          api:execute("uuid_kill", leg .. " ORIGINATOR_CANCEL")
        end
        return
      end
    end
  end
  remind_later(uuid, lot, place, seconds, rings, phone, own)
end

local function announce(place)
  local Prompts = Common.script("fipple_prompts.lua")
  local features = Common.script("fipple_account.lua").read(Common.variable("fipple_account"))
  for digit in place:gmatch("%d") do
    local file = Prompts.own(features, "digit-" .. digit) or "digits/" .. digit .. ".wav"
    session:execute("playback", Prompts.complete(file, Common.variable("sound_prefix")))
  end
end

local actions = {
  keep = keep, connected = connected, take = take, announce = announce, watch = watch,
  remind = remind,
}
if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif actions[argv[1]] then
  actions[argv[1]](argv[2], argv[3], argv[4], argv[5], argv[6], argv[7], argv[8])
end
