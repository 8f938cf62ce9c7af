-- Keeps the prepaid money of accounts, and ends calls when it is used up, even if no node is
-- running. fipple_pot.lua has the rules and the format. fipple_outside.lua loads this file to
-- reserve money for a leg.
--
-- For nodes. Each answers +OK and the pot, or +CLOSED and the pot if there is a file:
--
--   API: lua fipple_credit.lua read <account> [copy]
--   API: lua fipple_credit.lua pay <account> <total>
--   API: lua fipple_credit.lua give|take|owe <account> <switch> <total>
--   API: lua fipple_credit.lua charge <account> <ID> sms|debit <number or -> <amount> [<at least>]
--   API: lua fipple_credit.lua stored <account> <life> <serial>
--   API: lua fipple_credit.lua confirm <account> <copy, with , for spaces and ; for line breaks>
--   API: lua fipple_credit.lua close <account>
--
-- For the switch itself:
--
--   API: lua fipple_credit.lua answered <leg> <account>[+<account>]
--   API: lua fipple_credit.lua ended <leg> <account>[+<account>] [<place to free>]
--   API: lua fipple_credit.lua renew|warn <account> <leg>
--   API: lua fipple_credit.lua start|sweep|version
--
-- For the keeper of a pair:
--
--   API: lua fipple_credit.lua release <leg> <time>
--          The other machine will not book this leg, and has had the pots of that time.
--   API: lua fipple_credit.lua inherit <account> <file with the last pot of another term>
--          Answers +OK, then "<leg> <term>" for each leg whose bookings of lower terms are void.
--
-- Each pot is a file in STORAGE_DIR/fipple_credit. After a start of the switch the file may be old
-- or gone, so a pot is closed until a node confirms it with its copy. A closed pot still ends and
-- books its legs.
--
-- Keys in the switch's hash, by account:
--
--   fipple_open       the pot is open
--   fipple_busy       it has holds
--   fipple_stored     the open pot's life and `stored`, if its file has an earlier `stored`
--   fipple_reads      how often nodes have read the open pot, other than for a copy
--   fipple_attention  it needs a node: `closed`, `need` or `copy`. An event fipple::credit says so
--
-- And by leg:
--
--   fipple_shared     the other machine of the pair may have it too, so its booking waits
--   fipple_ended      it has ended meanwhile: its payers and seconds

local VERSION = "fipple_credit 1"

-- How long a new call waits for nodes to bring money, in milliseconds: the longer time while they
-- are too busy to have tried, or money keeps arriving. Each attempt begins by reading the pot.
local PATIENCE_MS, PATIENCE_MAX_MS, READS_ENOUGH = 3000, 10000, 4
local LOOK_MS = 50

-- A change takes milliseconds, and hundreds of legs can end at once.
local LOCK_WAIT_MS = 3000

local SWEEP_SECONDS = 10

-- A leg exists this long after its hold at the latest.
local BEGINS_SECONDS = 20

-- How long after its start the switch looks for legs that `sofia recover` has brought back.
local RECOVERY_SECONDS = 3600

-- How long nodes have to bring money before the caller is warned, and what he hears.
local WARNS_SECONDS = 2
local WARNING = "tone_stream://%(150,100,1400);loops=3"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local hash, exists, now = Common.hash, Common.exists, Common.now
local unpack = table.unpack or unpack -- luacheck: compat
local Pot = Common.script("fipple_pot.lua")
local folder = api:execute("global_getvar", "storage_dir") .. "/fipple_credit"

local function is_ok(reply)
  return reply:sub(1, 3) == "+OK"
end

local function load_text(account)
  return Files.read(folder .. "/" .. account) or ""
end

local function save_text(account, text)
  local path = folder .. "/" .. account
  local file = io.open(path .. ".new", "wb")
  if not file then
    Files.make_folder(folder)
    file = assert(io.open(path .. ".new", "wb"))
  end
  local written, problem = file:write(text)
  assert(file:close() and written, problem or "cannot write a pot")
  if Files.is_windows then
    os.remove(path)
  end
  assert(os.rename(path .. ".new", path))
