-- Sheds new calls while the switch gets more than it can set up. Otherwise all of them would wait,
-- and time out. fipple_step.lua loads this file for a call whose first step is late, and
-- dialplan/fipple/overload.xml sends the 503.

-- An overload begins when so many calls have each waited this long, over this time. A burst, or the
-- backlog after a node's death, is over sooner. From then on, every late call counts.
local LATE_CALLS, WAITED_MS, LASTING_MS = 30, 1000, 1000

-- The overload is over once no call has been late for so long.
local OVER_MS = 4000

-- A late call keeps all new ones out for as long as it has waited, up to this. Then half of them
-- get in for some seconds, or the next backlog would build up before any of them is late.
local SHED_MAX_MS, HALF_SECONDS = 2000, 2

-- With fewer, calls are late because their node is far away, and refusing them would not help.
local RUNNABLE_THREADS = 4

local api = freeswitch.API()

-- Only Linux says so.
local function lacks_cpu()
  local file = io.open("/proc/loadavg", "rb")
  local runnable = file and file:read("*a"):match(" (%d+)/")
  if file then
    file:close()
  end
  return (tonumber(runnable or "") or 0) >= RUNNABLE_THREADS
end

-- A pattern for the times, in microseconds, at which calls are refused. Unlike a deadline, it
-- cannot outlast a clock that is set back.
local function moments(from_ms, to_ms)
  local all = {}
  for tenth = math.floor(from_ms / 100), to_ms / 100 do
    all[#all + 1] = ("%.0f"):format(tenth)
  end
  for second = math.floor(to_ms / 1000), to_ms / 1000 + HALF_SECONDS do
    all[#all + 1] = ("%.0f[02468]"):format(second)
  end
  return table.concat(all, "|")
end

return function(now_ms, waited_ms)
  if not lacks_cpu() then
    return
  end
  local since, last, count = api:execute("hash", "select/fipple/late"):match("^(%d+) (%d+) (%d+)")
  since, last, count = tonumber(since or 0), tonumber(last or 0), tonumber(count or 0)
  if math.abs(now_ms - last) > OVER_MS then
    since, count = now_ms, 0
  end
  local is_overloaded = count >= LATE_CALLS and last - since >= LASTING_MS
  if not is_overloaded and waited_ms < WAITED_MS then
    return
  end
  api:execute("hash", ("insert/fipple/late/%.0f %.0f %.0f"):format(since, now_ms, count + 1))
  if is_overloaded then
    local until_ms = now_ms + math.min(waited_ms, SHED_MAX_MS)
    api:execute("global_setvar", "fipple_sheds_at=" .. moments(now_ms, until_ms))
  end
end
