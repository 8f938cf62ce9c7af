-- Counts wrong PINs across calls, and delays callers who guess.
--
--   Application: lua fipple_pins.lua right|wrong <name>:<free>:<longest>...
--          The caller has entered a PIN, which counts for each of these names: for the caller, and
--          for what the PIN opens. After <free> wrong ones, each further one begins a pause of ten
--          seconds, then of twenty and so on, up to <longest> seconds. During a pause, no PIN
--          counts, not even the right one. Otherwise, the right one clears the counts.
--          Leaves in fipple_digits: 1 if the PIN was right, 2 if the caller can try again (the
--          script has waited for the end of the pause), or 3 if the pause is too long for that.
--   API: lua fipple_pins.lua version

local VERSION = "fipple_pins 1"

local FIRST_PAUSE_SECONDS = 10

-- How long a caller waits before he can try again in the same call.
local PATIENCE_SECONDS = 20

-- Counts are forgotten after a day without a wrong PIN, so that the switch does not keep them all.
local KEPT_SECONDS = 86400

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local now, hash = Common.now, Common.realm("fipplepins")

-- Otherwise, many calls could try a PIN each at the same moment.
local function one_at_a_time(action)
  local ran, result = Common.with_lock("fipplepins/lock", action)
  if ran == nil then
    -- The lock's holder was killed.
    hash("delete", "lock")
    ran, result = Common.with_lock("fipplepins/lock", action)
  end
  assert(ran, tostring(result))
  return result
end

local function names()
  local all = {}
  for index = 2, #argv do
    local name, free, longest = argv[index]:match("^([%w_-]+):(%d+):(%d+)$")
    if name then
      local wrong, rests_until = hash("select", name):match("^(%d+) (%d+)$")
      all[#all + 1] = {
        name = name, free = tonumber(free), longest = tonumber(longest),
        wrong = tonumber(wrong) or 0, rests_until = tonumber(rests_until) or 0,
      }
    end
  end
  return all
end

-- How many seconds the caller has to wait, and nil if he may go on.
local function judge(is_right)
  local all, present, rest = names(), now(), 0
  for _, one in ipairs(all) do
    rest = math.max(rest, one.rests_until - present)
  end
  if rest > 0 then
    return rest
  end
  for _, one in ipairs(all) do
    local timer = "fipple-pins-" .. one.name
    api:execute("sched_del", timer)
    if is_right then
      hash("delete", one.name)
    else
      local beyond = one.wrong + 1 - one.free
      local pause = beyond > 0
        and math.min(FIRST_PAUSE_SECONDS * 2 ^ math.min(beyond - 1, 20), one.longest) or 0
      -- The present time would turn into a pause if the clock were set back.
      local ends = pause > 0 and present + pause or 0
      hash("insert", one.name, string.format("%d %.0f", one.wrong + 1, ends))
      api:execute("sched_api",
        "+" .. KEPT_SECONDS .. " " .. timer .. " hash delete/fipplepins/" .. one.name)
      rest = math.max(rest, pause)
    end
  end
  return not is_right and rest or nil
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
else
  local rest = one_at_a_time(function() return judge(argv[1] == "right") end)
  local result = not rest and "1" or rest <= PATIENCE_SECONDS and "2" or "3"
  if result == "2" and rest > 0 then
    session:execute("sleep", string.format("%d", rest * 1000))
  end
  session:setVariable("fipple_digits", result)
end
