-- The lamps of phones: those for voicemail messages, other phones and features.
--
--   API: lua fipple_lamps.lua (<new>/<saved> <user>[@<domain>])...
--          Sends these numbers to the phones that are registered under the name or have subscribed
--          to its messages, and answers +OK. Without a domain, the name is one of this switch.
--          A name of the form =<Call-ID in hex> is that one subscription.
--   API: lua fipple_lamps.lua subscriptions (<user>@<domain> | =<Call-ID in hex>)...
--          Answers +OK, then a line for each MWI subscription from or to such an address, or with
--          such a Call-ID: <Call-ID in hex> <subscriber's address> <subscribed address>
--   API: lua fipple_lamps.lua show early|confirmed|terminated <user>@<domain>
--          Shows this state on the lamps that watch the address, until its state changes.
--   API: lua fipple_lamps.lua watched <domain>
--          Answers +OK, then a line for each lamp that watches an address of this domain:
--          <user>|<event>|<Call-ID>|<phone>|<end of the subscription, in seconds since 1970>
--   API: lua fipple_lamps.lua keys <feature>...
--          Answers +OK, then a line for each <feature>+<ID>@<domain> that a phone watches.
--   API: lua fipple_lamps.lua light (early|confirmed|terminated <feature>+<ID>@<domain>)...
--          Shows these states on this switch's feature keys.
--   API: lua fipple_lamps.lua version

local VERSION = "fipple_lamps 1"

local USAGE = "-USAGE: fipple_lamps.lua (<new>/<saved> <user>[@<domain>])... | show | watched\n"

local ADDRESS, CALL_ID = "^[%w*+@._-]+$", "^=(%x+)$"

-- For one name. No mailbox has more watchers, and a phone can subscribe any number of times.
local SUBSCRIPTIONS_MAX = 500

local folder = freeswitch.API():execute("global_getvar", "script_dir")
local Common = dofile(folder .. "/fipple_common.lua")
local quoted = Common.sql_string

