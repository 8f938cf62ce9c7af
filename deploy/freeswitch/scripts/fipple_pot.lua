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

local TOTALS = { "life", "serial", "stored", "paid", "spent", "withdrawn" }
local HOLD = {
  "seconds", "created", "answered", "per_minute", "fee", "minimum", "increment", "free_seconds",
}
local BOOKED = { "serial", "time", "seconds", "amount" }

local function charged(rate, seconds)
  local increment = math.max(1, rate.increment)
  return rate.minimum + math.ceil(math.max(0, seconds - rate.minimum) / increment) * increment
end

-- Keep in line with node/rates/src/rate.rs.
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

local Pot = { GUARD = GUARD, LEAD = LEAD }
Pot.__index = Pot

function Pot.new()
  local pot = { taken = {}, given = {}, holds = {}, booked = {}, need = 0 }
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
  for _, hold in ipairs(self.holds) do
    lines[#lines + 1] = table.concat({ "hold", hold.leg, hold.number, numbers_of(hold, HOLD) }, " ")
  end
  for _, one in ipairs(self.booked) do
    local words = { "booked", one.id, one.number, one.kind, numbers_of(one, BOOKED) }
    lines[#lines + 1] = table.concat(words, " ")
  end
  return table.concat(lines, "\n") .. "\nend\n"
end

function Pot:held()
  local held = 0
  for _, hold in ipairs(self.holds) do
    held = held + price(hold, hold.seconds)
  end
  return held
end

function Pot:free()
  local gone = sum(self.given) + self.spent + self.withdrawn
  return math.max(0, self.paid + sum(self.taken) - gone - self:held())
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
  for _, booking in ipairs(self.booked) do
    if booking.id == id then
      return booking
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

function Pot:book(booking, now)
  booking.serial, booking.time = self.serial + 1, now
  local total = booking.kind == "debit" and "withdrawn" or "spent"
  self[total] = self[total] + booking.amount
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
function Pot:settle(leg, seconds, kind, now)
  local hold, index = self:hold_of(leg)
  if not hold then
    return
  end
  table.remove(self.holds, index)
  seconds = math.min(seconds, hold.seconds)
  if seconds > 0 or hold.answered > 0 then
    local amount = seconds > hold.free_seconds and price(hold, seconds) or 0
    local booking = { id = leg, kind = kind, number = hold.number, seconds = seconds }
    booking.amount = amount
    self:book(booking, now)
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
  while best > least and price(hold, best) - before > free / #self.holds do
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

-- Returns the later one of this pot and a node's copy, in a new life. Legs may have ended while the
-- pot was closed, and only the file knows that.
function Pot:reopened(copy, now)
  local pot = self
  if copy.life > self.life or copy.life == self.life and copy.serial > self.serial then
    pot = copy
    for _, booking in ipairs(self.booked) do
      pot:settle(booking.id, booking.seconds, booking.kind, now)
    end
  end
  pot.life = pot.life + 1
  return pot
end

return Pot
