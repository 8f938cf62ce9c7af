-- Asks a question that the caller can answer in words. A node transcribes them afterward.
--
--   Application: lua fipple_speech.lua ask <the arguments of `read`>
--          fipple_speech is "also|only <seconds>": whether digits count too, and the silence that
--          ends speech. Digits go to the variable of `read`. For speech, fipple_heard names a file
--          that fipple_sounds.lua can read.

-- What counts as silence, as for voicemail.
local SILENCE_LEVEL = 200

-- The longest answer, in seconds, as at Twilio.
local LONGEST_SECONDS = 60

-- A recording of silence alone can be a few packets longer than the silence that ends it.
local SLACK_MS = 100

-- When the file is deleted, in seconds. A node that takes the call over may need it until then.
local KEPT_SECONDS = 300

-- Without a fill, a phone that suppresses silence would leave its pauses out of the file.
local WHILE_RECORDING = { record_indication = "", record_sample_rate = "8000",
  record_fill_cng = "true", playback_terminator_used = "" }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable = Common.variable

-- `record` ends after one kind of silence, so it runs again while the caller has yet to begin.
-- Returns whether the file has speech.
local function record(path, wait_ms, pause_seconds)
  local argument = ("%s %d %d %d"):format(path, LONGEST_SECONDS, SILENCE_LEVEL, pause_seconds)
  for _ = 1, math.ceil(wait_ms / 1000 / pause_seconds) do
    session:execute("record", argument)
    if not session:ready() or variable("playback_terminator_used") ~= "" then
      return false
    elseif (tonumber(variable("record_ms")) or 0) > pause_seconds * 1000 + SLACK_MS then
      return true
    end
  end
  return false
end

local function listen(wait_ms, pause_seconds, takes_digits)
  local name = "fipple-" .. api:execute("create_uuid"):gsub("%X", "") .. ".wav"
  local path = api:execute("global_getvar", "recordings_dir") .. "/" .. name
  local seconds = math.ceil(wait_ms / 1000) + LONGEST_SECONDS + KEPT_SECONDS
  api:execute("sched_api",
    ("+%d fipple_speech lua fipple_sounds.lua remove %s"):format(seconds, name))
  for setting, value in pairs(WHILE_RECORDING) do
    session:setVariable(setting, value)
  end
  session:setVariable("playback_terminators", takes_digits and "any" or "none")
  session:setVariable("fipple_heard", record(path, wait_ms, pause_seconds) and name or "")
  session:setVariable("record_fill_cng", "")
end

local function ask(most, prompt, name, wait_ms, keys, next_ms)
  local mode, pause_seconds = variable("fipple_speech"):match("^(%l+) (%d+)$")
  local takes_digits = mode == "also"
  most, next_ms = takes_digits and tonumber(most) or 1, tonumber(next_ms)
  session:setVariable("read_terminator_used", "")
  local digits = session:read(1, most, prompt, 1, keys, next_ms)
  local has_pressed = digits ~= "" or variable("read_terminator_used") ~= ""
  if session:ready() and not (takes_digits and has_pressed) then
    listen(tonumber(wait_ms), tonumber(pause_seconds), takes_digits)
    local first = variable("playback_terminator_used")
    if first ~= "" then
      session:setVariable("playback_terminator_used", "")
      api:execute("uuid_recv_dtmf", session:get_uuid() .. " " .. first)
      digits = session:read(1, most, "silence_stream://20", next_ms, keys, next_ms)
    end
  end
  session:setVariable("fipple_speech", "")
  -- After a hangup, the switch would log part of a PIN.
  if takes_digits and session:ready() then
    Common.set(session:get_uuid(), name, digits)
  end
end

if argv[1] == "ask" then
  return ask(argv[3], argv[4], argv[5], argv[6], argv[7], argv[8])
end
return ask
