-- Detects in-band DTMF on a leg that has not negotiated RFC 4733.
--
--   Application: lua fipple_tones.lua start|stop
--          Stop it before a bridge: the other party would get each digit twice.
--   Library: returns a function that does the same, without the cost of an application.
--   API: lua fipple_tones.lua version

local VERSION = "fipple_tones 1"

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
  return
end

local api, uuid = freeswitch.API(), session:get_uuid()

---@param is_wanted boolean
local function detect(is_wanted)
  local is_on = api:execute("uuid_buglist", uuid):find("inband_dtmf", 1, true)
  if is_on and not is_wanted then
    session:execute("stop_dtmf")
  elseif is_wanted and not is_on
    and not (session:getVariable("switch_r_sdp") or ""):lower():find("telephone-event", 1, true)
  then
    session:execute("start_dtmf")
  end
end

if argv[1] == "start" or argv[1] == "stop" then
  detect(argv[1] == "start")
end
return detect
