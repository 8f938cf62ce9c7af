-- Notes the gateways whose calls fail although they are up. This raises notices, and changes no
-- route. fipple_outside.lua and fipple_emergency.lua load this file.
--
--   API: lua fipple_outcomes.lua list
--          Answers +OK, then "<gateway> <SIP status> emergency|ordinary" for each gateway that has
--          failed an emergency call, or several other calls in a row. 100 stands for a stall.
--   API: luarun fipple_outcomes.lua works <gateway>
--          An ordinary call has got through.

-- The realm has "<ordinary failures> <emergency failures> <tick> <SIP status>" for each gateway.
local REALM = "fipple_outcomes"

-- Fewer can be one caller who redials a bad number.
local FAILURES_MIN = 3

-- How long failures count if nobody calls again.
local KEPT_MS = 86400000

-- The same if only emergency calls were refused: nobody should dial one to clear a notice.
local EMERGENCY_KEPT_MS = 3600000

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local hash = Common.realm(REALM)

local function read(gateway)
  local ordinary, emergency, tick, status =
    hash("select", gateway):match("^(%d+) (%d+) (%d+) (%d+)")
  return tonumber(ordinary or "0"), tonumber(emergency or "0"), tick, tonumber(status or "0")
end

local function is_outage(status)
  return status == 100 or status == 408 or status >= 500 and status < 600
end

local function refuses_only_emergencies(gateway)
  local ordinary, emergency, _, status = read(gateway)
  return ordinary == 0 and emergency > 0 and not is_outage(status)
end

local function works(gateway)
  if not refuses_only_emergencies(gateway) then
    hash("delete", gateway)
  end
end

---@param gateway string
---@param status integer the last response of a leg that was not answered
---@param is_emergency boolean?
local function note(gateway, status, is_emergency)
  local is_barred = status >= 401 and status <= 403 or status == 407 or status == 488
  if not (is_emergency or is_barred or is_outage(status)) then
    return works(gateway)
  end
  local ordinary, emergency = read(gateway)
  hash("insert", gateway, ("%d %d %.0f %d"):format(ordinary + (is_emergency and 0 or 1),
    emergency + (is_emergency and 1 or 0), Common.tick() or 0, status))
end

-- Also forgets what happened before a gateway last came up, as after an outage or an edit.
local function list()
  local lines = { "+OK\n" }
  for gateway in api:execute("hash_dump", "db " .. REALM):gmatch("D/" .. REALM .. "_([^/]+)/") do
    local ordinary, emergency, tick, status = read(gateway)
    local up_us = api:execute("sofia", "xmlstatus gateway " .. gateway):match("<uptime%-usec>(%d+)")
    local kept_ms = refuses_only_emergencies(gateway) and EMERGENCY_KEPT_MS or KEPT_MS
    if Common.ms_since(tick) > math.min(kept_ms, tonumber(up_us or "0") / 1000) then
      hash("delete", gateway)
    elseif emergency > 0 or ordinary >= FAILURES_MIN then
      local kind = emergency > 0 and "emergency" or "ordinary"
      lines[#lines + 1] = ("%s %d %s\n"):format(gateway, status, kind)
    end
  end
  return table.concat(lines)
end

if not (argv and (argv[0] or ""):find("fipple_outcomes.lua", 1, true)) then
  return { note = note }
elseif argv[1] == "works" and argv[2] then
  works(argv[2])
elseif stream then
  stream:write(argv[1] == "list" and list() or "-USAGE: fipple_outcomes.lua list\n")
end
