-- The lamps of phones: those for voicemail messages, and those that watch other phones.
--
--   API: lua fipple_lamps.lua (<new>/<saved> <user>[@<domain>])...
--          Sends these numbers to the phones that are registered under the name or have subscribed
--          to its messages, and answers +OK. Without a domain, the name is one of this switch.
--   API: lua fipple_lamps.lua show early|confirmed|terminated <user>@<domain>
--          Shows this state on the lamps that watch the address, until its state changes.
--   API: lua fipple_lamps.lua watched <domain>
--          Answers +OK, then a line for each lamp that watches an address of this domain:
--          <user>|<event>|<Call-ID>|<phone>|<end of the subscription, in seconds since 1970>
--   API: lua fipple_lamps.lua version

local VERSION = "fipple_lamps 1"

local USAGE = "-USAGE: fipple_lamps.lua (<new>/<saved> <user>[@<domain>])... | show | watched\n"

-- Each SIP profile for phones has its own registrations and subscriptions.
local function profiles()
  -- `sofia status profile` would count all its registrations.
  local reply = freeswitch.API():execute("sofia", "profile internal-ipv6 gwlist") or ""
  return { "internal", not reply:find("^Invalid Profile") and "internal-ipv6" or nil }
end

local function tell(profile, new, saved, address)
  local event = freeswitch.Event("MESSAGE_WAITING")
  event:addHeader("MWI-Messages-Waiting", tonumber(new) > 0 and "yes" or "no")
  event:addHeader("MWI-Message-Account", address)
  event:addHeader("MWI-Voice-Message", new .. "/" .. saved .. " (0/0)")
  -- Without this, the switch looks for a profile with the name of the domain first.
  event:addHeader("Sofia-Profile", profile)
  event:fire()
end

local STATES = { early = true, confirmed = true, terminated = true }

local function show(state, address)
  local folder = freeswitch.API():execute("global_getvar", "script_dir")
  dofile(folder .. "/fipple_presence.lua").show("sip", address, state)
  return "+OK\n"
end

local function watched(domain)
  local lines = { "+OK\n" }
  for _, profile in ipairs(profiles()) do
    local database = freeswitch.Dbh("sofia_reg_" .. profile)
    local query = "select sub_to_user, event, call_id, sip_user, expires from sip_subscriptions"
      .. " where sub_to_host = '" .. domain .. "'"
    local is_read = database:connected() and database:query(query, function(row)
      local values = { row.sub_to_user, row.event, row.call_id, row.sip_user, row.expires }
      lines[#lines + 1] = table.concat(values, "|") .. "\n"
    end)
    database:release()
    if not is_read then
      return "-ERR cannot read the subscriptions of the profile " .. profile .. "\n"
    end
  end
  return table.concat(lines)
end

local function answer()
  if argv[1] == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif argv[1] == "show" then
    local is_address = (argv[3] or ""):match("^[%w*+._-]+@[%w._-]+$")
    return STATES[argv[2]] and is_address and show(argv[2], argv[3]) or USAGE
  elseif argv[1] == "watched" then
    return (argv[2] or ""):match("^[%w._-]+$") and watched(argv[2]) or USAGE
  end
  local news, index = {}, 1
  while argv[index] do
    local new, saved = argv[index]:match("^(%d+)/(%d+)$")
    local address = (argv[index + 1] or ""):match("^[%w*+@._-]+$")
    if not new or not address then
      return USAGE
    end
    news[#news + 1] = { new, saved, address }
    index = index + 2
  end
  if #news == 0 then
    return USAGE
  end
  local domain = freeswitch.API():execute("global_getvar", "domain")
  for _, profile in ipairs(profiles()) do
    for _, one in ipairs(news) do
      local address = one[3]:find("@", 1, true) and one[3] or one[3] .. "@" .. domain
      tell(profile, one[1], one[2], address)
    end
  end
  return "+OK\n"
end

stream:write(answer())
