-- Chooses the agents that ring for an account's waiting callers. It also plays announcements, and
-- lights the lamps that watch queue+<queue>. fipple_queue.lua starts it.
--
--   API: luarun fipple_dispatcher.lua <account>
--          Runs until no caller or callback waits. There is one for each account, so that an agent
--          in several queues gets the caller with the highest priority who has waited longest.

-- A queue offers one more caller in each round. So an agent who turns out to be busy does not let a
-- later caller go first.
local ROUND_MS = 250

-- How long after starting this script a caller may appear in mod_fifo's list.
local ENTRY_MS = 3000

-- When a caller hears the first announcement. An agent who is free has often answered by then.
local FIRST_ANNOUNCEMENT_MS = 5000

-- A callback never hangs up. An agent who has missed it so often gets it only at this interval, or
-- the phones of an empty office would ring all night.
local CALLBACK_OFFERS, CALLBACK_PAUSE_MS = 3, 300000

-- A phone that subscribes gets a lit lamp after this time.
local LAMP_MS = 2000

-- The hash has the tick of the last round. Older than this, its thread has died.
local ALIVE_MS = 30000

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Agents, Account = Common.script("fipple_agents.lua"), Common.script("fipple_account.lua")
local Presence, get = Common.script("fipple_presence.lua"), Common.variable_of
local Prompts, Breakout = Common.script("fipple_prompts.lua"), Common.script("fipple_breakout.lua")
local queues, turns, running =
  Common.realm("fipplequeue"), Common.realm("fippleturns"), Common.realm("fippledispatch")

-- The agents to ring, out of the `free` ones in the queue's order. Each has `id`, `rank` and
-- `idle_ms`. `tried` are those who have not answered this caller, and `last` is the rank of whoever
-- the queue has rung last.
local function pick(strategy, free, tried, last)
  if strategy == "ring_all" then
    return free
  end
  local function key(agent)
    return strategy == "most_idle" and -agent.idle_ms
      or strategy == "round_robin" and agent.rank <= last and 1 or 0
  end
  local best
  for _, agent in ipairs(free) do
    local times, best_times = tried[agent.id] or 0, best and tried[best.id] or 0
    if not best or times < best_times or times == best_times and key(agent) < key(best) then
      best = agent
    end
  end
  return { best }
end

-- For comparing ticks, of which some may be later than the start of the round.
local function age(tick, now)
  return Common.ms_since(tick, now + ALIVE_MS)
end

local account = argv[1]
local features

-- What this thread remembers: by UUID each caller, and by queue when its lamp was lit and whether
-- the account's file has had it.
local callers, lamps, stored = {}, {}, {}

-- The presence IDs of the logins that the account's file lacks.
local looked_up = {}

-- A lookup takes seconds while a node is away. Meanwhile no caller is offered, and the phones of
-- one who has left keep ringing, so it is not repeated in each round.
local function presence_id(login)
  looked_up[login] = looked_up[login]
    or api:execute("user_data", login .. " var presence_id"):match("^%w.*@.*")
  return looked_up[login] or login
end

