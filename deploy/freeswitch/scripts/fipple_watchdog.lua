-- Sends a node's calls to the fallback extension if the node does not renew its lease.
--
--   API: lua fipple_watchdog.lua renew <lease seconds> <extension> <dialplan> <context> <node>...
--          Renews the leases of these nodes, and makes sure that the scheduler regularly runs the
--          command below for each of them, with the same arguments. Answers +OK <number of nodes>.
--   API: lua fipple_watchdog.lua <node> <lease seconds> <extension> [<dialplan> [<context>]]
--          Checks one node's lease. Answers +OK fresh, or +OK expired, moved <calls>, left <calls>.
--   API: lua fipple_watchdog.lua version
--
-- The lease is the key fipplelease/<node> in the switch's hash. It holds the time of the last
-- renewal, in seconds since 1970 by the switch's own clock. The lease has expired if it is older
-- than <lease seconds> or missing. The node's calls are those with its name in fipple_owner. Their
-- epoch is raised before the transfer, so that steps which the node has queued are rejected. Calls
-- that `eject` calls busy stay until that ends. If another node takes over a call at the same
-- moment, the call is left to that node.
--
-- The key fipplewatchdog/<node> holds the scheduler group of the node's task, and its arguments.
-- The key fipplewatched/<node> holds the time when the task last ran, which shows if someone has
-- deleted it. Once an expired node has no calls left, its task is deleted. The next renewal creates
-- it again.

local VERSION = "fipple_watchdog 3"

-- In one renewal. Clusters are smaller than this.
local NODES_MAX = 250

-- The limit of fipple_fence.lua.
local CALLS_PER_BATCH_MAX = 250

-- The longest time between two checks of a lease.
local LOOK_SECONDS_MAX = 5

-- After three missed runs the task is considered lost, and created again.
local LOOKS_MISSED_MAX = 3

-- Long enough to keep the log readable: without fipple_clock.lua, each restart logs an error.
local WATCHER_SILENCE_SECONDS_MAX = 30

-- Ten years. Anything longer must be a mistake.
local LEASE_SECONDS_MAX = 315360000

local USAGE = "-USAGE: fipple_watchdog.lua "
  .. "renew <lease seconds> <extension> <dialplan> <context> <node>... | "
  .. "<node> <lease seconds> <extension> [<dialplan> [<context>]]\n"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local hash, now, words_from = Common.hash, Common.now, Common.words_from

local function is_name(text)
  return Common.is_name(text) and not text:find("&", 1, true)
end

local function seconds_of(text)
  local seconds = text and (text == "0" or text:match("^[1-9]%d*$")) and tonumber(text)
  return seconds and seconds <= LEASE_SECONDS_MAX and seconds or nil
end

local function is_expired(node, lease_seconds)
  local renewed = tonumber(hash("select", "fipplelease", node)) or 0
  return now() - renewed > lease_seconds
end

