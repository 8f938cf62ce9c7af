-- Runs an application's steps for a party who has answered, before the bridge. The caller still
-- hears ringback, and FreeSWITCH ends the other legs only when this script returns.
--
--   Application: lua fipple_screening.lua <the caller's uuid>
--          Runs on the leg in place of `group_confirm_file`: see fipple_legs.lua.
--
-- The leg has no owner, so the script asks whichever node is attached. It sets fipple_question to
-- "<steps done> <cursor>", and repeats the CUSTOM event fipple::screening until fipple_reply is
-- "<steps done>.<application>.<argument>.<cursor>[.<name=value>]...", with the last three in hex.

-- The party is bridged if no node replies for so long: a request, a download, and a takeover.
local PATIENCE_MS = 25000

local ASKS_EVERY_MS, LOOKS_EVERY_MS = 1000, 20

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable, from_hex = Common.variable, Common.from_hex
local uuid, caller = session:get_uuid(), argv[1]

-- Returns the words of the next step, or nil.
local function ask(done, cursor)
  session:setVariable("fipple_question", done .. " " .. cursor)
  for waited_ms = 0, PATIENCE_MS, LOOKS_EVERY_MS do
    local reply = variable("fipple_reply"):match("^" .. done .. "%.(.*)$")
    if reply or not session:ready() then
      session:setVariable("fipple_question", "")
      return reply and Common.words((reply:gsub("%.", " -")))
    elseif waited_ms % ASKS_EVERY_MS == 0 then
      local event = freeswitch.Event("CUSTOM", "fipple::screening")
      event:addHeader("Unique-ID", uuid)
      event:fire()
    end
    session:sleep(LOOKS_EVERY_MS)
  end
end

local function run(application, argument)
  if application == "read" and variable("fipple_speech") ~= "" then
    return session:execute("lua", "fipple_speech.lua ask " .. argument)
  end
  session:execute(application, argument)
end

local function screen()
  local done, cursor = 0, Common.variable_of(caller, "fipple_trying")
  while true do
    local words = ask(done, cursor)
    if not words then
      return
    end
    local application, argument = words[1], from_hex(words[2]:sub(2))
    if application == "respond" or application == "hangup" and argument ~= "NORMAL_CLEARING" then
      return session:hangup("NO_ANSWER")
    elseif application == "hangup" then
      return
    end
    for index = 4, #words do
      session:setVariable(from_hex(words[index]:sub(2)):match("^([%w_]+)=(.*)$"))
    end
    run(application, argument)
    done, cursor = done + 1, from_hex(words[3]:sub(2))
  end
end

-- The legs behind a loopback inherit its `group_confirm_file`.
local from = variable("fipple_screens")
if from == "" then
  return
end
local called = variable("fipple_party_number")
called = called ~= "" and called or variable("destination_number")
session:setVariable("fipple_screened", table.concat({ caller, from, called }, " "))
session:execute("lua", "fipple_tones.lua start")
screen()
if session:ready() then
  session:execute("lua", "fipple_tones.lua stop")
  -- After a transfer, the leg is a call of its own.
  for _, name in ipairs({ "screened", "question", "reply", "barge_in" }) do
    session:setVariable("fipple_" .. name, "")
  end
end
