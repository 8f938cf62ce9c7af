-- Lets the keeper copy what restored calls need besides their legs, and put it back.
--
--   API: lua fipple_state.lua keys|tables
--          Answers +OK, then a line for each key of the hash, or for each registration and
--          subscription: its realm or table, and its fields as <name>=<value>. Tabs separate them.
--   API: lua fipple_state.lua load <file> [tables]
--          Puts the lines of a file into the switch. With `tables`, they replace all of its rows.
--   API: lua fipple_state.lua version

local VERSION = "fipple_state 1"

-- The other realms belong to one run of the switch, or are written again by nodes and scripts.
local REALMS = {
  "fipple_alerts", "fipple_callflow", "fipple_ended", "fipple_outside", "fipple_places",
  "fipple_shared", "fipple_srtp", "fipple_started", "fipple_trunks", "fipple_unwritten",
  "fipplemisses", "fipplequeue", "fippleturns",
}

local TABLES = {
  "core.registrations", "sofia_reg_internal.sip_registrations",
  "sofia_reg_internal.sip_subscriptions",
}

-- A phone whose REGISTER has met the outage backs off for minutes (RFC 5626, 4.5).
local GRACE_SECONDS = 300

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local quoted = Common.sql_string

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

local function tables(lines)
  for _, path in ipairs(TABLES) do
    local name, own = path:match("^(.*)%.(.*)$")
    local database = freeswitch.Dbh(name)
    database:query("select * from " .. own, function(row)
      local fields = {}
      for column, value in pairs(row) do
        -- Each ping would make the row another one.
        fields[#fields + 1] = column ~= "ping_time" and column ~= "ping_expires"
          and field(column, value) or nil
      end
      table.sort(fields)
      lines[#lines + 1] = path .. "\t" .. table.concat(fields, "\t")
    end)
    database:release()
  end
end

local function insert(own, fields)
  local columns, values = {}, {}
  for column, value in pairs(fields) do
    columns[#columns + 1], values[#values + 1] = column, quoted(value)
  end
  return ("insert into %s (%s) values (%s)")
    :format(own, table.concat(columns, ","), table.concat(values, ","))
end

-- TCP and TLS connections have died with the last switch. Until a phone registers again, the new
-- one tries its Contact, unless a NAT or a proxy is in between.
local function forget_connections()
  local database, contacts = freeswitch.Dbh("sofia_reg_internal"), {}
  database:query("select contact, network_ip from sip_registrations", function(row)
    local transport = row.contact:lower():match(";transport=(%a+)")
    if (transport == "tcp" or transport == "tls")
      and row.contact:match("<sips?:[^@]*@([%d.]+)") == row.network_ip then
      contacts[row.contact] = row.contact:gsub(";fs_nat=yes", ""):gsub(";fs_path=[^;>]*", "")
    end
  end)
  for old, new in pairs(contacts) do
    database:query(("update sip_registrations set contact = %s where contact = %s")
      :format(quoted(new), quoted(old)))
  end
  database:release()
end

local function extend_registrations()
  local now = Common.now()
  for _, path in ipairs(TABLES) do
    local name, own = path:match("^(.*)%.(.*registrations)$")
    if name then
      local database = freeswitch.Dbh(name)
      database:query(("update %s set expires = %.0f where expires between %.0f and %.0f")
        :format(own, now + GRACE_SECONDS, now, now + GRACE_SECONDS))
      database:release()
    end
  end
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
  for _, place in ipairs(has_tables and TABLES or {}) do
    local name, own = place:match("^(.*)%.(.*)$")
    local database = freeswitch.Dbh(name)
    database:query("begin immediate")
    database:query("delete from " .. own)
    for _, fields in ipairs(rows[place] or {}) do
      is_whole = database:query(insert(own, fields)) and is_whole
    end
    is_whole = database:query("commit") and is_whole
    database:release()
  end
  forget_connections()
  extend_registrations()
  return is_whole and "+OK\n" or "-ERR some registrations were not restored\n"
end

local command, reply = argv[1], "-USAGE: see fipple_state.lua\n"
local read = command == "keys" and keys or command == "tables" and tables
if command == "version" then
  reply = "+OK " .. VERSION .. "\n"
elseif read then
  local lines = { "+OK" }
  read(lines)
  reply = table.concat(lines, "\n") .. "\n"
elseif command == "load" and argv[2] then
  reply = load_file(argv[2], argv[3] == "tables")
end
stream:write(reply)
