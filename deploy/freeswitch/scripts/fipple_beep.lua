-- Plays one beep of the comfort tone to a caller who waits for a node: see fipple_comfort.lua.
--
--   Application: lua fipple_beep.lua <epoch> <steps done> <previous application>
--          Does nothing if the call has moved on since. A takeover cuts the beep short.
--
-- `playback` would put the tone into a recording of the call, and discard DTMF. So the channel
-- sends silence, and a media bug mixes the tone in after the recorder's bug has seen each frame.

-- A step waits behind this script, so the beep is short.
local BEEP_MS = 240
local TONE = "tone_stream://v=-15;%(" .. BEEP_MS .. ",0,400)"

-- How often it looks for a takeover. The switch writes frames only while it sleeps over 10 ms.
local POLL_MS = 40

local api, uuid = freeswitch.API(), session:get_uuid()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local epoch, done, application = argv[1], argv[2], argv[3] or ""

---@param name string
---@return string
local function variable(name)
  return session:getVariable(name) or ""
end

---@return boolean
local function is_idle()
  return session:ready() and variable("fipple_done") == done and variable("bridge_to") == ""
end

-- A recorder at the far end of a tie line or a loopback would get the tone too.
---@return boolean
local function is_recorded_elsewhere()
  return (variable("fipple_remote_leg") ~= "" or variable("other_loopback_leg_uuid") ~= "")
    and api:execute("lua", "fipple_record.lua elsewhere " .. uuid) == "true"
end

local function beep()
  local idle_silence = variable("send_silence_when_idle")
  session:setVariable("send_silence_when_idle", "-1")
  api:execute("uuid_displace", uuid .. " start " .. TONE .. " 0 mux")
  local began = Common.tick()
  for _ = 1, BEEP_MS / POLL_MS do
    session:sleep(POLL_MS)
    -- On an overloaded switch, each round takes much longer than its sleep.
    if Common.ms_since(began) >= BEEP_MS or not is_idle() or variable("fipple_epoch") ~= epoch then
      break
    end
  end
  api:execute("uuid_displace", uuid .. " stop " .. TONE)
  session:setVariable("send_silence_when_idle", idle_silence)
end

-- A node that attaches meanwhile, and the fallback, have to see that the call is only waiting.
if variable("bridge_to") == "" then
  session:setVariable("current_application", "park")
end
-- Without media, `uuid_displace` would start early media.
if is_idle() and session:mediaReady() and not is_recorded_elsewhere() then
  beep()
end
session:setVariable("current_application", application)
