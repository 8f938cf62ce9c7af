-- Sheds new calls while the switch gets more than it can set up. Otherwise all of them would wait,
-- and time out. It watches one waiting call at a time, and needs nothing from a node: the Event
-- Socket is the first thing that an overload stalls.
--
--   API: lua fipple_overload.lua <uuid>
--          dialplan/fipple/overload.xml runs this for one new call in ten, and sends the 503.

-- An overload begins when the call has waited this long for its first step, with about 30 others
-- behind it. A burst is over sooner.
local WAITED_MS, SAMPLES = 1000, 3

-- From then on, this is too long. It is about ten times the usual wait.
local LATE_MS = 300

-- The overload is over once no call has been late for so long.
local OVER_MS = 4000

-- How long a late call keeps new ones out. The next sample renews it.
local SHED_MS = 500

-- By then the call has gone to the fallback.
local WATCH_MAX_MS = 10000

-- With more, calls are late because their node is away, and refusing them would not help.
local IDLE_SHARE = 0.1

local api = freeswitch.API()

-- The machine's idle and total CPU time so far. Only Linux tells.
local function cpu_times()
  local file, times, total = io.open("/proc/stat", "rb"), {}, 0
  if not file then
    return nil
  end
  for ticks in file:read(200):match("[^\n]*"):gmatch("%d+") do
    times[#times + 1], total = tonumber(ticks), total + tonumber(ticks)
  end
  file:close()
  return times[4], total
end

local function is_waiting(uuid, waited_ms)
  local function has(name, pattern)
    return api:execute("uuid_getvar", uuid .. " " .. name):find(pattern)
  end
  -- At first the dialplan may not have given it an epoch yet.
  return waited_ms < WATCH_MAX_MS and (waited_ms < LATE_MS or has("fipple_epoch", "^%d"))
    and has("fipple_run", "^_undef_") and not has("fipple_done", "^[1-9]")
end

-- Sets a pattern for the times, in microseconds, at which calls are refused. Unlike a deadline, it
-- cannot outlast a clock that is set back.
local function shed(now_ms)
  local tenths = {}
  for tenth = math.floor(now_ms / 100), (now_ms + SHED_MS) / 100 do
    tenths[#tenths + 1] = ("%.0f"):format(tenth)
  end
  api:execute("global_setvar", "fipple_sheds_at=" .. table.concat(tenths, "|"))
end

local function has_shed_lately(now_ms)
  local tenth = api:execute("global_getvar", "fipple_sheds_at"):match("^%d+")
  return tenth and math.abs(now_ms - 100 * tonumber(tenth)) < OVER_MS
end

local function watch(...)
  api:execute("hash", ("insert/fipple/watched/%s %.0f %.0f %.0f %.0f"):format(...))
end

local function sample(new)
  local idle, total = cpu_times()
  local now_ms = tonumber(api:execute("strmicroepoch"):sub(1, 13))
  if not (idle and now_ms) then
    return
  end
  local uuid, since_ms, idle_then, total_then, samples =
    api:execute("hash", "select/fipple/watched"):match("^(%S+) (%d+) (%d+) (%d+) (%d+)")
  local waited_ms = uuid and math.abs(now_ms - since_ms)
  if not (uuid and is_waiting(uuid, waited_ms)) then
    return watch(new, now_ms, idle, total, 0)
  end
  watch(uuid, since_ms, idle_then, total_then, samples + 1)
  local is_late = waited_ms >= WAITED_MS and samples + 1 >= SAMPLES
    or waited_ms >= LATE_MS and has_shed_lately(now_ms)
  if is_late and idle - idle_then < IDLE_SHARE * (total - total_then) then
    shed(now_ms)
  end
end

if argv[0] == "fipple_overload.lua" and argv[1] then
  sample(argv[1])
end