local function eject_calls(node, lease_seconds, words)
  local target = table.concat(
    { words[3], words[4] or "XML", words[5] or "default", lease_seconds }, " ")
  local calls, moved = {}, 0
  for uuid in api:execute("show", "channels as delim |"):gmatch("\n([^|\n]+)|") do
    if api:execute("uuid_getvar", uuid .. " fipple_owner") == node then
      calls[#calls + 1] = uuid
    end
  end
  for first = 1, #calls, CALLS_PER_BATCH_MAX do
    local batch = table.concat(calls, ",", first, math.min(#calls, first + CALLS_PER_BATCH_MAX - 1))
    -- fipple_fence.lua checks the owner and the lease again under the call's lock. By now another
    -- node may have taken over the call, or this one may be back.
    local reply = api:execute("lua",
      "fipple_fence.lua eject " .. batch .. " - " .. node .. " " .. target)
    moved = moved + select(2, reply:gsub("%+OK", ""))
  end
  if moved > 0 then
    local counts = moved .. " calls went to the fallback, " .. #calls - moved .. " were left alone"
    freeswitch.consoleLog("NOTICE",
      "fipple: the lease of " .. node .. " expired: " .. counts .. "\n")
  end
  return moved, #calls - moved
end

local function look_seconds_of(lease_seconds)
  return math.max(1, math.min(LOOK_SECONDS_MAX, math.floor(lease_seconds / 2)))
end

-- Creates a node's task. If several scripts try at once, only the one that manages to remove the
-- old marker and to insert the new one does it.
local function make_task(node, marker, look_seconds, arguments)
  if marker ~= "" then
    if hash("delete_ifmatch", "fipplewatchdog", node, marker):sub(1, 3) ~= "+OK" then
      return
    end
    api:execute("sched_del", marker:match("^%S+"))
  end
  local group = "fipple-watchdog-" .. api:execute("create_uuid")
  if hash("insert_ifempty", "fipplewatchdog", node,
    group .. " " .. arguments):sub(1, 3) == "+OK" then
    hash("insert", "fipplewatched", node, string.format("%.0f", now()))
    -- The & runs the task in a thread of its own: checking all calls of a busy switch takes a
    -- second.
    local task = "@" .. look_seconds .. " " .. group
      .. " lua fipple_watchdog.lua " .. node .. " " .. arguments .. "&"
    api:execute("sched_api", task)
  end
end

-- Deletes a node's task. A renewal may happen at the same time, but it checks the marker after it
-- renews the lease, and this checks the lease after it removes the marker. So at least one of the
-- two creates the task again.
local function retire(node, lease_seconds, arguments)
  local marker = hash("select", "fipplewatchdog", node)
  local is_own = marker:match("^%S+ (.*)$") == arguments
  if not is_own or hash("delete_ifmatch", "fipplewatchdog", node, marker):sub(1, 3) ~= "+OK" then
    return
  end
  api:execute("sched_del", marker:match("^%S+"))
  if not is_expired(node, lease_seconds) then
    make_task(node, "", look_seconds_of(lease_seconds), arguments)
  end
end

-- If the task runs far too late, the clock has jumped ahead or the switch has stood still. The node
-- could not renew its lease in that time, so it does not count.
local function excuse_lost_time(node, look_seconds, second)
  local since = second - (tonumber(hash("select", "fipplewatched", node)) or second)
  if since > LOOKS_MISSED_MAX * look_seconds and hash("select", "fipplewatchdog", node) ~= "" then
    local renewed = (tonumber(hash("select", "fipplelease", node)) or 0) + since - look_seconds
    hash("insert", "fipplelease", node, string.format("%.0f", math.min(second, renewed)))
  end
end

local function look(lease_seconds, words)
  local node, second = words[1], now()
  excuse_lost_time(node, look_seconds_of(lease_seconds), second)
  hash("insert", "fipplewatched", node, string.format("%.0f", second))
  if not is_expired(node, lease_seconds) then
    return "+OK fresh\n"
  end
  local moved, left = eject_calls(node, lease_seconds, words)
  -- New calls appear in the list with a delay, so keep the task for another lease time.
  if moved + left == 0 and is_expired(node, 2 * lease_seconds) then
    retire(node, lease_seconds, table.concat(words, " ", 2))
  end
  return "+OK expired, moved " .. moved .. ", left " .. left .. "\n"
end

-- If several scripts start a watcher at once, all but the last one end again.
local function watch_clock(target, second)
  -- A time in the future means that the clock was set back, and the watcher has to handle that.
  local silence = second - (tonumber(hash("select", "fippleclock", "watched")) or 0)
  if silence > WATCHER_SILENCE_SECONDS_MAX
    or hash("select", "fippleclock", "watcher"):match("^%S+ (.*)$") ~= target then
    local arguments = api:execute("create_uuid") .. " " .. target
    hash("insert", "fippleclock", "watched", string.format("%.0f", second))
    hash("insert", "fippleclock", "watcher", arguments)
    api:execute("luarun", "fipple_clock.lua watch " .. arguments)
  end
end

-- It has not started if the scripts were installed while the switch was running.
local function watch_waiting_calls()
  -- In this order, or the watcher could write a later tick in between.
  local watched = hash("select", "fipplecomfort", "watched")
  local tick = Common.tick() or 0
  if watched == "" or Common.ms_since(watched, tick) > WATCHER_SILENCE_SECONDS_MAX * 1000 then
    hash("insert", "fipplecomfort", "watched", string.format("%.0f", tick))
    api:execute("luarun", "fipple_comfort.lua start")
  end
end

local function renew(lease_text, target, nodes)
  local lease_seconds = seconds_of(lease_text)
  local look_seconds, second = look_seconds_of(lease_seconds), now()
  local arguments = lease_text .. " " .. target
  for _, node in ipairs(nodes) do
    hash("insert", "fipplelease", node, string.format("%.0f", second))
    local marker = hash("select", "fipplewatchdog", node)
    local watched = tonumber(hash("select", "fipplewatched", node)) or 0
    local stands = marker:match("^%S+ (.*)$") == arguments
    -- If the switch's clock was set back, the task runs next when the old time is reached again.
    if not stands or math.abs(second - watched) > LOOKS_MISSED_MAX * look_seconds then
      make_task(node, marker, look_seconds, arguments)
    end
  end
  watch_clock(target, second)
  watch_waiting_calls()
  return "+OK " .. #nodes .. "\n"
end

local function are_names(words)
  for _, word in ipairs(words) do
    if not is_name(word) then
      return false
    end
  end
  return #words > 0
end

local function answer()
  local words = words_from(1)
  if words[1] == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif not are_names(words) then
    return USAGE
  elseif words[1] == "renew" then
    local nodes = words_from(6)
    local fits = seconds_of(words[2]) and #nodes > 0 and #nodes <= NODES_MAX
    return fits and renew(words[2], table.concat(words, " ", 3, 5), nodes) or USAGE
  elseif words[3] and seconds_of(words[2]) and not words[6] then
    return look(seconds_of(words[2]), words)
  end
  return USAGE
end

local reply = answer()
if stream then
  stream:write(reply)
end
