-- Lets a caller who waits for a node hear something within three seconds: ringback from their own
-- phone if the call has no media yet, and otherwise a comfort tone (fipple_beep.lua). Neither
-- answers the call.
--
--   luarun fipple_comfort.lua start
--          Runs as the switch's watcher until another one starts. The switch starts one, and
--          fipple_watchdog.lua does if fipplecomfort/watched shows that none is running.
--
-- Listing the channels would cost every call something each second. So whoever leaves a call idle
-- inserts the key fipplewaiting/<uuid>, with the milliseconds that it has waited already. A call
-- that no node has taken yet is found by its fallback timer. The node that takes it deletes the
-- timer, and inserts the key with `new`.

-- With a tick before and after it, and the 100 ms that a broadcast takes to start, under 3 s.
local WAIT_MS = 2200

-- The thread also has to end while the switch shuts down: see fipple_clock.lua.
local TICK_MS = 250

-- Reading the timers is an SQL query, and the database is up to 400 ms behind.
local TIMERS_EVERY_MS, DATABASE_LAG_MS = 900, 400

-- A thread keeps its code through an upgrade, so it starts a successor after a minute.
local TERM_TICKS = 240

-- A startup script may run before mod_hash is loaded. This is a minute, too.
local STARTUP_TICKS = 240

local api = freeswitch.API()

-- Commands return nil while the switch starts or shuts down.
---@param command string
---@param argument string
---@return string
local function ask(command, argument)
  return api:execute(command, argument) or ""
end

for _ = 1, STARTUP_TICKS do
  if ask("module_exists", "mod_hash") == "true" then
    break
  end
  freeswitch.msleep(TICK_MS)
end

local Common = dofile(ask("global_getvar", "script_dir") .. "/fipple_common.lua")
local get = Common.variable_of

---@class Wait
---@field since number the tick at which the silence began
---@field done string how many steps were done then
---@field transfer string the call's last transfer when it was known to be with fipple

---@type table<string, Wait>
local waits = {}

---@param uuid string
---@param since number
local function follow(uuid, since)
  if Common.is_name(uuid) then
    local done = get(uuid, "fipple_done")
    -- A step that was refused has not ended the wait.
    if not waits[uuid] or waits[uuid].done ~= done then
      waits[uuid] = { since = since, done = done }
    end
    waits[uuid].transfer = get(uuid, "transfer_source")
  end
end

-- The tick at which a call arrived, if its timer was gone before it could be read.
---@param uuid string
---@param now number
---@param last_read number the timer was not in the database at that tick
---@return number
local function arrival_of(uuid, now, last_read)
  local entered_ms = tonumber(get(uuid, "profile_created_time"):match("^(%d+)%d%d%d$") or "") or 0
  local age_ms = math.max(0, (Common.now_ms() or 0) - entered_ms)
  -- It may have spent most of that time in somebody else's dialplan.
  return now - math.min(age_ms, Common.ms_since(last_read, now) + DATABASE_LAG_MS)
end

---@param now number
---@param last_read number the tick at which the timers were last read
local function read_keys(now, last_read)
  local keys = ask("hash_dump", "db fipplewaiting")
  for uuid, waited_ms in keys:gmatch("D/fipplewaiting_([^/\n]+)/([^\n]*)") do
    -- Before the call is examined: a step that ends after that inserts the key again.
    Common.hash("delete", "fipplewaiting", uuid)
    if waited_ms == "new" then
      follow(uuid, arrival_of(uuid, now, last_read))
    elseif waited_ms == "0" then
      follow(uuid, now)
    else
      -- The silence is older than a takeover that was noted meanwhile.
      waits[uuid] = nil
      follow(uuid, now - (tonumber(waited_ms) or 0))
    end
  end
end

---@param last_read number a new timer was not in the database at that tick
local function read_timers(last_read)
  for uuid in ask("show", "tasks as delim |"):gmatch("|fipple%-([^|\n]+)|%d+|") do
    -- Each prepaid leg has a task too, which is not worth a lookup.
    if not uuid:find("^credit%-") and get(uuid, "current_application") == "park" then
      follow(uuid, last_read - DATABASE_LAG_MS)
    end
  end
