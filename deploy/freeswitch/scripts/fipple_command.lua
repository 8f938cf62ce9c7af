-- Lets a command run once in a channel. fipple_step.lua loads this file only for commands, so that
-- the switch does not compile it for each call.
--
--   API: lua fipple_command.lua version
--
-- A command has an idempotency key: k and sixteen hex digits (0-9, a-f). It runs if the key is not
-- in fipple_keys yet. The key is added before the command runs.
--
-- If a command fails, a client's key (its first digit is 8 to f) is removed, so that the client can
-- try again. A key that a node chose stays, and fipple_failed is "<key>:<cause>": the node repeats
-- a command only because the answer was lost, and a phone that declined must not ring again.
--
-- What a command play_and_get_digits has collected stays in fipple_collected, as
-- "<key>:<digits>", for a client that asks again when the node is gone which ran the command.

local VERSION = "fipple_command 1"

if not session or argv[1] == "version" then
  if stream then
    stream:write("+OK " .. VERSION .. "\n")
  end
  return
end

-- How many keys a call remembers. fipple has at most two unanswered commands for each call.
local KEYS_MAX = 8

-- The causes with which a bridge ends that has not failed. Same in Rust: tests/fixtures/rules.
local NO_FAILURE = { [""] = true, SUCCESS = true, ORIGINATOR_CANCEL = true, PICKED_OFF = true }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local variable = Common.variable

local function with_lock(call, action)
  local ran, result = Common.with_lock("fipplelock/" .. call, action)
  return ran == false and "locked" or result
end

-- Needs the call's lock, because fipple_fence.lua stores its keys in the same variable. The lock is
-- released before the command runs. By then a node that takes over the call can see the key.
local function add_key(key, call, is_stale)
  local keys, words = variable("fipple_keys"), {}
  for word in keys:gmatch("%x+") do
    words[#words + 1] = word
    if word == key then
      return "duplicate"
    end
  end
  if is_stale(call) then
    return "stale"
  elseif not session:ready() then
    return "interrupted"
  end
  words[#words + 1] = key
  session:setVariable("fipple_keys", table.concat(words, " ", math.max(1, #words - KEYS_MAX + 1)))
end

local function forget_key(key)
  local keys = (" " .. variable("fipple_keys") .. " "):gsub(" " .. key .. " ", " ")
  session:setVariable("fipple_keys", keys:match("^%s*(.-)%s*$"))
end

-- Returns the cause, or false if the command has not failed.
local function failure(application)
  if application == "bridge" then
    local cause = variable("originate_disposition")
    return not NO_FAILURE[cause] and cause
  end
  local response = variable("current_application_response")
  return (response == "FILE NOT FOUND" or response == "PLAYBACK ERROR"
    or response:sub(1, 4) == "-ERR") and response
end

local Command = {}
Command.__index = Command

-- The key is without its k.
function Command.of(key, application, argument)
  -- The eighth word of the argument names the variable for the digits.
  local digits = application == "play_and_get_digits"
    and argument:match("^" .. ("%S+ "):rep(7) .. "(%S+)")
  return setmetatable({ key = key, application = application, digits = digits }, Command)
end

-- Returns why the command must not run, or nil. is_stale(call) runs under the call's lock.
function Command:begin(call, is_stale)
  local refusal = with_lock(call, function() return add_key(self.key, call, is_stale) end)
  if refusal then
    return refusal
  end
  if self.digits then
    -- It may still have those of an earlier command.
    session:setVariable(self.digits, "")
  end
  session:setVariable("app_uuid", session:get_uuid() .. "-k" .. self.key)
end

-- Stores the command's result.
function Command:finish(call, is_done)
  if self.digits then
    -- Without digits too: otherwise the client would wait for a caller who has been transferred.
    session:setVariable("fipple_collected", "k" .. self.key .. ":" .. variable(self.digits))
    return
  end
  local cause = is_done and failure(self.application)
  if cause and self.key:match("^[89a-f]") then
    with_lock(call, function() forget_key(self.key) end)
  elseif cause then
    session:setVariable("fipple_failed", "k" .. self.key .. ":" .. cause)
  end
end

return Command
