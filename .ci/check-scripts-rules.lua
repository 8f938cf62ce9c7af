-- Checks the scripts against the vectors in tests/fixtures/rules: see check-scripts.
-- luacheck: globals argv freeswitch session loadstring unpack table

local SCRIPTS, VECTORS = "deploy/freeswitch/scripts", "tests/fixtures/rules/"
local storage = os.getenv("FOLDER")

-- The variables of the channel and of the switch. Each case starts with new ones.
local channel, globals

local commands = {}
function commands.global_getvar(name) return globals[name] end
function commands.uuid_dump()
  local dump = ""
  for name, value in pairs(channel) do
    dump = dump .. "\nvariable_" .. name .. ": " .. value
  end
  return dump
end
local function execute(_, name, line) return commands[name] and commands[name](line) or "" end
argv, freeswitch = {}, { API = function() return { execute = execute } end }
session = {
  getVariable = function(_, name) return channel[name] or globals[name] end,
  setVariable = function(_, name, value) channel[name] = value end,
  get_uuid = function() return "0a-1b" end,
  execute = execute,
}

---@param name string
---@return string
local function path_of(name)
  return SCRIPTS .. "/fipple_" .. name .. ".lua"
end

local Files = dofile(path_of("files"))

-- Runs a script up to a local function or one-line constant, and returns that.
---@param script string
---@param name string
---@return any
local function local_of(script, name)
  local code = Files.read(path_of(script))
  local last = code:match("\nlocal function " .. name .. "%(.-\nend\n()")
    or code:match("\nlocal [%u_, ]-%f[%u_]" .. name .. "[, ].-\n()")
  assert(last, path_of(script) .. " has no " .. name)
  return assert((loadstring or load)(code:sub(1, last - 1) .. "return " .. name))()
end

-- By file. Each takes the first columns of a case, nil for an empty one, and returns the rest.
---@type table<string, fun(...: string?): ...>
local rules = { constants = local_of }

function rules.prices(per_minute, fee, minimum, increment, free, seconds)
  ---@param answered integer
  ---@return integer
  local function spent(answered)
    local pot = dofile(path_of("pot")).new()
    pot.holds[1] = {
      leg = "a", answered = answered, seconds = tonumber(seconds),
      per_minute = tonumber(per_minute), fee = tonumber(fee), minimum = tonumber(minimum),
      increment = tonumber(increment), free_seconds = tonumber(free),
    }
    pot:settle("a", tonumber(seconds), "call", 1)
    return pot.spent
  end
  assert(spent(0) == spent(1), "a call costs the same if it ends before its answer is noted")
  return spent(1)
end

function rules.privacy(direction, chosen, from, privacy, party)
  channel = {
    direction = direction, account_caller_id_privacy = chosen, sip_from_user = from,
    sip_Privacy = privacy, ["sip_Remote-Party-ID"] = party, caller_id_name = "Sales",
  }
  local shown = dofile(path_of("privacy"))(session)
  return shown.name and shown.number and "full" or next(shown) or "none"
end

function rules.withheld(mode, name, number)
  channel = {
    direction = "inbound", account_caller_id_privacy = mode, caller_id_name = name,
    caller_id_number = number,
  }
  dofile(path_of("privacy"))(session)
  return channel.fipple_party_name, channel.fipple_party_number
end

function rules.inert(rule, text)
  text = text:gsub("<(%u+)>", { CR = "\r", LF = "\n", PIPE = "|" })
  return (dofile(path_of("inert"))[rule](text):gsub("\194\160", "<NBSP>"))
end

function rules.positions(position)
  local names = {}
  for name in dofile(path_of("prompts")).position({}, tonumber(position)):gmatch("digits/(%w+)") do
    names[#names + 1] = name
  end
  return table.concat(names, " ")
end

function rules.failover_causes(cause)
  return dofile(path_of("dial")).is_final("[fipple_final=404]", cause) and "final" or "next"
end

function rules.failover_statuses(status, _, listed, cause, rang)
  local leg = "[leg_timeout=9,fipple_final=410" .. (listed == "yes" and "+" .. status or "") .. "]"
  local report = status .. " " .. cause .. (rang == "yes" and " rang" or "")
  return dofile(path_of("dial")).is_final(leg, cause, report) and "final" or "next"
end

function rules.commands(application, result)
  local name = application == "bridge" and "originate_disposition" or "current_application_response"
  channel[name] = result
  dofile(path_of("command")).of("1", application, ""):finish("a", true)
  return channel.fipple_failed and "failed" or "done"
end

function rules.emergency_routes(phone, account, _, first, second, fallbacks)
  channel = { fipple_account = "acme", fipple_emergency_gateway = phone }
  globals.fipple_emergency_gateway, globals.fipple_second_emergency_gateway = first, second
  Files.replace(storage .. "/fipple_routes.acme.txt",
    ("gateway %s\nfallbacks %s\n"):format(account or "", fallbacks or ""))
  local names = {}
  for index, route in ipairs(local_of("emergency", "routes")()) do
    names[index] = route.name
  end
  return table.concat(names, " ")
end

function rules.emergency_caller_id(gateway, owner, fixed, format, callback)
  channel = { fipple_account = "acme", emergency_caller_id_number = callback }
  local trunk = { owner = owner, fixed_caller = fixed, caller_format = format }
  return local_of("emergency", "caller_id")({ name = gateway, attempts = 0 }, trunk)
end

---@param name string
---@param line string
---@return string? problem
local function check(name, line)
  local columns, count = {}, 0
  for column in (line .. "|"):gmatch(" *(.-) *|") do
    count = count + 1
    columns[count] = column ~= "" and column or nil
  end
  channel, globals = {}, { script_dir = SCRIPTS, storage_dir = storage }
  local rule = assert(rules[name], "nothing checks " .. name .. ".txt")
  local results = { rule((unpack or table.unpack)(columns, 1, count - 1)) }
  assert(results[1], name .. " has no result for " .. line)
  for index, result in ipairs(results) do
    local expected = columns[count - #results + index] or ""
    if result ~= expected and result ~= tonumber(expected) then
      return ("%s: %s%s.txt: got %q for %s"):format(_VERSION, VECTORS, name, tostring(result), line)
    end
  end
end

local problems = {}
for _, file in ipairs(assert(Files.list(VECTORS))) do
  local name = file:match("^(.*)%.txt$")
  for line in (name and "\n" .. Files.read(VECTORS .. file) or ""):gmatch("\n([^#\n][^\n]*)") do
    problems[#problems + 1] = check(name, line)
  end
end
assert(not problems[1], table.concat(problems, "\n"))
