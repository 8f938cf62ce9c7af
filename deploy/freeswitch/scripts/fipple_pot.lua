-- The pot: one account's prepaid money on this switch, and the rules that change it.
-- fipple_credit.lua loads this file.
--
-- Amounts are millionths of the currency, and times are seconds since 1970. The text of a pot is
--
--   pot <life> <serial> <stored> <paid> <spent> <withdrawn> <held> <need>
--   taken <switch> <total>
--   given <switch> <total>
--   hold <leg> <number> <seconds> <created> <answered or 0> <the five numbers of its rate>
--   booked <ID> <number or -> <call, lost, sms or debit> <serial> <time> <seconds> <amount>
--   end
--
-- All totals only grow, so commands can come twice, late and out of order. Each change raises the
-- serial, and each reopening the life. `stored` is the last serial of which nodes have a copy.
-- `held` and `need` follow from the rest, and are there for nodes.
--
-- In a pair, the life also carries the term. Two terms can spend at once, and either pot can be the
-- one that survives. So totals whose names begin with # tally what it has to learn from the other.
-- Each is both taken and given, so it moves no money, and nodes of an earlier release can read it.
--
--   #leg.<term>.<time>.<leg>   a booking that another term may make too. The highest term's counts,
--                              so this is the one case in which `spent` can fall
--   #spent.<term>              all other spending of a term
--   #withdrawn.<term>
--   #taken-<leg>               this leg was running when the term began; 1 once it is restored
--   #agreed                    both machines have had the bookings before this time

-- How many seconds a leg reserves at a time.
local SLICE = 60

-- A leg ends this much before its paid time: the scheduler counts whole seconds, and looks twice a
-- second.
local GUARD = 2

-- How long before its end a leg asks for more.
local LEAD = 20

-- The shortest call that can be ended in time.
local SHORTEST = GUARD + 1

-- A call that gives up money for a new one keeps this many seconds, enough to hear the warning.
local NOTICE = 10

-- Bookings wait here until a node has stored them. Beyond this many, the oldest one is missing from
-- the ledger, though not from the balance.
local BOOKED_MAX = 2000

-- A node that takes over repeats its predecessor's last charge within seconds.
local CHARGES_KEPT, CHARGES_KEPT_SECONDS = 50, 600

-- The lives of one term.
local TERM_LIVES = 1000000

-- For how many terms a pot waits for what the other machine has spent in an earlier one.
local TERMS_KEPT = 10

local AGREED, TAKEN = "#agreed", "#taken-"

local TOTALS = { "life", "serial", "stored", "paid", "spent", "withdrawn" }
local HOLD = {
  "seconds", "created", "answered", "per_minute", "fee", "minimum", "increment", "free_seconds",
}
local BOOKED = { "serial", "time", "seconds", "amount" }

local function charged(rate, seconds)
  local increment = math.max(1, rate.increment)
  return rate.minimum + math.ceil(math.max(0, seconds - rate.minimum) / increment) * increment
end

-- Same in Rust: tests/fixtures/rules.
local function price(rate, seconds)
  return seconds > 0 and rate.fee + math.ceil(rate.per_minute * charged(rate, seconds) / 60) or 0
end

local function sum(totals)
  local all = 0
  for _, total in pairs(totals) do
    all = all + total
  end
  return all
end

local function with_numbers(record, names, words, first)
  for index, name in ipairs(names) do
    record[name] = assert(tonumber(words[first + index - 1]))
  end
  return record
end

-- Not %d, which has 32 bits in Lua 5.1 on a 32-bit machine. Adding 0 turns -0 into 0.
local function numbers_of(record, names)
  local words = {}
  for index, name in ipairs(names) do
    words[index] = string.format("%.0f", record[name] + 0)
  end
  return table.concat(words, " ")
end

local function tally(pot, name, total)
  pot.taken[name], pot.given[name] = total, total
end

local Pot = { GUARD = GUARD, LEAD = LEAD }
Pot.__index = Pot

function Pot.new()
  local pot = { taken = {}, given = {}, holds = {}, booked = {}, need = 0 }
  -- The lines that `Pot.read_for` has left as they are, and the number and sum of those holds.
  pot.unread = { earlier = "", later = "", holds = 0, held = 0 }
  return setmetatable(with_numbers(pot, TOTALS, { 0, 0, 0, 0, 0, 0 }, 1), Pot)
end

