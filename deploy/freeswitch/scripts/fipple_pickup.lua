-- Connects the call with somebody whose call rings at another phone.
--
--   Application: lua fipple_pickup.lua <lamp>...
--          Takes the call that has rung longest at these phones. They have the names that lamps
--          watch, such as 101@acme.example. If nothing rings there, the call continues.
--   API: lua fipple_pickup.lua version

local VERSION = "fipple_pickup 1"

-- What channels say before somebody answers.
local RINGING = { EARLY = true, RINGING = true }

-- What records a conversation, when somebody answers.
local RECORDING = "execute_on_pre_bridge_fipple"

-- Longer than the switch takes to bridge a caller, and to stop listing the ringing leg.
local CLAIM_SECONDS = 3

local api = freeswitch.API()

-- Whether this call is the first to pick up the caller. Until the bridge stands, a second
-- `intercept` would succeed too, and hang up on the first picker.
local function claim(caller)
  local key = "/fipplepickup/" .. caller
  if api:execute("hash", "insert_ifempty" .. key .. "/1"):sub(1, 3) ~= "+OK" then
    return false
  end
  api:execute("sched_api", "+" .. CLAIM_SECONDS .. " none hash delete" .. key)
  return true
end

-- Claims a caller whose call rings at one of these phones, and returns it with the phone's leg. The
-- list begins with the oldest channel.
local function find(lamps)
  local list = api:execute("show", "channels as json")
  local start = '{"uuid":"'
  for row in (list .. start):gmatch("(.-)" .. start) do
    local function value(name)
      return row:match('"' .. name .. '":"([^"]*)"')
    end
    local caller, leg = value("call_uuid") or "", row:match('^[^"]+')
    if lamps[value("presence_id")] and value("direction") == "outbound"
      and RINGING[value("callstate")] and caller ~= "" and caller ~= leg and claim(caller) then
      return caller, leg
    end
  end
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
else
  local lamps = {}
  for index = 1, #argv do
    lamps[argv[index]] = true
  end
  local caller, leg = find(lamps)
  if caller then
    -- The phone that rang would have recorded the call.
    local recording = api:execute("uuid_getvar", leg .. " " .. RECORDING)
    if recording:match("^lua ") then
      session:setVariable(RECORDING, recording)
    end
    -- Somebody may answer at this moment.
    session:setVariable("intercept_unbridged_only", "true")
    session:execute("intercept", caller)
  end
end
