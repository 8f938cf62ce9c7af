-- What fipple_credit.lua does with a pot, without its files, locks and timers.

local Pot = ...
local CHANGES = {}
local OF_ONE_LEG = { admit = true, answer = true, settle = true, shorten = true }

function CHANGES.renew() end

-- One unit a second, so that amounts are easy to follow.
local function hold_for(leg, now)
  return {
    leg = leg, number = "1", seconds = 0, created = now, answered = 0,
    per_minute = 60, fee = 0, minimum = 1, increment = 1, free_seconds = 0,
  }
end

function CHANGES.admit(pot, now, leg)
  pot:admit(hold_for(leg, now), now)
end

function CHANGES.answer(pot, now, leg)
  (pot:hold_of(leg) or {}).answered = now
end

function CHANGES.settle(pot, now, leg, seconds, kind, is_shared)
  pot:settle(leg, seconds, kind, now, is_shared)
end

function CHANGES.shorten(pot, _, leg, seconds)
  pot:shorten(leg, seconds)
end

function CHANGES.pay(pot, _, total)
  pot:pay(total)
end

function CHANGES.stored(pot, now)
  pot:forget(pot.serial, now)
end

function CHANGES.agree(pot, _, time)
  pot:agree(time)
end

function CHANGES.inherit(pot, _, old)
  return nil, pot:wind_up(Pot.read(old))
end

function CHANGES.confirm(pot, now, copy)
  return pot:reopened(Pot.read(copy), now)
end

-- Returns the new text, and the bookings that it replaces.
return function(text, term, now, is_open, legs, command, ...)
  local leg = is_open and OF_ONE_LEG[command] and ...
  local new = command == "admit" and hold_for(leg, now)
  local pot = leg and Pot.read_for(text, leg, term, new) or Pot.read(text)
  local function exists(one) return legs[one] end
  pot:enter(term)
  pot:find_restored(exists)
  local reopened, corrections = CHANGES[command](pot, now, ...)
  pot = reopened or pot
  pot:enter(term)
  if is_open or reopened then
    local copied = command == "stored" and pot:text() or text
    pot:serve(now, exists)
    pot.serial = pot.serial + (pot:text() ~= copied and 1 or 0)
  end
  return pot:text(), corrections or {}
end
