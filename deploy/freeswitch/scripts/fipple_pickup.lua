-- Connects the call with somebody whose call rings at another phone.
--
--   Application: lua fipple_pickup.lua <lamp>...
--          Takes the call that has rung longest at these phones. They have the names that lamps
--          watch, such as 101@acme.example. If nothing rings there, on any switch, the call
--          continues.
--   API: lua fipple_pickup.lua version

local VERSION = "fipple_pickup 1"

-- What channels say before somebody answers.
local RINGING = { EARLY = true, RINGING = true }

-- What records a conversation, when somebody answers.
local RECORDING = "execute_on_pre_bridge_fipple"

-- Longer than the switch takes to bridge a caller, and to stop listing the ringing leg.
local CLAIM_SECONDS = 3

-- Longer than the switch takes to hand a transferred caller back when the phones stop ringing.
local HANDOVER_MS = 3000

-- `show channels` lags by up to 400 ms, and by more on a busy switch.
local LOOKS_MAX, LOOK_MS = 5, 200

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local get = Common.variable_of

-- Whether this call is the first to pick up the caller. Until the bridge stands, a second
-- `intercept` would succeed too, and hang up on the first picker.
local function claim(caller)
  return Common.claim("fipplepickup/" .. caller, CLAIM_SECONDS)
end

-- Claims a caller whose call rings at one of these phones, and returns it with the phone's leg. If
-- there is none, the third result says whether a queue at another switch rings one of them.
local function find(lamps)
  local is_offered
  for leg, value in Common.channels() do
    if lamps[value("presence_id")] and value("direction") == "outbound"
      and RINGING[value("callstate")] then
      local waiting = get(leg, "fipple_offer")
      local caller = waiting ~= "" and waiting or value("call_uuid") or ""
      if get(caller, "fipple_offered") ~= "" and waiting == "" then
        is_offered = true
      elseif caller ~= "" and caller ~= leg and claim(caller) then
        return caller, leg
      end
    end
  end
  return nil, nil, is_offered
end

-- `find`, but waits for a phone that has only just begun to ring, unless one rings elsewhere.
local function await(lamps)
  for _ = 2, LOOKS_MAX do
    local caller, leg, is_offered = find(lamps)
    if caller or is_offered then
      return caller, leg, is_offered
    end
    local Presence = Common.script("fipple_presence.lua")
    for lamp in pairs(lamps) do
      if Presence.elsewhere(lamp) == "early" then
        return nil
      end
    end
    freeswitch.msleep(LOOK_MS)
    if not session:ready() then
      return nil
    end
  end
  return find(lamps)
end

-- The phones ring for a leg that has hung up if it has transferred a caller to them. That caller
-- can only be taken once they stop: see `again` in fipple_arrival.lua.
local function take_transferred(transferor)
  local ringing, waiting = {}, nil
  for leg, value in Common.channels() do
    if api:execute("uuid_getvar", leg .. " att_xfer_kill_uuid") == transferor then
      waiting = leg
    elseif value("call_uuid") == transferor and leg ~= transferor then
      ringing[#ringing + 1] = leg
    end
  end
  if waiting then
    session:execute("answer")
    api:execute("uuid_setvar", waiting .. " fipple_picker " .. session:get_uuid())
    for _, leg in ipairs(ringing) do
      api:execute("uuid_kill", leg .. " PICKED_OFF")
    end
    session:execute("sleep", tostring(HANDOVER_MS))
  end
  return waiting
end

-- Carries the call to the switches where one of these phones rings, or whose queue rings it.
local function pick_up_elsewhere(lamps, is_offered)
  local Home, Presence = Common.script("fipple_home.lua"), Common.script("fipple_presence.lua")
  local account, features = Home.account()
  local switches, seen = {}, {}
  local function add(switch)
    if switch and not seen[switch] then
      switches[#switches + 1], seen[switch] = switch, true
    end
  end
  for _, lamp in ipairs(Common.variable("fipple_hosted") == "" and lamps or {}) do
    add((select(2, Presence.elsewhere(lamp))))
  end
  for _, home in ipairs((is_offered or switches[1]) and features.homes or {}) do
    add(home)
  end
  Home.connect(account, features, switches, "pickup", function()
    return { Common.variable("fipple_user"), table.concat(lamps, " ") }
  end)
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
else
  local lamps = {}
  for index = 1, #argv do
    lamps[argv[index]] = true
  end
  local caller, leg, is_offered = await(lamps)
  if caller then
    Common.follow_party(session:get_uuid())
    -- The phone that rang would have recorded the call.
    local recording = api:execute("uuid_getvar", leg .. " " .. RECORDING)
    if recording:match("^lua ") then
      session:setVariable(RECORDING, recording)
    end
    local queue = get(leg, "fipple_offer") ~= "" and get(leg, "fipple_offer_queue")
    if queue then
      local user = session:getVariable("fipple_user") or session:getVariable("fipple_picker_user")
      local picker = user or session:getVariable("fipple_device") or "-"
      session:execute("lua", table.concat({ "fipple_agents.lua take", queue, caller, picker }, " "))
      return session:hangup("NORMAL_CLEARING")
    elseif api:execute("uuid_exists", caller) ~= "true" and take_transferred(caller)
      or not Common.script("fipple_offer.lua").answer_other(caller) then
      return
    end
    -- Somebody may answer at this moment.
    session:setVariable("intercept_unbridged_only", "true")
    session:execute("intercept", caller)
  else
    pick_up_elsewhere(Common.words_from(1), is_offered)
  end
end
