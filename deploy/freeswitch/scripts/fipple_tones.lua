-- Detects in-band DTMF on a leg that has not negotiated RFC 4733.
--
--   Application: lua fipple_tones.lua start|stop
--          Stop it before a bridge: the other party would get each digit twice.
--   API: lua fipple_tones.lua version

local VERSION = "fipple_tones 1"

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
  return
end

local bugs = freeswitch.API():execute("uuid_buglist", session:get_uuid())
local is_on = bugs:find("inband_dtmf", 1, true)
local sdp = session:getVariable("switch_r_sdp") or ""
if argv[1] == "stop" and is_on then
  session:execute("stop_dtmf")
elseif argv[1] == "start" and not is_on and not sdp:lower():find("telephone-event", 1, true) then
  session:execute("start_dtmf")
end