-- Each SIP profile for phones has its own registrations and subscriptions.
local function profiles()
  local api, running = freeswitch.API(), { "internal" }
  local extra = api:execute("global_getvar", "fipple_extra_profiles") or ""
  for profile in ("internal-ipv6 " .. extra):gmatch("internal%-%w+") do
    -- `sofia status profile` would count all its registrations.
    local reply = api:execute("sofia", "profile " .. profile .. " gwlist") or ""
    if not reply:find("^Invalid Profile") then
      running[#running + 1] = profile
    end
  end
  return running
end

-- Visits the subscriptions that meet each SQL condition. Returns an error reply if that fails.
local function each_subscription(conditions, visit)
  for _, profile in ipairs(profiles()) do
    local database = freeswitch.Dbh("sofia_reg_" .. profile)
    local is_read = database:connected()
    for _, condition in ipairs(conditions) do
      local query = "select sub_to_user, sub_to_host, event, call_id, sip_user, sip_host, expires"
        .. ", proto from sip_subscriptions where " .. condition
      is_read = is_read and database:query(query, function(row) visit(row, profile) end)
    end
    database:release()
    if not is_read then
      return "-ERR cannot read the subscriptions of the profile " .. profile .. "\n"
    end
  end
end

-- The condition for the MWI subscriptions with this name. LIKE keeps SQLite from choosing the
-- indexes on event and host, which match most rows.
local function mwi_condition(name)
  local hex, user, host = name:match(CALL_ID), name:match("^(.*)@(.*)$")
  user, host = quoted(user or ""), quoted(host or "")
  local condition = hex and "call_id = " .. quoted(Common.from_hex(hex))
    or ("(sip_user = %s or sub_to_user = %s) and sip_host like %s"):format(user, user, host)
  return condition .. " and event like 'message-summary' limit " .. SUBSCRIPTIONS_MAX
end

local function subscriptions()
  local lines, conditions = { "+OK\n" }, {}
  for index = 2, #argv do
    conditions[index - 1] = mwi_condition(argv[index])
  end
  return each_subscription(conditions, function(row)
    lines[#lines + 1] = ("%s %s@%s %s@%s\n"):format(
      Common.to_hex(row.call_id), row.sip_user, row.sip_host, row.sub_to_user, row.sub_to_host)
  end) or table.concat(lines)
end

local function tell(profile, new, saved, address, call_id)
  local event = freeswitch.Event("MESSAGE_WAITING")
  event:addHeader("MWI-Messages-Waiting", tonumber(new) > 0 and "yes" or "no")
  event:addHeader("MWI-Message-Account", address)
  event:addHeader("MWI-Voice-Message", new .. "/" .. saved .. " (0/0)")
  -- Without this, the switch looks for a profile with the name of the domain first.
  event:addHeader("Sofia-Profile", profile)
  if call_id then
    event:addHeader("Sub-Call-ID", call_id)
  end
  event:fire()
end

local STATES = { early = true, confirmed = true, terminated = true }

local function show(state, address)
  Common.script("fipple_presence.lua").show("sip", address, state)
  return "+OK\n"
end

local function watched(domain)
  local lines = { "+OK\n" }
  return each_subscription({ "sub_to_host = " .. quoted(domain) }, function(row)
    local values = { row.sub_to_user, row.event, row.call_id, row.sip_user, row.expires }
    lines[#lines + 1] = table.concat(values, "|") .. "\n"
  end) or table.concat(lines)
end

local function keys()
  local lines, seen, features = { "+OK\n" }, {}, {}
  for index = 2, #argv do
    features[index - 1] = quoted(argv[index])
  end
  return each_subscription({ "proto in (" .. table.concat(features, ",") .. ")" }, function(row)
    local line = ("%s+%s@%s\n"):format(row.proto, row.sub_to_user, row.sub_to_host)
    if not seen[line] then
      seen[line], lines[#lines + 1] = true, line
    end
  end) or table.concat(lines)
end

local function light()
  local Presence = Common.script("fipple_presence.lua")
  for state, feature, address in table.concat(argv, " ", 2):gmatch("(%l+) (%l+)%+(%S+)") do
    -- Marked as relayed, because each switch hears it from its own node.
    Presence.show(feature, address, state, true)
  end
  return "+OK\n"
end

local function answer()
  if argv[1] == "version" then
    return "+OK " .. VERSION .. "\n"
  elseif argv[1] == "show" then
    local is_address = (argv[3] or ""):match("^[%w*+._-]+@[%w._-]+$")
    return STATES[argv[2]] and is_address and show(argv[2], argv[3]) or USAGE
  elseif argv[1] == "watched" then
    return (argv[2] or ""):match("^[%w._-]+$") and watched(argv[2]) or USAGE
  elseif argv[1] == "subscriptions" then
    return subscriptions()
  elseif argv[1] == "keys" then
    return keys()
  elseif argv[1] == "light" then
    return light()
  end
  local news, index = {}, 1
  while argv[index] do
    local new, saved = argv[index]:match("^(%d+)/(%d+)$")
    local name = argv[index + 1] or ""
    if not new or not (name:find(ADDRESS) or name:find(CALL_ID)) then
      return USAGE
    end
    news[#news + 1] = { new, saved, name }
    index = index + 2
  end
  if #news == 0 then
    return USAGE
  end
  local domain = freeswitch.API():execute("global_getvar", "domain")
  local all = profiles()
  for _, one in ipairs(news) do
    local new, saved, name = one[1], one[2], one[3]
    if name:find(CALL_ID) then
      each_subscription({ mwi_condition(name) }, function(row, profile)
        tell(profile, new, saved, row.sub_to_user .. "@" .. row.sub_to_host, row.call_id)
      end)
    else
      for _, profile in ipairs(all) do
        tell(profile, new, saved, name:find("@", 1, true) and name or name .. "@" .. domain)
      end
    end
  end
  return "+OK\n"
end

stream:write(answer())