local function parse(text)
  local pot = Pot.new()
  for line in text:gmatch("[^\n]+") do
    local words = {}
    for word in line:gmatch("%S+") do
      words[#words + 1] = word
    end
    local kind, name = words[1], words[2]
    if kind == "pot" then
      with_numbers(pot, TOTALS, words, 2)
    elseif kind == "taken" or kind == "given" then
      pot[kind][name] = assert(tonumber(words[3]))
    elseif kind == "hold" then
      table.insert(pot.holds, with_numbers({ leg = name, number = words[3] }, HOLD, words, 4))
    elseif kind == "booked" then
      local booking = { id = name, number = words[3], kind = words[4] }
      table.insert(pot.booked, with_numbers(booking, BOOKED, words, 5))
    end
  end
  return pot
end

-- Returns nil unless the text is whole. A power cut can leave part of a file.
function Pot.read(text)
  local is_whole = text:sub(1, 4) == "pot " and text:sub(-5) == "\nend\n"
  local is_valid, pot = pcall(parse, text)
  return is_whole and is_valid and pot or nil
end

local function count_lines(text, from, to)
  local count, find = 0, string.find
  while from < to do
    count, from = count + 1, find(text, "\n", from + 1, true)
  end
  return count
end

-- Parses only the totals and one leg's hold. The other lines are only counted and copied, which is
-- far cheaper. `new` is that hold if it is yet to be admitted. Returns nil if the change can affect
-- other legs: money is short, a term begins, or the oldest booking has to go.
function Pot.read_for(text, leg, term, new)
  local held, need = text:match("^pot %d+ %d+ %d+ %d+ %d+ %d+ (%d+) (%d+)\n")
  if need ~= "0" or text:sub(-5) ~= "\nend\n" then
    return nil
  end
  -- Each position is that of the line break before a part.
  local last = #text - 4
  local booked = text:find("\nbooked ", 1, true) or last
  local holds = text:find("\nhold ", 1, true) or booked
  local from = text:find("\nhold " .. leg .. " ", holds, true) or booked
  local to = from < booked and text:find("\n", from + 1, true) or from
  local pot = Pot.read(text:sub(1, holds) .. text:sub(from + 1, to) .. "end\n")
  if not pot or pot:term() < term or count_lines(text, booked, last) >= BOOKED_MAX then
    return nil
  end
  pot.unread = {
    earlier = text:sub(holds + 1, from), later = text:sub(to + 1, last),
    holds = count_lines(text, holds, booked) - #pot.holds, held = tonumber(held) - pot:held(),
  }
  return (not new or pot:free() >= price(new, charged(new, SLICE))) and pot or nil
end

function Pot:text()
  local derived = string.format(" %.0f %.0f", self:held() + 0, self.need + 0)
  local lines = {}
  for _, kind in ipairs({ "taken", "given" }) do
    for switch, total in pairs(self[kind]) do
      lines[#lines + 1] = string.format("%s %s %.0f", kind, switch, total + 0)
    end
  end
  table.sort(lines)
  table.insert(lines, 1, "pot " .. numbers_of(self, TOTALS) .. derived)
  local holds, booked = {}, {}
  for index, hold in ipairs(self.holds) do
    holds[index] = ("hold %s %s %s\n"):format(hold.leg, hold.number, numbers_of(hold, HOLD))
  end
  for index, one in ipairs(self.booked) do
    local words = { "booked", one.id, one.number, one.kind, numbers_of(one, BOOKED) }
    booked[index] = table.concat(words, " ") .. "\n"
  end
  return table.concat(lines, "\n") .. "\n" .. self.unread.earlier .. table.concat(holds)
    .. self.unread.later .. table.concat(booked) .. "end\n"
end

-- How many legs hold money.
function Pot:legs()
  return #self.holds + self.unread.holds
end

function Pot:held()
  local held = self.unread.held
  for _, hold in ipairs(self.holds) do
    held = held + price(hold, hold.seconds)
  end
  return held
end

function Pot:income()
  return self.paid + sum(self.taken)
end

function Pot:free()
  local gone = sum(self.given) + self.spent + self.withdrawn
  return math.max(0, self:income() - gone - self:held())
end

-- Returns the hold of a leg, and its place in the list.
function Pot:hold_of(leg)
  for index, hold in ipairs(self.holds) do
    if hold.leg == leg then
      return hold, index
    end
  end
end

function Pot:booking(id)
  for index, booking in ipairs(self.booked) do
    if booking.id == id then
      return booking, index
    end
  end
end

function Pot:pay(total)
  self.paid = math.max(self.paid, total)
end

function Pot:take(switch, total)
  self.taken[switch] = math.max(self.taken[switch] or 0, total)
end

-- Sends money away until the other switch has had `total`, or nothing is free.
function Pot:give(switch, total)
  local had = self.given[switch] or 0
  self.given[switch] = math.max(had, math.min(total, had + self:free()))
end

-- The other switch has had `total`, even if this pot has forgotten it.
function Pot:owe(switch, total)
  self.given[switch] = math.max(self.given[switch] or 0, total)
end

-- A guess has term 0, and so yields to any other booking of its leg.
function Pot:book(booking, now, is_shared, is_guess)
  booking.serial, booking.time = self.serial + 1, now
  local total, term = booking.kind == "debit" and "withdrawn" or "spent", self:term()
  self[total] = self[total] + booking.amount
  -- Nobody remembers whether a lost leg was shared.
  if term > 0 and (is_shared or booking.kind == "lost") then
    local name = ("#leg.%.0f.%.0f.%s"):format(is_guess and 0 or term, now, booking.id)
    tally(self, name, booking.amount)
  elseif term > 0 then
    local name = ("#%s.%.0f"):format(total, term)
    tally(self, name, (self.taken[name] or 0) + booking.amount)
  end
  table.insert(self.booked, booking)
  if #self.booked > BOOKED_MAX then
    table.remove(self.booked, 1)
  end
end

-- Takes the price of a message, or as much of a debit as is free. The same ID counts once.
function Pot:charge(id, kind, number, amount, now)
  local free = self:free()
  if not self:booking(id) and free >= (kind == "debit" and 1 or amount) then
    amount = math.min(amount, free)
    self:book({ id = id, kind = kind, number = number, seconds = 0, amount = amount }, now)
  end
end

-- A leg has ended after so many seconds. It never pays more than it has held: a switch that hangs
-- up late is not the customer's fault.
function Pot:settle(leg, seconds, kind, now, is_shared)
  local hold, index = self:hold_of(leg)
  if not hold then
    return
  end
  table.remove(self.holds, index)
  -- A restored leg can end before the keeper has marked it.
  is_shared = is_shared or self.taken[TAKEN .. leg]
  -- A machine that returns after an outage has the holds of calls that have ended elsewhere.
  local is_guess = kind == "lost" and self.taken[TAKEN .. leg] == 0
  tally(self, TAKEN .. leg, nil)
  seconds = math.min(seconds, hold.seconds)
  if seconds > 0 or hold.answered > 0 then
    local amount = seconds > hold.free_seconds and price(hold, seconds) or 0
    local booking = { id = leg, kind = kind, number = hold.number, seconds = seconds }
    booking.amount = amount
    self:book(booking, now, is_shared, is_guess)
    if is_shared and hold.answered > 0 then
      -- If both machines book the same end, the ledger gets the same entry.
      booking.time = hold.answered + seconds
    end
  end
end

-- A leg has ended, but its booking waits. If the switch dies meanwhile, it still pays only so much.
function Pot:shorten(leg, seconds)
  local hold = self:hold_of(leg)
  if hold and seconds > 0 then
    hold.seconds = math.min(hold.seconds, seconds)
  end
end

-- Reserves more for a hold, or returns what the shortest extension lacks. Legs that share the last
-- money get equal parts of it.
function Pot:extend(hold)
  local free, before = self:free(), price(hold, hold.seconds)
  local least = charged(hold, math.max(hold.seconds + 1, SHORTEST))
  if price(hold, least) - before > free then
    return price(hold, least) - before - free
  end
  local best = math.max(least, charged(hold, hold.seconds + SLICE))
  while best > least and price(hold, best) - before > free / self:legs() do
    best = best - math.max(1, hold.increment)
  end
  hold.seconds = best
end

-- The most seconds, between `least` and `most`, that an amount pays for.
local function affordable(rate, amount, least, most)
  while most > least and price(rate, most) > amount do
    most = most - math.max(1, rate.increment)
  end
  return most
end

-- Adds the hold of a new leg. If less is free than its equal part of all unspent money, the legs
-- that hold more than theirs give back seconds that have not begun.
function Pot:admit(new, now)
  local free, used = self:free(), {}
  local unspent, others = free, #self.holds
  for index, hold in ipairs(self.holds) do
    used[index] = hold.answered > 0 and math.max(0, now - hold.answered) or 0
    unspent = unspent + math.max(0, price(hold, hold.seconds) - price(hold, used[index]))
  end
  table.insert(self.holds, new)
  local part, least, most = unspent / #self.holds, charged(new, SHORTEST), charged(new, SLICE)
  local wanted = price(new, affordable(new, part, least, most))
  if free >= wanted then
    return
  end
  local kept = {}
  for index = 1, others do
    local hold = self.holds[index]
    local floor = charged(hold, used[index] + GUARD + NOTICE)
    kept[index] = affordable(hold, price(hold, used[index]) + part, floor, hold.seconds)
    free = free + price(hold, hold.seconds) - price(hold, kept[index])
  end
  if free >= price(new, least) then
    for index = 1, others do
      self.holds[index].seconds = kept[index]
    end
    new.seconds = affordable(new, math.min(free, wanted), least, most)
  end
end

-- Gives free money to the legs that wait for it, in the same change in which it arrives: otherwise
-- the next one who asks would take it away. `exists` says whether a leg does.
function Pot:serve(now, exists)
  self.need = 0
  for _, hold in ipairs(self.holds) do
    -- A leg that holds only a few seconds could not get more in time once it is answered.
    local left = hold.seconds - GUARD - (hold.answered > 0 and now - hold.answered or 0)
    if hold.seconds == 0 or left <= LEAD and exists(hold.leg) then
      local lack = self:extend(hold)
      if lack and (self.need == 0 or lack < self.need) then
        self.need = lack
      end
    end
  end
end

-- Nodes have a copy of this serial, and the ledger has its bookings.
function Pot:forget(serial, now)
  self.stored = math.max(self.stored, math.min(serial, self.serial))
  local kept = {}
  for index, booking in ipairs(self.booked) do
    local is_recent = index > #self.booked - CHARGES_KEPT
      and now - booking.time < CHARGES_KEPT_SECONDS
    if booking.serial > self.stored or is_recent and booking.kind ~= "call" then
      kept[#kept + 1] = booking
    end
  end
  self.booked = kept
end

function Pot:term()
  return math.floor(self.life / TERM_LIVES)
end

-- The tallies of single legs, by leg.
local function tallied_legs(pot)
  local legs = {}
  for name, amount in pairs(pot.taken) do
    local term, time, leg = name:match("^#leg%.(%d+)%.(%d+)%.(.+)$")
    if leg then
      legs[leg] = { name = name, term = tonumber(term), time = tonumber(time), amount = amount }
    end
  end
  return legs
end

-- Those of `other` that a pot has not forgotten.
local function unsettled_legs(pot, other)
  local legs = tallied_legs(other)
  for leg, booked in pairs(legs) do
    local is_old = booked.term > 0 and booked.term < pot:term() - TERMS_KEPT
    if is_old or booked.time < (pot.taken[AGREED] or 0) then
      legs[leg] = nil
    end
  end
  return legs
end

local function is_running(pot, leg)
  local hold = pot:hold_of(leg)
  return hold and hold.answered > 0
end

-- Begins a later term.
function Pot:enter(term)
  if term <= self:term() then
    return
  elseif self:term() == 0 then
    tally(self, "#spent.0", self.spent)
    tally(self, "#withdrawn.0", self.withdrawn)
  end
  for name in pairs(self.taken) do
    if (tonumber(name:match("^#%l+%.([1-9]%d*)") or "") or term) < term - TERMS_KEPT then
      tally(self, name, nil)
    end
  end
  for _, hold in ipairs(self.holds) do
    -- Once a leg has been restored, a correction may hide its bookings of lower terms.
    tally(self, TAKEN .. hold.leg, self.taken[TAKEN .. hold.leg] or 0)
  end
  self.life = term * TERM_LIVES
end

-- Notes which legs of an earlier term run in this one.
function Pot:find_restored(exists)
  for _, hold in ipairs(self.holds) do
    if self.taken[TAKEN .. hold.leg] == 0 and exists(hold.leg) then
      tally(self, TAKEN .. hold.leg, 1)
    end
  end
end

-- The other machine has this pot as it was at that time, and no pot of its own to wind up.
function Pot:agree(time)
  for _, booked in pairs(tallied_legs(self)) do
    if booked.time < time then
      tally(self, booked.name, nil)
      tally(self, AGREED, math.max(self.taken[AGREED] or 0, booked.time + 1))
    end
  end
end

-- Adds what the pot of another term has spent and this one lacks. Repeating it changes nothing.
function Pot:inherit(old)
  local oldest, own = self:term() - TERMS_KEPT, tallied_legs(self)
  -- A pot from before the pair has no tallies yet.
  old:enter(1)
  for name, amount in pairs(old.taken) do
    local total, term = name:match("^#(%l+)%.(%d+)$")
    local known = self.taken[name] or 0
    if (total == "spent" or total == "withdrawn") and tonumber(term) >= oldest and amount > known
    then
      self[total] = self[total] + amount - known
      tally(self, name, amount)
    end
  end
  for leg, booked in pairs(unsettled_legs(self, old)) do
    if not own[leg] and not is_running(self, leg) then
      self.spent = self.spent + booked.amount
      tally(self, booked.name, booked.amount)
    end
  end
end

-- Drops this pot's bookings that a later term has made too. Returns the term whose booking counts,
-- for each leg that both pots book.
local function yield_to(pot, old)
  local own, counts = tallied_legs(pot), {}
  for leg, booked in pairs(unsettled_legs(pot, old)) do
    local rival = own[leg]
    if is_running(pot, leg) then
      counts[leg] = pot:term()
    elseif rival and rival.term > booked.term then
      counts[leg] = rival.term
    elseif rival and rival.term < booked.term then
      counts[leg], pot.spent = booked.term, pot.spent - rival.amount
      tally(pot, rival.name, nil)
      local _, index = pot:booking(leg)
      if index then
        table.remove(pot.booked, index)
      end
    end
  end
  return counts
end

-- Both machines have guessed. This one's guess is booked again with a term, which hides the other.
local function confirm_guess(pot, leg, guess)
  local known, index = pot:booking(leg)
  if index then
    table.remove(pot.booked, index)
  end
  tally(pot, guess.name, nil)
  pot.spent = pot.spent - guess.amount
  local booking = known or { id = leg, kind = "lost", number = "-", seconds = 0 }
  booking.amount = guess.amount
  pot:book(booking, guess.time, true)
end

-- The same for the last state of that pot, whose switch has been killed. Its running legs have used
-- what they held, and nodes may lack its last bookings. Returns legs and terms: the ledger has to
-- hide their bookings of lower terms.
function Pot:wind_up(old)
  local has_booking = tallied_legs(old)
  -- These have not come back, and the other machine knows how they ended.
  for leg in pairs(has_booking) do
    if self.taken[TAKEN .. leg] == 0 and is_running(self, leg) then
      local hold = self:hold_of(leg)
      self:settle(leg, hold.seconds, "lost", hold.answered + hold.seconds)
    end
  end
  for index = #old.holds, 1, -1 do
    local hold = old.holds[index]
    if hold.answered > 0 then
      old:settle(hold.leg, hold.seconds, "lost", hold.answered + hold.seconds)
    end
  end
  for leg, guess in pairs(tallied_legs(self)) do
    if guess.term == 0 and has_booking[leg] and has_booking[leg].term == 0 then
      confirm_guess(self, leg, guess)
    end
  end
  local counts = yield_to(self, old)
  self:inherit(old)
  local own, others = tallied_legs(self), tallied_legs(old)
  for _, booking in ipairs(old.booked) do
    local id = booking.id
    local is_valid = not others[id] or own[id] and own[id].name == others[id].name
    if is_valid and booking.serial > old.stored and not self:booking(id) then
      booking.serial = self.serial + 1
      table.insert(self.booked, booking)
    elseif not is_valid and not has_booking[id] then
      -- No node has seen it, so the usual takeover needs no correction.
      counts[id] = nil
    end
  end
  -- The pot may be closed, and its serial then stays as it is.
  self.serial = self.serial + 1
  return counts
end

-- Returns the later one of this pot and a node's copy, in a new life. Legs may have ended while the
-- pot was closed, and only the file knows that. The copy of another term has other legs.
function Pot:reopened(copy, now)
  local pot = self
  if self:term() > 0 and self:term() ~= copy:term() then
    pot:inherit(copy)
  elseif copy.life > self.life or copy.life == self.life and copy.serial > self.serial then
    pot = copy
    local shared = tallied_legs(self)
    for _, booking in ipairs(self.booked) do
      pot:settle(booking.id, booking.seconds, booking.kind, now, shared[booking.id])
    end
  end
  pot.life = pot.life + 1
  return pot
end

return Pot