end

-- A pot's text up to `stored`, its life, `stored`, and the rest.
local PARTS = "^(pot (%d+) %d+ )(%d+)()"

-- That nodes have a copy is worth no write: if a crash loses it, they copy the pot again. A booking
-- is, because it could reach the ledger a second time.
---@param account string
---@param text string
---@param before string
local function save_open(account, text, before)
  local head, life, stored, rest = text:match(PARTS)
  local old_head, _, _, old_rest = before:match(PARTS)
  local is_same = head == old_head and text:sub(rest) == before:sub(old_rest)
  if is_same and not text:find("\nbooked ", 1, true) then
    hash("insert/fipple_stored", account, life .. " " .. stored)
  else
    save_text(account, text)
  end
end

---@param account string
---@return string
local function load_open(account)
  local text = load_text(account)
  local head, life, stored, rest = text:match(PARTS)
  local noted_life, noted = hash("select/fipple_stored", account):match("^(%d+) (%d+)")
  if noted and noted_life == life and tonumber(noted) > tonumber(stored) then
    return head .. noted .. text:sub(rest)
  end
  return text
end

local function timer_group(account, leg, seconds)
  return string.format("fipple-credit-%s-%s-%d", account, leg, seconds)
end

local function disarm(account, leg, seconds)
  api:execute("sched_del", timer_group(account, leg, seconds))
  hash(string.format("delete_ifmatch/fipple_armed/%s.%s/%d", account, leg, seconds))
end

-- The new timer is set before the old one goes, so the leg always has one. A time that has passed
-- would never come, so all are relative.
local function arm(account, hold)
  local key = string.format("fipple_armed/%s.%s", account, hold.leg)
  local armed = tonumber(hash("select/" .. key))
  if armed == hold.seconds then
    return
  end
  local left = hold.answered + hold.seconds - Pot.GUARD - now()
  local function schedule(seconds, command)
    local group = timer_group(account, hold.leg, hold.seconds)
    api:execute("sched_api", string.format("+%d %s %s", math.max(0, seconds), group, command))
  end
  -- For the record, whose price must not exceed the booked one.
  schedule(left, string.format("uuid_setvar %s fipple_paid_%s %d", hold.leg, account, hold.seconds))
  schedule(left, "uuid_kill " .. hold.leg .. " ALLOTTED_TIMEOUT")
  -- With &, scripts do not delay the timers of other calls.
  local renews = math.max(1, left - Pot.LEAD)
  schedule(renews, string.format("lua fipple_credit.lua renew %s %s &", account, hold.leg))
  schedule(renews + WARNS_SECONDS,
    string.format("lua fipple_credit.lua warn %s %s &", account, hold.leg))
  hash(string.format("insert/%s/%d", key, hold.seconds))
  if armed then
    disarm(account, hold.leg, armed)
  end
end

local function ask_for_attention(account, reason)
  local key = "fipple_attention/" .. account
  if not reason then
    return hash("delete/" .. key)
  elseif hash("select/" .. key) ~= reason then
    hash("insert/" .. key .. "/" .. reason)
    freeswitch.Event("CUSTOM", "fipple::credit"):fire()
  end
end

local function keep_sweeping()
  if is_ok(hash(string.format("insert_ifempty/fipple_sweeps/since/%.0f", now()))) then
    local command = "@%.0f fipple-credit lua fipple_credit.lua sweep &"
    api:execute("sched_api", command:format(SWEEP_SECONDS))
  end
end

-- The switch still lists a leg while its hang-up hook runs.
local function has_ended(leg)
  return hash("select/fipple_ended/" .. leg) ~= ""
end

