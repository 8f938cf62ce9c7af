-- Makes random changes with `Pot.read` and with `Pot.read_for`, while money runs out again and
-- again. Returns how often the latter was possible, and how often not.

local Pot = ...
local text, partial, whole = Pot.new():text(), 0, 0
math.randomseed(1)

for now = 1, 2000 do
  local leg, seconds = "leg" .. math.random(12), math.random(0, 70)
  local function hold()
    return {
      leg = leg, number = "1", seconds = 0, created = now, answered = 0,
      per_minute = 60, fee = now % 3, minimum = 6, increment = 6, free_seconds = 0,
    }
  end
  local function changed(pot)
    local own = pot:hold_of(leg)
    if not own then
      pot:admit(hold(), now)
    elseif own.answered == 0 and seconds > 10 then
      own.answered = now
    elseif seconds % 2 == 0 then
      pot:settle(leg, seconds, "call", now)
    end
    -- The other legs have timers of their own.
    pot:serve(now, function(one) return one == leg end)
    return pot:text()
  end
  local pot = Pot.read(text)
  local part = Pot.read_for(text, leg, 0, not pot:hold_of(leg) and hold())
  text = changed(pot)
  assert(not part or changed(part) == text, text)
  partial, whole = partial + (part and 1 or 0), whole + (part and 0 or 1)
  if now % 400 == 1 then
    pot:pay(pot.paid + 2000)
    pot.booked = {}
    text = pot:text()
  end
end
return partial, whole
