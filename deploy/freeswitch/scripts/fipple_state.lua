-- Lets the keeper copy what restored calls need besides their legs, and put it back.
--
--   API: lua fipple_state.lua keys|tables
--          Answers +OK, then a line for each key of the hash, or for each registration and
--          subscription: its realm or table, and its fields as <name>=<value>. Tabs separate them.
--   API: lua fipple_state.lua load <file> [tables]
--          Puts the lines of a file into the switch. With `tables`, they replace inherited rows.
--   API: lua fipple_state.lua phones
--          Answers +OK and the number of logins that have registered at the main address.
--   Startup: fipple_state.lua start
--          Notes the rows that the switch has inherited from its last run.
--   API: lua fipple_state.lua version

local VERSION = "fipple_state 1"

-- The other realms belong to one run of the switch, or are written again by nodes and scripts.
local REALMS = {
  "fipple_alerts", "fipple_callbacks", "fipple_callflow", "fipple_ended", "fipple_outside",
  "fipple_places", "fipple_shared", "fipple_srtp", "fipple_started", "fipple_trunks",
  "fipple_unreached", "fipple_unwritten", "fipplemisses", "fipplequeue", "fippleturns",
}

-- The core's database is last, because it is often locked.
local TABLES = {
  "sofia_reg_internal.sip_registrations", "sofia_reg_internal.sip_subscriptions",
  "core.registrations",
}

-- A phone whose REGISTER has met the outage backs off for minutes (RFC 5626, 4.5).
local GRACE_SECONDS = 300

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local quoted = Common.sql_string
local domain = api:execute("global_getvar", "domain")
for profile in api:execute("global_getvar", "fipple_extra_profiles"):gmatch("internal%-%d+") do
  table.insert(TABLES, 1, "sofia_reg_" .. profile .. ".sip_registrations")
end

local function field(name, value)
  return name .. "=" .. value:gsub("[%c~]", function(byte) return ("~%02x"):format(byte:byte()) end)
end

