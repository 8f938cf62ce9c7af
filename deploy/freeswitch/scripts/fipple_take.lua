-- Gives a new call its first owner. `fipple_fence.lua take` does the same, but the switch compiles
-- a script each time, and that one costs it three times as much. Anything unusual is left to it.
--
--   API: lua fipple_take.lua <gate> <owner> <uuid>:1
--          The answers are those of `fipple_fence.lua take`.
--   API: lua fipple_take.lua version

local VERSION = "fipple_take 1"

local api = freeswitch.API()
local gate, owner, uuid = table.concat(argv, " "):match("^([%x.]+) (%x+) ([%w.@_-]+):1$")

local function variable(name)
  return api:execute("uuid_getvar", uuid .. " " .. name)
end

-- Has to be called with the call locked. Returns whether it has taken the call.
local function take()
  -- A new event has the switch's ID and time, and costs less than one command.
  local event = freeswitch.Event("CUSTOM")
  local core = event:getHeader("Core-UUID")
  if api:execute("hash", "select/fipple/gate." .. core) ~= gate or variable("fipple_epoch") ~= "0"
    or variable("fipple_core") ~= "_undef_" then
    return false
  end
  local now = event:getHeader("Event-Date-Timestamp"):sub(1, -7)
  api:execute("sched_del", "fipple-" .. uuid)
  api:execute("hash", "insert/fipplelease/" .. owner .. "/" .. now)
  -- Until its first step, fipple_comfort.lua looks after the call.
  api:execute("hash", "insert/fipplewaiting/" .. uuid .. "/new")
  -- The dialplan gives the calls of accounts a higher format.
  local format = variable("fipple_format") == "_undef_" and ";fipple_format=1" or ""
  return api:execute("uuid_setvar_multi", uuid .. " fipple_epoch=1;fipple_owner=" .. owner
    .. ";fipple_taken_1=" .. owner .. ":" .. now .. ":" .. uuid:sub(-8)
    .. ";fipple_core=" .. core .. format):sub(1, 3) == "+OK"
end

local function answer()
  if argv[1] == "version" then
    return "+OK " .. VERSION .. "\n"
  end
  local lock = uuid and "fipplelock/" .. uuid .. "/" .. gate
  if lock and api:execute("hash", "insert_ifempty/" .. lock):sub(1, 3) == "+OK" then
    local ran, is_taken = pcall(take)
    api:execute("hash", "delete_ifmatch/" .. lock)
    if ran and is_taken then
      return "+OK " .. uuid .. " 1\n"
    elseif not ran then
      freeswitch.consoleLog("ERR", "fipple_take.lua: " .. tostring(is_taken) .. "\n")
    end
  end
  return api:execute("lua", "fipple_fence.lua take " .. table.concat(argv, " "))
end

local reply = answer()
if stream then
  stream:write(reply)
end