-- A queue's agents that take calls, in its order.
local function agents_of(members, settings)
  local order, all, by_id = settings[2] or "", {}, {}
  for _, member in ipairs(members) do
    local phone = features.phone[member.login] or {}
    local id = phone[1] or member.login
    if phone[3] ~= "dnd" and not by_id[id] then
      local place = (order .. "+"):find("+" .. id .. "+", 1, true) or #order + 1
      by_id[id] = {
        id = id, rank = ("%06d%s"):format(place, id), logins = {}, lamps = {},
        rings = tonumber(settings[3] or member.rings),
        rests = tonumber(settings[4] or member.rests),
      }
      all[#all + 1] = by_id[id]
    end
    if phone[3] ~= "dnd" then
      table.insert(by_id[id].logins, member.login)
      table.insert(by_id[id].lamps, phone[2] or presence_id(member.login))
    end
  end
  table.sort(all, function(one, other) return one.rank < other.rank end)
  return all
end

local function light(queue, is_on, now)
  if queue.realm ~= "-" and (not is_on and lamps[queue.name]
    or is_on and Common.ms_since(lamps[queue.name], now) >= LAMP_MS) then
    Presence.show("queue", queue.name .. "@" .. queue.realm, is_on and "confirmed" or "terminated")
    lamps[queue.name] = is_on and now or nil
  end
end

-- Gives the second tier its delay, unless nobody of the first is logged in.
local function delay_second_tier(queue)
  local tier, second = features.tier[queue.name], {}
  for _, agent in ipairs(tier and queue.agents or {}) do
    second[#second + 1] = tier[2]:find("+" .. agent.id .. "+", 1, true) and agent
  end
  for _, agent in ipairs(#second < #queue.agents and second or {}) do
    agent.delay_ms = tier[1] * 1000
  end
end

local function caller_of(uuid, queue, now, callback)
  local caller = callers[uuid]
  if not (caller and caller.queue.name == queue.name) then
    caller = {
      uuid = uuid, tried = {}, offered = {}, ringing = {}, told = now,
      position_ms = (tonumber(get(uuid, "fipple_queue_interval")) or 0) * 1000,
      priority = callback and callback.priority or Agents.priority(uuid),
      entered = callback and Common.tick() - math.max(0, Common.now_ms() - callback.entered_ms)
        or get(uuid, "fipple_queue_tick"),
    }
  end
  caller.queue, caller.is_callback = queue, callback ~= nil
  caller.waited_ms = age(caller.entered, now) - ALIVE_MS
  return caller
end

local function goes_first(one, other)
  if one.priority ~= other.priority then
    return one.priority > other.priority
  end
  return one.waited_ms > other.waited_ms
    or one.waited_ms == other.waited_ms and one.index < other.index
end

-- The callers and callbacks of all queues in their order, and whether any queue is in use.
local function waiting(now)
  local all, callbacks, is_active = {}, Breakout.review(account, features)
  local function add(caller)
    all[#all + 1], caller.index = caller, #all
  end
  for _, callback in ipairs(callbacks) do
    -- As `fipple_queue.lua wait` does for a caller.
    queues("insert_ifempty", callback.queue, "any 0 - 0")
  end
  local form = "D/fipplequeue_(" .. account:gsub("%p", "%%%0") .. "%-[^/]+)/([^\n]*)"
  for name, value in api:execute("hash_dump", "db fipplequeue"):gmatch(form) do
    local words, settings = Common.words(value), features.queue[name] or {}
    local queue = { name = name, misses = words[2] or 0, realm = words[3] or "-", size = 0 }
    local members, uuids = Agents.list(name)
    queue.strategy, queue.agents = settings[1] or "ring_all", agents_of(members, settings)
    delay_second_tier(queue)
    light(queue, uuids[1] ~= nil, now)
    local is_deleted = stored[name] and not features.queue[name]
    stored[name] = uuids[1] and (stored[name] or features.queue[name] ~= nil) or nil
    if is_deleted
      or not members[1] and words[1] == "agent" and not Agents.are_expected(name, features) then
      Agents.dismiss(uuids)
    end
    for _, uuid in ipairs(uuids) do
      add(caller_of(uuid, queue, now))
    end
    for _, callback in ipairs(callbacks) do
      if callback.queue == name then
        add(caller_of(callback.id, queue, now, callback))
      end
    end
    is_active = uuids[1] or Common.ms_since(words[4]) < ENTRY_MS
      or queues("delete_ifmatch", name, value):sub(1, 3) ~= "+OK" or is_active
  end
  table.sort(all, goes_first)
  return all, is_active
end

-- The caller's position, the periodic message and the offer of a callback, as far as they apply.
local function announcement(caller, message)
  local parts = { caller.position_ms > 0 and Prompts.position(features, caller.queue.size) or nil }
  parts[#parts + 1] = message
  local digit = Agents.callback_offer(features, caller.queue.name, caller.uuid)
  if digit then
    parts[#parts + 1] = Prompts.of(features, "breakout-offer")
    parts[#parts + 1] = Prompts.of(features, "digit-" .. digit)
  end
  return parts[2] and "file_string://" .. table.concat(parts, "!"):gsub("file_string://", "")
    or parts[1]
end

local function announce(caller, now)
  caller.queue.size = caller.queue.size + 1
  local uuid, settings = caller.uuid, features.announce[caller.queue.name] or {}
  local interval_ms, message = settings[1] and settings[1] * 1000 or caller.position_ms, settings[2]
  local pause_ms = caller.is_told and interval_ms or FIRST_ANNOUNCEMENT_MS
  if caller.is_callback or interval_ms == 0 or Common.ms_since(caller.told, now) < pause_ms then
    return
  end
  caller.told, caller.is_told = now, true
  local files = announcement(caller, message)
  -- The last one can be longer than the interval.
  if files and not (settings[1] and api:execute("uuid_buglist", uuid):find(">displace<")) then
    Common.set(uuid, "fipple_queue_playing", files)
    -- A message may have music of its own.
    api:execute("uuid_displace", uuid .. " start " .. files .. (message and " 0" or " 0 mux"))
    if Common.hash("select", "fippletaken", uuid) ~= "" then
      Agents.stop_announcement(uuid)
    end
  end
end

-- Whether any of these phones has a call. `round` keeps the list of channels.
local function is_in_use(addresses, round)
  round.calls = round.calls or Presence.here()
  for _, address in ipairs(addresses) do
    if round.calls[address] or Presence.elsewhere(address) then
      return true
    end
  end
end

local function is_rung(caller)
  for id in pairs(caller.ringing) do
    if Agents.state(id).caller == caller.uuid then
      return true
    end
    caller.ringing[id] = nil
  end
end

local function may_ring(agent, caller, now)
  local has_missed = caller.is_callback and (caller.tried[agent.id] or 0) >= CALLBACK_OFFERS
  return not (agent.delay_ms and caller.waited_ms < agent.delay_ms
    or has_missed and Common.ms_since(caller.offered[agent.id], now) < CALLBACK_PAUSE_MS)
end

local function serve(caller, round, now)
  local queue, free = caller.queue, {}
  -- An agent may have taken the caller since this round read the queue. And mod_fifo lists a new
  -- caller before its database write, during which an offer would be canceled.
  local is_waiting = caller.is_callback or get(caller.uuid, "fifo_status") == "WAITING"
  if not is_waiting or queue.is_served or queue.strategy ~= "ring_all" and is_rung(caller) then
    return
  end
  local is_anybody_free = false
  for _, agent in ipairs(queue.agents) do
    agent.state = Agents.state(agent.id)
    agent.idle_ms = age(agent.state.idle, now)
    if not (agent.state.activity or is_in_use(agent.lamps, round)) then
      is_anybody_free, free[#free + 1] = true, may_ring(agent, caller, now) and agent or nil
    end
  end
  -- An agent who may not ring for this caller may for the next.
  queue.is_served = free[1] or not is_anybody_free
  for _, agent in ipairs(pick(queue.strategy, free, caller.tried, turns("select", queue.name))) do
    caller.tried[agent.id], caller.ringing[agent.id] = (caller.tried[agent.id] or 0) + 1, true
    caller.offered[agent.id] = now
    turns("insert", queue.name, agent.rank)
    Agents.offer(account, agent, queue, caller.uuid)
  end
end

-- Returns whether there is more to do.
local function dispatch(now)
  features = Account.read(account, features)
  local all, is_active = waiting(now)
  local present, round = {}, {}
  for _, caller in ipairs(all) do
    present[caller.uuid] = caller
    announce(caller, now)
    serve(caller, round, now)
  end
  for uuid, caller in pairs(callers) do
    if not present[uuid] and is_rung(caller) then
      -- Again in the next round, because a leg may be about to be created.
      local is_taken = get(uuid, "fifo_status") == "TALKING"
      Agents.cancel(uuid, is_taken and "LOSE_RACE" or "ORIGINATOR_CANCEL")
      present[uuid], is_active = caller, true
    end
  end
  callers = present
  return is_active
end

local function take_turn(now)
  local last = running("select", account)
  if tonumber(last) and Common.ms_since(last) > ALIVE_MS then
    running("delete_ifmatch", account, last)
  end
  return running("insert_ifempty", account, ("%.0f"):format(now)):sub(1, 3) == "+OK"
end

local function run()
  local is_running = take_turn(Common.tick())
  while is_running do
    local now = Common.tick()
    if not now then
      return
    end
    running("insert", account, ("%.0f"):format(now))
    local has_run, is_active = pcall(dispatch, now)
    if not has_run then
      freeswitch.consoleLog("ERR", "fipple_dispatcher.lua: " .. tostring(is_active) .. "\n")
    elseif not is_active then
      -- A caller who has just come may have found this thread still running.
      running("delete", account)
      is_running = select(2, waiting(now)) and take_turn(now)
    end
    freeswitch.msleep(ROUND_MS)
  end
end

run()