local function keys(lines)
  for _, realm in ipairs(REALMS) do
    local form = "D/" .. realm .. "_([^/\n]+)/([^\n]*)"
    for key, value in api:execute("hash_dump", "db " .. realm):gmatch(form) do
      lines[#lines + 1] = table.concat({ realm, field("key", key), field("value", value) }, "\t")
    end
  end
end

local function each_table(action)
  for _, path in ipairs(TABLES) do
    local name, own = path:match("^(.*)%.(.*)$")
    local database = freeswitch.Dbh(name)
    action(database, own, path)
    database:release()
  end
end

local function select_rows(database, source)
  local rows = {}
  local is_read =
    database:query("select * from " .. source, function(row) rows[#rows + 1] = row end)
  return rows, is_read
end

-- In a switch's first run, mod_sofia has yet to create its tables.
local function is_missing(database, own)
  local rows, is_read = select_rows(database, "sqlite_master where name = " .. quoted(own))
  return is_read and not rows[1]
end

local function tables(lines)
  each_table(function(database, own, path)
    local is_read = database:query("select * from " .. own, function(row)
      local fields = {}
      for column, value in pairs(row) do
        -- Each ping would make the row another one.
        fields[#fields + 1] = column ~= "ping_time" and column ~= "ping_expires"
          and field(column, value) or nil
      end
      table.sort(fields)
      lines[#lines + 1] = path .. "\t" .. table.concat(fields, "\t")
    end)
    if not (is_read or is_missing(database, own)) then
      lines[1] = "-ERR cannot read " .. path
    end
  end)
end

local function count_phones()
  local database, reply = freeswitch.Dbh("sofia_reg_internal"), "-ERR cannot count the phones\n"
  local query = "select count(distinct sip_user) as phones from sip_registrations where sip_host = "
  if not is_missing(database, "sip_registrations") then
    database:query(query .. quoted(domain), function(row) reply = "+OK " .. row.phones .. "\n" end)
  end
  database:release()
  return reply
end

local function insert(own, fields)
  local columns, values = {}, {}
  for column, value in pairs(fields) do
    columns[#columns + 1], values[#values + 1] = column, quoted(value)
  end
  return ("insert into %s (%s) values (%s)")
    :format(own, table.concat(columns, ","), table.concat(values, ","))
end

-- Identifies a row in SQL, until the phone refreshes it.
local function stamp(own)
  return (own == "registrations" and "token" or "call_id") .. " || ' ' || expires"
end

local function note_inherited(database, own)
  database:query("drop table if exists fipple_" .. own)
  database:query("create table fipple_" .. own .. " (stamp text)")
  if not is_missing(database, own) then
    database:query(("insert into fipple_%s select %s from %s"):format(own, stamp(own), own))
  end
end

-- TCP and TLS connections have died with the last switch. Until a phone registers again, the new
-- one tries its Contact, unless a NAT or a proxy is in between.
local function forget_connection(row)
  local transport = (row.contact or ""):lower():match(";transport=(%a+)")
  local host = (row.contact or ""):match("<sips?:[^@]*@([%d.]+)")
    or (row.contact or ""):match("<sips?:[^@]*@%[([%x:]+)%]")
  if (transport == "tcp" or transport == "tls") and host == row.network_ip then
    row.contact = row.contact:gsub(";fs_nat=yes", ""):gsub(";fs_path=[^;>]*", "")
  end
end

local function extend_registration(row, now)
  local expires = tonumber(row.expires) or 0
  if expires >= now then
    row.expires = ("%.0f"):format(math.max(expires, now + GRACE_SECONDS))
  end
end

-- The domain is the main address. If that has changed, its phones are gone, and those at an extra
-- address join the new domain. Returns whether the registration still holds.
local function follow_domain(row)
  local profile = row.profile_name or (row.url or ""):match("^sofia/([^/]*)") or ""
  local column = row.sip_host and "sip_host" or "realm"
  if profile:find("^internal%-%d") then
    row[column], row.presence_hosts = domain, row.presence_hosts and domain
  end
  return profile ~= "internal" or row[column] == domain
end

-- A newer row replaces this one if it has either of these: its Call-ID, or its binding.
local function identities(row)
  local binding = {
    row.sip_user or row.reg_user, row.sip_host or row.realm, row.contact or row.url,
    row.event or "", row.sub_to_user or "",
  }
  return row.call_id or row.token, table.concat(binding, " ")
end

-- Replaces the inherited rows with `copied`, or else renews them. The rows of this run must not
-- change: a moment after a REGISTER, mod_sofia deletes that Call-ID's rows with another expiry.
local function restore(database, own, copied)
  local inherited = ("%s where %s in (select stamp from fipple_%s)"):format(own, stamp(own), own)
  local is_whole, is_current, now = database:query("begin immediate"), {}, Common.now()
  local rows = copied or select_rows(database, inherited)
  is_whole = database:query("delete from " .. inherited) and is_whole
  for _, row in ipairs(select_rows(database, own)) do
    local dialog, binding = identities(row)
    is_current[dialog], is_current[binding] = true, true
  end
  for _, row in ipairs(rows) do
    local holds = own:find("registrations$") and follow_domain(row)
    local dialog, binding = identities(row)
    -- Listings come from the core's table. mod_sofia's row stays, in case the address returns.
    local is_stale = own == "registrations" and not holds
    if not (is_stale or is_current[dialog] or is_current[binding]) then
      if holds then
        forget_connection(row)
        extend_registration(row, now)
      end
      is_whole = database:query(insert(own, row)) and is_whole
    end
  end
  return database:query("commit") and is_whole
end

local function load_file(path, has_tables)
  local rows, is_whole = {}, true
  for line in io.lines(path) do
    local place, fields = line:match("^[^\t]*"), {}
    for name, value in line:gmatch("\t([%w_]+)=([^\t]*)") do
      fields[name] = Common.unescape(value)
    end
    if place:find(".", 1, true) then
      rows[place] = rows[place] or {}
      table.insert(rows[place], fields)
    else
      Common.hash("insert", place, fields.key, fields.value)
    end
  end
  each_table(function(database, own, place)
    is_whole = restore(database, own, has_tables and (rows[place] or {})) and is_whole
  end)
  return is_whole and "+OK\n" or "-ERR some registrations were not restored\n"
end

local command, reply = argv[1], "-USAGE: see fipple_state.lua\n"
local read = command == "keys" and keys or command == "tables" and tables
if command == "start" then
  return each_table(note_inherited)
elseif command == "version" then
  reply = "+OK " .. VERSION .. "\n"
elseif command == "phones" then
  reply = count_phones()
elseif read then
  local lines = { "+OK" }
  read(lines)
  reply = table.concat(lines, "\n") .. "\n"
elseif command == "load" and argv[2] then
  reply = load_file(argv[2], argv[3] == "tables")
end
stream:write(reply)
