-- Sheds new calls while the switch gets more than it can set up. Otherwise all of them would wait,
-- and time out. It needs nothing from a node: an overload stalls the Event Socket first.
--
--   API: lua fipple_overload.lua <uuid>
--          Answers "refuse" or nothing. dialplan/fipple/overload.xml asks about one new call in
--          eight, and about all of them while the global variable fipple_overloaded is set.

-- An overload begins when this many of the sampled calls wait for their first step, so about 30 in
-- all, and the first has waited this long. A burst is over sooner.
local SAMPLES, WAITED_MS = 4, 800

-- With more idle CPU, calls are late because their node is away, and refusing them would not help.
-- Shedding frees some, so an overload that has begun goes on up to the second share.
local IDLE_SHARE, SHEDDING_IDLE_SHARE = 0.1, 0.4

-- How many calls may wait for their first step in an overload. That admits 80 calls/s or more if
-- the switch keeps up.
local WINDOW = 8

-- An overload ends unless a refusal renews it, which takes a second's worth of CPU counters.
local RENEW_MS, OVER_MS = 1000, 4000

-- By these times, the dialplan has given a call its epoch, and has sent it to the fallback.
local ROUTED_MS, FALLBACK_MS = 300, 10000

local api = freeswitch.API()

-- The time in milliseconds, and the machine's idle and total CPU time so far. Only Linux tells.
local function read_counters()
  -- A switch that is shutting down has no commands.
  local ms = (api:execute("strmicroepoch") or ""):match("^(%d+)%d%d%d")
  local file, times, total = ms and io.open("/proc/stat", "rb"), {}, 0
  if not file then
    return nil
  end
  for ticks in file:read(200):match("[^\n]*"):gmatch("%d+") do
    times[#times + 1], total = tonumber(ticks), total + tonumber(ticks)
  end
  file:close()
  -- The fifth is I/O wait.
  return ("%s,%.0f,%.0f"):format(ms, times[4] + times[5], total)
end

local new = argv[0] == "fipple_overload.lua" and argv[1]
local now = new and read_counters()
if not now then
  return
end

-- The milliseconds and the idle share since these counters were read. The clock may be set back.
local function since(counters)
  local ms, idle, total = now:match("(%d+),(%d+),(%d+)")
  local ms_then, idle_then, total_then = counters:match("(%d+),(%d+),(%d+)")
  return math.abs(ms - ms_then), (idle - idle_then) / math.max(1, total - total_then)
end

local function is_waiting(uuid, arrived)
  local function has(name, pattern)
    return api:execute("uuid_getvar", uuid .. " " .. name):find(pattern)
  end
  local waited_ms = since(arrived)
  return waited_ms < FALLBACK_MS and has("fipple_run", "^_undef_")
    and not has("fipple_done", "^[1-9]") and (waited_ms < ROUTED_MS or has("fipple_epoch", "^%d"))
end

local function set_overloaded(counters)
  api:execute("global_setvar", "fipple_overloaded=" .. counters)
end

-- Adds the new call to a list, unless `places` calls on it still wait. Then it returns when the
-- first of them arrived. There is no lock: calls that arrive together may share the last place.
local function queue(list, places)
  local waiting, first = {}, nil
  for uuid, arrived in api:execute("hash", "select/fipple/" .. list):gmatch("(%S+) (%d+,%S+)") do
    -- A carrier's call passes through several contexts.
    if uuid ~= new and is_waiting(uuid, arrived) then
      waiting[#waiting + 1], first = uuid .. " " .. arrived, first or arrived
    end
  end
  if #waiting >= places then
    return first
  end
  waiting[#waiting + 1] = new .. " " .. now
  api:execute("hash", "insert/fipple/" .. list .. "/" .. table.concat(waiting, " "))
end

local renewed = api:execute("global_getvar", "fipple_overloaded"):match("^%d+,%d+,%d+")
if not renewed then
  local waited_ms, idle_share = since(queue("sampled", SAMPLES) or now)
  if waited_ms >= WAITED_MS and idle_share < IDLE_SHARE then
    set_overloaded(now)
  end
  return
end
local age_ms, idle_share = since(renewed)
if age_ms > OVER_MS then
  set_overloaded("")
elseif not queue("admitted", WINDOW) then
  api:execute("uuid_setvar", new .. " fipple_admitted true")
else
  stream:write("refuse")
  -- The dialplan refuses the other calls of this tenth of a second. Nodes raise a notice.
  api:execute("global_setvar", "fipple_sheds_at=" .. now:match("^(%d+)%d%d,"))
  if age_ms > RENEW_MS and idle_share < SHEDDING_IDLE_SHARE then
    set_overloaded(now)
  end
end
