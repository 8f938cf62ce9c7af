-- Lets a PSAP's callback into a switch that is full or overloaded.
--
--   luarun fipple_callback.lua expect <number>
--          An emergency call has gone out with this caller ID.
--   API: lua fipple_callback.lua admit <uuid>
--          Answers "admitted" or nothing. dialplan/fipple/overload.xml asks before it refuses.

-- As long as nodes route callbacks: see node/src/pbx/emergency_callback.rs.
local WINDOW_SECONDS = 3600

-- Calls to one number at a time. It is often the main number, and everybody calls that in an
-- emergency. They must not use up the reserve for further emergency calls.
local PLACES = 3

local api = freeswitch.API()

-- The last digits are the same in every number format.
local function key_of(number)
  local digits = number:match("^[^;]*"):match("%d%d%d%d%d%d$")
  return digits and "fipple_callbacks/" .. digits
end

local function is_recent(time)
  return math.abs(os.time() - time) < WINDOW_SECONDS
end

local function expect(key)
  local admitted = api:execute("hash", "select/" .. key):match("^%d+(.*)") or ""
  api:execute("hash", ("insert/%s/%d%s"):format(key, os.time(), admitted))
  for digits, time in api:execute("hash_dump", "db fipple_callbacks"):gmatch("s_(%d+)/(%d+)") do
    if not is_recent(time) then
      api:execute("hash", "delete/fipple_callbacks/" .. digits)
    end
  end
end

-- There is no lock: calls that arrive together may share a place.
local function admit(key, new)
  local time, admitted = api:execute("hash", "select/" .. key):match("^(%d+)(.*)")
  if not (time and is_recent(time)) then
    return
  end
  local calls = { new }
  for uuid in admitted:gmatch("%S+") do
    -- A carrier's call passes through several contexts.
    if uuid ~= new and api:execute("uuid_exists", uuid) == "true" then
      calls[#calls + 1] = uuid
    end
  end
  if #calls <= PLACES then
    api:execute("hash", ("insert/%s/%s %s"):format(key, time, table.concat(calls, " ")))
    stream:write("admitted")
  end
end

if argv[1] == "expect" then
  local key = key_of(argv[2] or "")
  return key and expect(key)
elseif argv[1] == "admit" and argv[2] then
  local key = key_of(api:execute("uuid_getvar", argv[2] .. " destination_number") or "")
  return key and admit(key, argv[2])
end
