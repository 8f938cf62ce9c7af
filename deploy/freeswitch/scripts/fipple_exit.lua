-- Takes a caller out of a conference after a time, or at a digit. Their callflow continues.
--
--   API: lua fipple_exit.lua leave <uuid>

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Inert = Common.script("fipple_inert.lua")

local REALM = "fipple_exit"

local function leave(uuid)
  local get = Common.variable_of
  if get(uuid, "fipple_exit") == "" then
    return
  elseif get(uuid, "current_application") == "conference" then
    local room = Inert.token(get(uuid, "conference_name"))
    api:execute("conference", room .. " hup " .. Inert.token(get(uuid, "conference_member_id")))
  else
    -- The room is on another switch.
    api:execute("uuid_kill", Inert.token(get(uuid, "signal_bond")))
  end
end

if argv[1] == "leave" then
  return leave(argv[2])
end

-- Calls `confer`, which returns when the caller has left. fipple_exit is "<seconds or 0> <digit or
-- a dash>".
return function(confer)
  local uuid = session:get_uuid()
  local seconds, digit = Common.variable("fipple_exit"):match("^(%d+) (%S)$")
  local command, group = "fipple_exit.lua leave " .. uuid, "fipple-exit-" .. uuid
  if seconds ~= "0" then
    api:execute("sched_api", ("+%s %s lua %s"):format(seconds, group, command))
  end
  if digit ~= "-" then
    session:execute("bind_digit_action", ("%s,%s,api:lua,%s"):format(REALM, digit, command))
  end
  confer()
  api:execute("sched_del", group)
  session:setVariable("fipple_exit", "")
  if digit ~= "-" then
    session:execute("clear_digit_action", REALM)
  end
end
