-- Sends a fax. The switch dials, sends and notes the result by itself, so no node has to live
-- meanwhile.
--
--   API: lua fipple_fax.lua send <attempt> <account> <places or -> t38|plain <path> <from> <leg>...
--          Begins an attempt, unless it has begun. The path of the TIFF file, the sender and the
--          dial strings are in hex. The sender is a number, a name and a time zone, with NULs
--          between them. The legs are tried in turn.
--   API: lua fipple_fax.lua state <attempt>
--          Answers +OK with `unknown`, `running`, `sent <pages>` or `failed <pages> <cause>`.
--   API: lua fipple_fax.lua version
--
-- Each attempt has a file in STORAGE_DIR/fipple_faxes for at least a week.

local VERSION = "fipple_fax 1"

-- How long a number rings, in seconds.
local RINGS_SECONDS = 60

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local unpack = table.unpack or unpack -- luacheck: compat
local folder = api:execute("global_getvar", "storage_dir") .. "/fipple_faxes"

local function note(attempt, state)
  local file = assert(io.open(folder .. "/" .. attempt, "wb"))
  assert(file:write(state) and file:close())
end

-- The hash says what runs, because it forgets that when the switch dies.
local function state_of(attempt)
  if api:execute("hash", "select/fipple_faxes/" .. attempt) ~= "" then
    return "running"
  end
  local state, problem = Files.read(folder .. "/" .. attempt)
  -- With any other state, the fax might be sent twice.
  if problem then
    return "running"
  end
  return state and (state:match("^%l+ %d.*") or "failed 0 the switch was restarted") or "unknown"
end

local function transmit(leg, manner, path, from)
  local number, name, zone = from:match("^([^%z]*)%z?([^%z]*)%z?(.*)")
  local settings = {
    fax_enable_t38 = tostring(manner == "t38"), fax_disable_v17 = tostring(manner ~= "t38"),
    fax_use_ecm = "true", fax_ident = number, fax_timezone = zone,
    -- mod_spandsp decodes it like a URL, and prints no header without it.
    fax_header = ((name ~= "" and name or number):gsub("[%%$]", { ["%"] = "%25", ["$"] = "%24" })),
  }
  for variable, value in pairs(settings) do
    leg:setVariable(variable, value)
  end
  Common.prepare_for_fax(leg:get_uuid())
  leg:execute("txfax", path)
  local pages = tonumber(leg:getVariable("fax_document_transferred_pages")) or 0
  local is_sent, result = leg:getVariable("fax_success") == "1", leg:getVariable("fax_result_text")
  leg:hangup("NORMAL_CLEARING")
  return is_sent and ("sent %d"):format(pages) or ("failed %d %s"):format(pages, result or "no fax")
end

-- Returns the state in which the attempt ends.
local function dial(account, places, manner, path, from, ...)
  if api:execute("module_exists", "mod_spandsp") ~= "true" then
    return "failed 0 the switch lacks mod_spandsp"
  end
  local Dial = Common.script("fipple_dial.lua")
  local leg, cause = Dial.outside("originate_timeout=" .. RINGS_SECONDS, account, places, { ... })
  return leg and transmit(leg, manner, Dial.from_hex(path), Dial.from_hex(from))
    or "failed 0 " .. cause
end

local function send(attempt)
  local claim = "insert_ifempty/fipple_faxes/" .. attempt .. "/1"
  if state_of(attempt) == "unknown" and api:execute("hash", claim):sub(1, 3) == "+OK" then
    api:execute("luarun", "fipple_fax.lua run " .. table.concat(argv, " ", 2))
  end
end

local function run(attempt)
  -- The latest 1,000 stay whatever the clock says: without its file, a fax would be sent again.
  Files.prune(folder, "^[%w_-]+$", "written", 1000)
  Files.make_folder(folder)
  local _, state = Common.try(function()
    note(attempt, "begun")
    return dial(unpack(argv, 3))
  end)
  local is_state = state:match("^sent %d") or state:match("^failed %d")
  -- Without its file the attempt would begin again, so it goes on running if the disk is full.
  note(attempt, is_state and state or "failed 0 " .. state)
  api:execute("hash", "delete/fipple_faxes/" .. attempt)
end

local command, attempt = argv[1], (argv[2] or ""):match("^[%w_-]+$")
if command == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif command == "run" and attempt then
  run(attempt)
elseif (command == "state" or command == "send" and argv[8]) and attempt then
  if command == "send" then
    send(attempt)
  end
  stream:write("+OK " .. state_of(attempt) .. "\n")
else
  stream:write("-USAGE: fipple_fax.lua send <attempt> ... | state <attempt>\n")
end