-- `action` gets the pot and whether it is open. It can open the pot by returning the one that
-- counts from then on. With `only`, it concerns that leg alone: see `Pot.read_for`.
local function change_locked(account, action, only, new)
  local is_open = hash("select/fipple_open/" .. account) ~= ""
  local before = is_open and load_open(account) or load_text(account)
  local term = tonumber(api:execute("global_getvar", "fipple_term")) or 0
  local on_disk = is_open and only and Pot.read_for(before, only, term, new) or Pot.read(before)
  if is_open and not on_disk then
    is_open = false
    hash("delete/fipple_open/" .. account)
  end
  local pot = on_disk or Pot.new()
  local stored, paid_seconds = pot.stored, {}
  for _, hold in ipairs(pot.holds) do
    paid_seconds[hold.leg] = hold.answered > 0 and hold.seconds or nil
  end
  local had_legs = pot:legs() > 0
  if on_disk then
    pot:enter(term)
    pot:find_restored(exists)
  end
  local reopened = action(pot, is_open)
  pot, is_open = reopened or pot, is_open or reopened ~= nil
  pot:enter(term)
  if is_open then
    -- That nodes have a copy is no change of which they need one.
    local copied = not reopened and pot.stored ~= stored and pot:text() or before
    pot:serve(now(), function(leg) return exists(leg) and not has_ended(leg) end)
    pot.serial = pot.serial + (pot:text() ~= copied and 1 or 0)
  end
  local text = (on_disk or reopened) and pot:text() or before
  if text ~= before then
    local save = is_open and not reopened and save_open or save_text
    save(account, text, before)
  end
  if reopened then
    hash("delete/fipple_stored/" .. account)
    hash("insert/fipple_open/" .. account .. "/1")
  end
  for _, hold in ipairs(pot.holds) do
    -- The timers of a leg whose time has changed must go, even if a recovery cleared their note.
    if paid_seconds[hold.leg] == hold.seconds then
      paid_seconds[hold.leg] = nil
    end
    if hold.answered > 0 then
      arm(account, hold)
    end
  end
  for leg, seconds in pairs(paid_seconds) do
    disarm(account, leg, seconds)
  end
  if pot:legs() == 0 then
    hash("delete/fipple_busy/" .. account)
  elseif not (had_legs and only and is_open) then
    hash("insert/fipple_busy/" .. account .. "/1")
    keep_sweeping()
  end
  if is_open then
    ask_for_attention(account, pot.need > 0 and "need" or pot.serial > pot.stored and "copy")
  elseif pot.holds[1] or pot.booked[1] and pot.booked[#pot.booked].serial > pot.stored then
    ask_for_attention(account, "closed")
  end
  return (on_disk or reopened) and pot, is_open
end

-- Changes a pot, one script at a time. Returns the pot, if there is one, and whether it is open; or
-- nil, nil and the error.
local function change(account, action, only, new)
  local ran, pot, is_open = Common.with_lock("fipplelock/credit." .. account,
    function() return change_locked(account, action, only, new) end, LOCK_WAIT_MS)
  if ran then
    return pot, is_open
  end
  return nil, nil, tostring(pot)
end

local function settle(accounts, leg, seconds)
  for account in accounts:gmatch("[%w_-]+") do
    change(account, function(pot) pot:settle(leg, seconds, "call", now()) end, leg)
  end
end

local function is_shared(leg)
  return hash("select/fipple_shared/" .. leg) ~= ""
end

-- Books a leg that has ended while it was shared.
local function settle_released(leg, agreed)
  local accounts, seconds = hash("select/fipple_ended/" .. leg):match("^(%S+) (%d+)")
  if accounts and not is_shared(leg) then
    for account in accounts:gmatch("[%w_-]+") do
      change(account, function(pot)
        pot:agree(tonumber(agreed or "") or 0)
        pot:settle(leg, tonumber(seconds), "call", now(), true)
      end, leg)
    end
    hash("delete/fipple_ended/" .. leg)
  end
end

local function reads_of(account)
  return tonumber(hash("select/fipple_reads/" .. account)) or 0
end

-- Waits until a pot has money for a new leg, or the caller is gone. Returns whether it has, and
-- if not, whether the leg has a hold there.
local function reserve(account, hold, waiting)
  local is_placed, reads, income = false, reads_of(account), nil
  -- By the clock, because a round takes much longer than its pause on a busy switch.
  local began, caller = (Common.tick() or 0) - waiting.ms, waiting.caller or {}
  repeat
    -- A channel notices a CANCEL only when its own thread asks.
    if caller.ready and not caller:ready() then
      return false, is_placed
    end
    local pot
    if is_placed then
      -- The file is replaced as a whole, so reading needs no lock.
      pot = Pot.read(load_text(account))
    elseif hash("select/fipple_open/" .. account) == "" then
      ask_for_attention(account, "closed")
    else
      pot, is_placed = change(account, function(opened, is_open)
        if is_open then
          opened:admit(hold, now())
        end
      end, hold.leg, hold)
    end
    local own = pot and pot:hold_of(hold.leg)
    if own and own.seconds > 0 then
      return true
    elseif waiting.is_forbidden then
      return false, is_placed
    elseif pot then
      -- Other calls have taken what came. The next attempt may bring more.
      reads = income and pot:income() > income and reads_of(account) or reads
      income = pot:income()
    end
    freeswitch.msleep(LOOK_MS)
    waiting.ms = math.max(waiting.ms + LOOK_MS, Common.ms_since(began))
  until waiting.ms >= PATIENCE_MAX_MS
    or waiting.ms >= PATIENCE_MS and reads_of(account) >= reads + READS_ENOUGH
  return false, is_placed
end

local Credit = {}

-- Reserves money for a leg in the pots of all its payers, or in none. `payers` has
-- <account>/<the five numbers of a rate> for each, joined by +. Returns their accounts, or nil.
-- The table `waiting` says how long the caller has waited (`ms`), or that waiting `is_forbidden`.
-- Its `caller` is a session, or anything else with a method `ready`.
function Credit.hold(leg, number, payers, waiting)
  waiting.ms = waiting.ms or 0
  local accounts = {}
  for account, per_minute, fee, minimum, increment, free_seconds in
    payers:gmatch("([%w_-]+)/(%d+)/(%d+)/(%d+)/(%d+)/(%d+)")
  do
    local hold = {
      leg = leg, number = number, seconds = 0, created = now(), answered = 0,
      per_minute = tonumber(per_minute), fee = tonumber(fee), minimum = tonumber(minimum),
      increment = tonumber(increment), free_seconds = tonumber(free_seconds),
    }
    local is_paid, is_placed = reserve(account, hold, waiting)
    accounts[#accounts + 1] = (is_paid or is_placed) and account or nil
    if not is_paid then
      return settle(table.concat(accounts, "+"), leg, 0)
    end
  end
  return table.concat(accounts, "+")
end

-- Frees the money of a leg that nobody has answered, without waiting for it to end.
function Credit.release(leg, accounts)
  for account in accounts:gmatch("[%w_-]+") do
    change(account, function(pot)
      local hold = pot:hold_of(leg)
      if hold and hold.answered == 0 and not exists(leg) then
        pot:settle(leg, 0, "call", now())
      end
    end, leg)
  end
end

-- Better no call than a free one.
local function answered(leg, accounts)
  local time = api:execute("eval", "uuid:" .. leg .. " ${Caller-Channel-Answered-Time}")
  local since = tonumber(time:match("^(%d+)%d%d%d%d%d%d")) or now()
  for account in accounts:gmatch("[%w_-]+") do
    local pot = change(account, function(pot)
      local hold = pot:hold_of(leg)
      if hold and hold.answered == 0 then
        hold.answered = since
      end
    end, leg)
    if not (pot and pot:hold_of(leg)) then
      pot = Pot.read(load_text(account))
      local booking = pot and pot:booking(leg)
      if booking then
        local paid = string.format("%s fipple_paid_%s %d", leg, account, booking.seconds)
        api:execute("uuid_setvar", paid)
      end
      api:execute("uuid_kill", leg .. " ALLOTTED_TIMEOUT")
    end
  end
end

-- Counts as the record does: each second that has begun.
local function ended(leg, accounts, place)
  if place then
    hash("delete_ifmatch/" .. place)
  end
  local from = tonumber(env:getHeader("variable_answer_uepoch")) or 0
  local to = tonumber(env:getHeader("variable_end_uepoch")) or from
  local seconds = from > 0 and math.ceil(math.floor((to - from) / 1000) / 1000) or 0
  if is_shared(leg) then
    hash(("insert/fipple_ended/%s/%s %d"):format(leg, accounts, seconds))
    for account in accounts:gmatch("[%w_-]+") do
      change(account, function(pot) pot:shorten(leg, seconds) end, leg)
    end
    -- The keeper may have released it just now.
    settle_released(leg)
  else
    settle(accounts, leg, seconds)
  end
end

local function warn(account, leg)
  local pot = change(account, function() end, leg)
  local hold = pot and pot:hold_of(leg)
  if hold and hold.answered + hold.seconds - Pot.GUARD - now() <= Pot.LEAD and pot.need > 0 then
    local function variable(name)
      return api:execute("uuid_getvar", leg .. " " .. name)
    end
    local partner, room = variable("signal_bond"):match("^[%x-]+$"), variable("conference_name")
    -- Both variables stay when the leg moves on.
    if room ~= "_undef_" and api:execute("conference", room .. " list"):find(leg, 1, true) then
      api:execute("conference", room .. " play " .. WARNING .. " async")
    elseif partner then
      api:execute("uuid_displace", partner .. " start " .. WARNING .. " 0 mux")
    end
  end
end

-- Settles the holds of legs that never began, or that died with the switch. Nobody knows how long
-- the latter went on, and `sofia recover` can bring them back until their paid time is over.
local function sweep_pot(account)
  change(account, function(pot, is_open)
    local time = now()
    for index = is_open and #pot.holds or 0, 1, -1 do
      local hold = pot.holds[index]
      local was_answered = hold.answered > 0
      local ends = was_answered and hold.answered + hold.seconds or hold.created + BEGINS_SECONDS
      if time > ends and not exists(hold.leg) and not is_shared(hold.leg) then
        pot:settle(hold.leg, was_answered and hold.seconds or 0, "lost", time)
      end
    end
  end)
end

-- A recovered leg does not run its hook for the answer again, and its timer may be over.
local function sweep_recovered()
  for leg in api:execute("show", "channels as delim |"):gmatch("\n([%x-]+)|outbound|") do
    local variables = "${variable_recovered}:${variable_fipple_payers}"
    local accounts = api:execute("eval", "uuid:" .. leg .. " " .. variables):match("^true:(%S+)")
    if accounts and is_ok(hash("insert_ifempty/fipple_recovered/" .. leg .. "/1")) then
      for account in accounts:gmatch("[%w_-]+") do
        -- A standby's timers can be from before the leg's last renewal.
        local armed = tonumber(hash(string.format("select/fipple_armed/%s.%s", account, leg)))
        if armed then
          disarm(account, leg, armed)
        end
      end
      answered(leg, accounts)
    end
  end
end

local function sweep()
  for leg in api:execute("hash_dump", "db fipple_ended"):gmatch("D/fipple_ended_([^/]+)/") do
    settle_released(leg)
  end
  if now() - (tonumber(hash("select/fipple_sweeps/since")) or 0) < RECOVERY_SECONDS then
    sweep_recovered()
  end
  for account in api:execute("hash_dump", "db fipple_busy"):gmatch("D/fipple_busy_([%w_-]+)/") do
    sweep_pot(account)
  end
end

-- Runs when FreeSWITCH starts, possibly before the modules that it needs. It sets the timers of all
-- legs, whether or not they are back yet.
local function start()
  for _ = 1, 600 do
    if hash("select/fipple_sweeps/since") == "" and now() then
      break
    end
    freeswitch.msleep(100)
  end
  if Files.is_missing(folder) then
    return
  end
  for _, name in ipairs(assert(Files.list(folder))) do
    if name:match("^[%w_-]+$") and load_text(name):find("\nhold ", 1, true) then
      sweep_pot(name)
    end
  end
  keep_sweeping()
end

-- What nodes ask of an open pot: the forms of the arguments, and the change.
local NAME, AMOUNT = "^[%w_.+*#-]+$", "^%d+$"
local CHANGES = {
  read = { {}, function()
    if argv[3] ~= "copy" then
      hash(string.format("insert/fipple_reads/%s/%d", argv[2], reads_of(argv[2]) + 1))
    end
  end },
  pay = { { AMOUNT }, Pot.pay },
  give = { { NAME, AMOUNT }, Pot.give },
  take = { { NAME, AMOUNT }, Pot.take },
  owe = { { NAME, AMOUNT }, Pot.owe },
  charge = { { NAME, "^%l+$", NAME, AMOUNT }, function(pot, id, kind, number, amount)
    -- Another node may have moved the money away since this one gathered it.
    if pot:free() >= (tonumber(argv[7] or "") or 0) then
      pot:charge(id, kind, number, amount, now())
    end
  end },
  stored = { { AMOUNT, AMOUNT }, function(pot, life, serial)
    if life == pot.life then
      pot:forget(serial, now())
    end
  end },
}

local function for_node(command, account)
  if command == "confirm" then
    local copy = Pot.read(((argv[3] or ""):gsub(",", " "):gsub(";", "\n")))
    -- A second one that comes late must change nothing.
    return copy and function(pot, is_open)
      return not is_open and pot:reopened(copy, now()) or nil
    end
  elseif command == "close" then
    hash("delete/fipple_open/" .. account)
    return function() end
  end
  local forms, action = unpack(CHANGES[command] or {})
  local arguments = {}
  for index, form in ipairs(forms or {}) do
    local word = (argv[2 + index] or ""):match(form)
    arguments[#arguments + 1] = form == AMOUNT and tonumber(word) or word
  end
  return forms and #arguments == #forms and function(pot, is_open)
    if is_open then
      action(pot, unpack(arguments))
    end
  end
end

local function inherit(account, path)
  local text, unreadable = Files.read(path)
  if unreadable then
    return "-ERR " .. unreadable .. "\n"
  end
  local old, lines = Pot.read(text or ""), { "+OK\n" }
  local _, _, problem = change(account, function(pot)
    for leg, term in pairs(old and pot:wind_up(old) or {}) do
      lines[#lines + 1] = ("%s %.0f\n"):format(leg, term)
    end
  end)
  return problem and "-ERR " .. problem .. "\n" or table.concat(lines)
end

local OWN = {
  answered = answered, ended = ended, warn = warn, sweep = sweep, start = start,
  renew = function(account, leg) change(account, function() end, leg) end,
  release = function(leg, agreed)
    hash("delete/fipple_shared/" .. leg)
    settle_released(leg, agreed)
  end,
}

local function answer()
  local command, account = argv[1], (argv[2] or ""):match("^[%w_-]+$")
  if command == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif command == "inherit" and account and argv[3] then
    return inherit(account, argv[3])
  elseif OWN[command] then
    OWN[command](argv[2], argv[3], argv[4])
    return "+OK\n"
  end
  local action = account and for_node(command, account)
  if not action then
    return "-USAGE: see fipple_credit.lua\n"
  end
  local pot, is_open, problem = change(account, action)
  if problem then
    return "-ERR " .. problem .. "\n"
  elseif command == "close" then
    ask_for_attention(account, nil)
  end
  return (is_open and "+OK\n" or "+CLOSED\n") .. (pot and pot:text() or "")
end

if argv and (argv[0] or ""):find("fipple_credit.lua", 1, true) then
  local reply = answer()
  if stream then
    stream:write(reply)
  end
end

return Credit
