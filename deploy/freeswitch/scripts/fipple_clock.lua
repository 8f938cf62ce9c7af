-- Keeps the fallback on time when the switch's clock is set back. The scheduler then waits for the
-- old time, so only a thread of its own can notice. fipple_watchdog.lua starts it.
--
--   luarun fipple_clock.lua watch <token> <extension> <dialplan> <context>
--          Watches the clock for as long as the key fippleclock/watcher holds these arguments.
--          Writes the time to fippleclock/watched, which shows that the thread is alive.
--   API: lua fipple_clock.lua rewind <seconds> <extension> <dialplan> <context>
--          Moves the leases, their watchdogs, and the timers of calls without an owner back by
--          that time. Answers +OK <number of leases> <number of timers>.
--   API: lua fipple_clock.lua version

local VERSION = "fipple_clock 1"

-- The thread has to end while the switch shuts down, which pauses for a second after mod_hash.
local LOOK_MS = 500

-- A lease that is no older than this may have been renewed since the jump.
local FRESH_SECONDS = 3

-- After a short jump, a new call's timer looks like an old one. A node gets this long to take it.
local TIMER_SECONDS_MIN = 2

local USAGE = "-USAGE: fipple_clock.lua rewind <seconds> <extension> <dialplan> <context>\n"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local now = Common.now

local function rewind_leases(seconds)
  local watchdogs, count = api:execute("hash_dump", "db fipplewatchdog"), 0
  for node, arguments in watchdogs:gmatch("D/fipplewatchdog_([^/]+)/%S+ ([^\n]+)") do
    local renewed = tonumber(api:execute("hash", "select/fipplelease/" .. node)) or 0
    local age = now() - renewed
    -- Without this key, the renewal schedules the watchdog again.
    api:execute("hash", "delete/fipplewatched/" .. node)
    api:execute("lua", "fipple_watchdog.lua renew " .. arguments .. " " .. node)
    if age < 0 or age > FRESH_SECONDS then
      api:execute("hash", string.format("insert/fipplelease/%s/%.0f", node, renewed - seconds))
      -- The old task may have been due at once, and the new one waits a whole interval.
      api:execute("lua", "fipple_watchdog.lua " .. node .. " " .. arguments)
      count = count + 1
    end
  end
  return count
end

-- Returns the epoch of a call that waits for a node to take it. A call with an owner depends on
-- that node's lease instead: its timer may be left over from an earlier epoch.
local function epoch_without_owner(uuid)
  local function variable(name)
    return api:execute("uuid_getvar", uuid .. " " .. name)
  end
  local epoch = variable("fipple_epoch"):match("^%d+$")
  local is_back_from_fallback = epoch and variable("fipple_taken_" .. epoch):find("^%-:")
    and variable("current_application") == "park"
  return (epoch == "0" or is_back_from_fallback) and epoch
end

-- The scheduler does not show a task's command, so each call goes to the nodes' fallback.
local function rewind_timers(seconds, fallback)
  local second, count = now(), 0
  for uuid, due in api:execute("show", "tasks as delim |"):gmatch("|fipple%-([^|\n]+)|(%d+)|") do
    local left = tonumber(due) - seconds - second
    -- In this order: if a node takes the call meanwhile, the new timer has a stale epoch.
    local epoch = left >= -FRESH_SECONDS and epoch_without_owner(uuid)
    if epoch and api:execute("sched_del", "fipple-" .. uuid):find("[1-9]") then
      api:execute("sched_api", string.format("+%d fipple-%s lua fipple_fallback.lua %s %s %s",
        math.max(TIMER_SECONDS_MIN, left), uuid, uuid, epoch, fallback))
      count = count + 1
    end
  end
  return count
end

local function watch(token, fallback)
  local before = now()
  while api:execute("hash", "select/fippleclock/watcher") == token .. " " .. fallback do
    local second = now() or before
    if second < before then
      freeswitch.consoleLog("WARNING",
        string.format("fipple: the clock was set back by %d seconds\n", before - second))
      -- This thread outlives upgrades of the script.
      api:execute("lua", string.format("fipple_clock.lua rewind %d %s", before - second, fallback))
    end
    before = second
    api:execute("hash", string.format("insert/fippleclock/watched/%.0f", second))
    freeswitch.msleep(LOOK_MS)
  end
end

local reply = USAGE
local fallback = #argv == 5 and table.concat(argv, " ", 3)
if argv[1] == "version" then
  reply = "+OK " .. VERSION .. "\n"
elseif fallback and argv[1] == "watch" and not stream then
  watch(argv[2], fallback)
elseif fallback and argv[1] == "rewind" and argv[2]:find("^%d+$") then
  local seconds = tonumber(argv[2])
  reply = "+OK " .. rewind_leases(seconds) .. " " .. rewind_timers(seconds, fallback) .. "\n"
end
if stream then
  stream:write(reply)
end