end

-- A callflow ends with a hangup. After a flow's last step, the call waits for commands in silence.
---@param uuid string
---@return boolean
local function has_more_steps(uuid)
  local flow = get(uuid, "fipple_flow"):match(".+") or "welcome"
  if flow == "park" then
    return false
  elseif flow == "account" or get(uuid, "fipple_owner") == "" then
    return true
  end
  -- Nodes of earlier releases do not store the lengths.
  local length = Common.is_name(flow) and tonumber(Common.hash("select", "fippleflows", flow) or "")
  return (tonumber(get(uuid, "fipple_done")) or 0) < (length or 0)
end

---@param uuid string
---@param wait Wait
---@return boolean
local function expects_step(uuid, wait)
  if get(uuid, "fipple_done") ~= wait.done or get(uuid, "fipple_epoch") == ""
    or get(uuid, "bridge_to") ~= "" or not has_more_steps(uuid) then
    return false
  elseif get(uuid, "current_application") == "park" then
    -- It has just arrived, or `sofia recover` has left the mark of a step that no longer runs.
    wait.transfer = get(uuid, "transfer_source")
    return true
  end
  -- Without an owner it is in the fallback, and after a transfer in somebody else's dialplan.
  return get(uuid, "fipple_run") == "" and get(uuid, "fipple_owner") ~= ""
    and get(uuid, "transfer_source") == wait.transfer
end

---@param uuid string
---@param name string
---@return boolean
local function has_time(uuid, name)
  return get(uuid, name):find("^[1-9]") ~= nil
end

---@param uuid string
local function comfort(uuid)
  if has_time(uuid, "answered_time") or has_time(uuid, "progress_media_time") then
    local epoch = get(uuid, "fipple_epoch"):match("^%d+$") or "0"
    local done = get(uuid, "fipple_done"):match("^%d+$") or "0"
    ask("uuid_broadcast",
      ("%s 'lua::fipple_beep.lua %s %s ${current_application}' aleg"):format(uuid, epoch, done))
  elseif not has_time(uuid, "progress_time") then
    ask("uuid_ring_ready", uuid)
  end
end

-- Such as audio that an application plays. `sofia recover` restores only the command's variable.
---@param uuid string
---@return boolean
local function runs_command(uuid)
  return get(uuid, "current_loop") ~= "" and get(uuid, "current_application") ~= "park"
end

-- Returns whether any call is still waiting.
---@param now number
---@return boolean
local function attend(now)
  local is_busy
  local has_waits = false
  for uuid, wait in pairs(waits) do
    if expects_step(uuid, wait) then
      has_waits = true
      if Common.ms_since(wait.since, now) >= WAIT_MS and not runs_command(uuid) then
        wait.since = now
        is_busy = is_busy or Common.script("fipple_busy.lua")
        if not is_busy(uuid) and get(uuid, "fipple_comfort_tone") ~= "false" then
          comfort(uuid)
        end
      end
    else
      waits[uuid] = nil
    end
  end
  return has_waits
end

local token = ask("create_uuid", ""):match("%S+") or "none"
local ticks = 0
local timers_read = (Common.tick() or 0) - TIMERS_EVERY_MS
Common.hash("insert", "fipplecomfort", "watcher", token)
while Common.hash("select", "fipplecomfort", "watcher") == token do
  local now = Common.tick() or 0
  read_keys(now, timers_read)
  -- By the clock, because a tick takes longer while many calls wait.
  if Common.ms_since(timers_read, now) >= TIMERS_EVERY_MS then
    Common.hash("insert", "fipplecomfort", "watched", string.format("%.0f", now))
    read_timers(timers_read)
    timers_read = now
  end
  local _, has_waits = Common.try(attend, now)
  ticks = ticks + 1
  if ticks >= TERM_TICKS and not has_waits then
    ticks = 0
    ask("luarun", "fipple_comfort.lua start")
  end
  freeswitch.msleep(TICK_MS)
end
-- Leaves its calls to the next watcher.
for uuid, wait in pairs(waits) do
  Common.hash("insert", "fipplewaiting", uuid, string.format("%.0f", Common.ms_since(wait.since)))
end
