-- Tests that the scripts work with this switch's Lua, shell and folders.
--
--   API: lua fipple_selftest.lua run <name>...
--          Compiles each fipple_<name>.lua, and takes a file through the spools. Answers +OK, or
--          -ERR with the first failure. A pass holds until the switch restarts, a script's size
--          changes or the hour is over, so nodes can ask often.
--   API: lua fipple_selftest.lua version

local VERSION = "fipple_selftest 1"

local HOUR_MS = 3600 * 1000

local api = freeswitch.API()
local scripts = api:execute("global_getvar", "script_dir")
local compile = loadstring or load -- luacheck: compat

---@param is_met any
---@param problem string?
local function expect(is_met, problem)
  if not is_met then
    error(problem, 0)
  end
end

---@param names string[]
---@return string
local function sizes_of(names)
  local sizes = {}
  for index, name in ipairs(names) do
    local file, problem = io.open(scripts .. "/fipple_" .. name .. ".lua", "rb")
    expect(file, problem)
    sizes[index] = tostring((file:seek("end")))
    file:close()
  end
  return table.concat(sizes, ",")
end

---@param Files table
---@param name string
local function test_script(Files, name)
  local text, problem = Files.read(scripts .. "/" .. name)
  expect(text and text ~= "", problem or name .. " is missing or empty")
  expect(compile(text, "@" .. name))
  -- On a managed switch, the script only loads its bytecode.
  if text:find("/" .. name .. 'c"', 1, true) then
    test_script(Files, name .. "c")
  end
end

-- Collects a file with the commands that nodes use for CDRs.
---@param name string
local function test_collection(name)
  for _, step in ipairs({
    { "list 1000", "\n" .. name .. "\n" },
    { "read " .. name, name .. " whole " .. VERSION },
    { "delete " .. name, "+OK\n" },
  }) do
    local answer = api:execute("lua", "fipple_records.lua " .. step[1])
    expect(answer:find(step[2], 1, true),
      ("fipple_records.lua %s misses the test file: %s"):format(step[1], answer:sub(1, 200)))
  end
end

---@param Files table
local function test_spools(Files)
  local records = api:execute("global_getvar", "log_dir") .. "/fipple_records"
  -- A switch that is not set up for phones spools nothing.
  if Files.is_missing(records) then
    return
  end
  -- It is listed before any backlog.
  local name = "0.cdr.test"
  local storage = api:execute("global_getvar", "storage_dir")
  for _, folder in ipairs({ records, storage, api:execute("global_getvar", "recordings_dir") }) do
    local reply = Files.replace(folder .. "/" .. name, VERSION .. "\n")
    expect(reply:find("^%+OK"), "cannot write to " .. folder .. ":" .. reply:sub(5))
    if folder == records then
      test_collection(name)
    else
      expect(Files.list(folder))
    end
    expect(Files.remove(folder .. "/" .. name))
  end
end

-- It loads the libraries itself, because they may be what is broken.
local function run()
  local Common = dofile(scripts .. "/fipple_common.lua")
  local names = Common.words_from(2)
  local stamp = math.floor((Common.tick() or 0) / HOUR_MS) .. ":" .. sizes_of(names)
  if Common.hash("select/fipple_scripts/passed") == stamp then
    return
  end
  local Files = Common.script("fipple_files.lua")
  for _, name in ipairs(names) do
    test_script(Files, "fipple_" .. name .. ".lua")
  end
  test_spools(Files)
  Common.hash("insert/fipple_scripts/passed", stamp)
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif argv[1] == "run" and argv[2] then
  local has_passed, problem = pcall(run)
  stream:write(has_passed and "+OK\n" or "-ERR " .. tostring(problem) .. "\n")
else
  stream:write("-USAGE: fipple_selftest.lua run <name>... | version\n")
end
