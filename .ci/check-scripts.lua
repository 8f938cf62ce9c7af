-- Runs the scripts that use files and commands on a real Lua, shell and disk: see check-scripts.
-- luacheck: globals argv freeswitch stream io os

local root = os.getenv("FOLDER")

-- The C library would always use /bin/sh.
local function in_shell(run)
  return function(command)
    return run(os.getenv("SHELL") .. " -c '" .. command:gsub("'", "'\\''") .. "'")
  end
end
io.popen, os.execute = in_shell(io.popen), in_shell(os.execute)

local folders = {
  script_dir = root .. "/scripts", log_dir = root .. "/log",
  storage_dir = root .. "/it's stored", recordings_dir = root .. "/recordings",
}
local hash, logged, commands = {}, "", {}
function commands.global_getvar(name) return folders[name] end
function commands.create_uuid() return "0a-1b" end
function commands.strepoch() return tostring(os.time()) end
function commands.hash(line)
  local verb, key, value = line:match("^(.-)/([^/]*/[^/]*)/?(.*)")
  if verb == "insert_ifempty" and key:find("copies") then
    local is_empty = not hash[key]
    hash[key] = hash[key] or value
    return is_empty and "+OK" or "-ERR"
  elseif verb == "delete_ifmatch" then
    hash[key] = nil
  end
  hash[key] = verb == "insert" and value or hash[key]
  return verb == "select" and hash[key]
end
function commands.lua(line)
  local outer, answer = { argv, stream }, ""
  argv, stream = { [0] = line:match("%S+") }, { write = function(_, text) answer = text end }
  for word in line:gmatch(" (%S+)") do
    argv[#argv + 1] = word
  end
  local has_run, problem = pcall(dofile, folders.script_dir .. "/" .. argv[0])
  argv, stream = outer[1], outer[2]
  return has_run and answer or "-ERR " .. problem
end
function commands.luarun(line) return line:find("^fipple_copies") and commands.lua(line) end
local function execute(_, name, line) return commands[name] and commands[name](line) or "" end
freeswitch = {
  API = function() return { execute = execute } end,
  consoleLog = function(level, text) logged = logged .. level .. " " .. text end,
}

local Files = dofile(folders.script_dir .. "/fipple_files.lua")
local records, storage = folders.log_dir .. "/fipple_records", folders.storage_dir

local function write(path, text)
  local file = assert(io.open(path, "wb"))
  assert(file:write(text) and file:close())
end

local function sh(command, path)
  os.execute(command .. " " .. Files.quoted(path))
end

local function expect(line, pattern)
  local answer = commands.lua("fipple_" .. line:gsub(" ", ".lua ", 1))
  assert(answer:find(pattern), ("%s: %.60s answers %s"):format(_VERSION, line, answer))
  return answer
end

-- Each script compiles, and the spools work behind a backlog.
local self_test = "selftest run"
for _, name in ipairs(Files.list(folders.script_dir)) do
  self_test = self_test .. " " .. name:match("^fipple_(.*)%.lua$")
  local code = Files.read(folders.script_dir .. "/" .. name):gsub("%-%-[^\n]*", "")
  assert(not code:find("[^%w_]global[^%w_]"), name .. ": Lua 5.5 can reserve the word global")
end
expect("records list 9", "^%-ERR there is no folder")
expect("messages list", "^%+OK\n$")
Files.make_folder(records)
expect("records list 9", "^%+OK\n$")
for number = 1, 2500 do
  write(("%s/%08x.cdr.json"):format(records, number), "{}\n")
end
expect(self_test, "^%+OK")
assert(#Files.list(records) == 2500)
assert(select(2, expect("records list 1000", "^%+OK"):gsub("json\n", "")) == 1000)

-- Only old copies are cleaned up, and the latest 1,000 fax attempts stay.
local recordings, faxes = folders.recordings_dir, storage .. "/fipple_faxes"
for _, name in ipairs({ "fipple-old.wav", "fipple-played.wav", "own.wav" }) do
  write(recordings .. "/" .. name, "audio")
  sh("touch -t 202001010000", recordings .. "/" .. name)
end
sh("touch -a", recordings .. "/fipple-played.wav")
expect("sounds clean", "^%+OK")
assert(table.concat(Files.list(recordings), " ") == "fipple-played.wav own.wav")
Files.make_folder(faxes)
for number = 1, 1005 do
  write(faxes .. "/f" .. number, "sent 1")
end
os.execute("touch -t 202001010000 " .. Files.quoted(faxes) .. "/*")
expect("fax run new", "^$")
assert(#Files.list(faxes) == 1001)
assert(logged == "", logged)

-- Copies keep their audio, and make room as the disk fills: the oldest go first.
local copies, popen, clock = recordings .. "/fipple_copies", io.popen, commands.strepoch
assert(Files.free_bytes(recordings) > 0)
local function set_free(megabytes)
  local fake = { ["df -Pk ."] = ("echo /dev/sda 9000000 1 %d 50%% /"):format(megabytes * 1024) }
  io.popen = function(command) return popen((command:gsub("df %-Pk %.", fake))) end
end
local function copy(number, account)
  local name, audio = ("media.%s.%d"):format(account, number), ("fipple-%d.wav"):format(number)
  commands.strepoch = function() return tostring(os.time() + number) end
  expect("copies add " .. name .. " first", "^%+OK\n$")
  write(recordings .. "/" .. audio, "audio")
  sh("touch -t 202001010000", recordings .. "/" .. audio)
  expect(("copies replace %s second %s 10000000"):format(name, audio), "^%+OK\n$")
end
local function kept()
  return table.concat(Files.list(copies), " ") .. " " .. table.concat(Files.list(recordings), " ")
end
set_free(200)
copy(1, "z")
copy(2, "y")
copy(3, "x.y")
expect("copies add media.z.1 third", "^%+OK\n$")
expect("copies read media.z.1 media.z.9", "^%+OK\nmedia.z.1 second\n$")
expect("copies list media.x.y.3", "^%+OK\nmedia.y.2\nmedia.z.1\n$")
expect("copies replace media.z.9 second", "^%+OK gone")
expect("copies add lines.v.5 one media.z.1 third lines.w.6 two", "^%+OK\n$")
expect("copies read lines.v.5 media.z.1 lines.w.6", "5 one\nmedia.z.1 second\nlines.w.6 two\n$")
expect("copies erase v,w", "^%+OK")
for _, words in ipairs({
  "add", "add ../a.1 x", "add media.z.1 x ../a.1 x", "add media.z.1 x media.z.9",
  "read ../own.wav", "replace media.z.1 x own.wav 1",
}) do
  expect("copies " .. words, "^%-USAGE")
end
expect("sounds clean", "^%+OK")
expect("sounds read fipple-1.wav 0", "^%+OK 5 YXVkaW8=")
set_free(80)
expect("copies tick", "^$")
assert(kept():find("^media.x.y.3 media.y.2 fipple%-2.wav fipple%-3.wav"), kept())
expect("copies erase w,y", "^%+OK")
assert(kept():find("^media.x.y.3 fipple%-3.wav"), kept())
set_free(5)
expect("copies tick", "^$")
expect("copies add lines.z.4 first", "^%+OK full")
assert(kept():find("^ fipple%-played.wav"), kept())
io.popen, commands.strepoch = popen, clock
assert(logged == "", logged)

-- What cannot be read is neither empty nor gone, and is logged.
local messages, alerts = storage .. "/fipple_messages", storage .. "/fipple_alerts"
Files.replace(messages .. "/1-a", "a b 31 31")
Files.replace(alerts .. "/a", "1 a 911")
Files.replace(recordings .. "/fipple/a.wav", "audio")
Files.replace(storage .. "/fipple_features.a.txt", "")
expect("carriers put gateways.a-b 31", "^%+OK")
expect("phones add a 0 31", "^%+OK")
expect("phones end a 1", "^%+OK")
for _, case in ipairs({
  { "records list 1", records, "json" },
  { "records list 1", folders.log_dir, "json", "^%-ERR cannot list" },
  { "records read 00000001.cdr.json", records .. "/00000001.cdr.json", "whole", "json failed" },
  { "records delete 00000002.cdr.json", records, "^%+OK\n$", "json .*denied" },
  { "messages list", messages, "1%-a a b" },
  { "messages delete 1-a", messages, "^%+OK" },
  { "alert list", alerts, "911" },
  { "carriers list", storage, "gateways" },
  { "features list", storage, "^%+OK a" },
  { "phones digests", storage, "\na " },
  { "phones end a 0", storage, "^%+OK" },
  { "sounds read a.wav 0", recordings .. "/fipple/a.wav", "^%+OK 5 YXVkaW8=" },
  { "sounds clean", recordings, "^%+OK" },
  { "fax state new", faxes .. "/new", "failed", "running" },
}) do
  logged = ""
  sh("chmod 0", case[2])
  expect(case[1], case[4] or "^%-ERR .*cannot")
  assert(logged:find("^ERR fipple_files.lua: cannot"), case[1] .. " logs nothing")
  sh("chmod 700", case[2])
  expect(case[1], case[3])
end

-- A CDR travels as one line, whatever a power cut has left in it.
write(records .. "/odd.cdr.xml", "<cdr>\n\t<a>\0\r</a>\n\n</cdr>\n")
expect("records read odd.cdr.xml", "^%+OK\nodd.cdr.xml whole <cdr>\t <a>  </a>\t\t</cdr>\t\n$")
expect("records delete odd.cdr.xml", "^%+OK\n$")

-- Scripts that are loaded together share their libraries. A later one gets those of an upgrade.
local real_time, time = os.time, 1
function os.time() return time end -- luacheck: ignore 122
local first = dofile(folders.script_dir .. "/fipple_common.lua")
local shared = first.script("fipple_files.lua")
assert(first.script("fipple_gateway.lua") ~= first.script("fipple_gateway.lua"))
assert(Common == first and first.script("fipple_files.lua") == shared)
time = 2
first.script("fipple_gateway.lua")
assert(Common ~= first and first.script("fipple_files.lua") ~= shared)
os.time = real_time -- luacheck: ignore 122

-- The self-test finds a folder that cannot be listed or written, and each kind of bad script.
for _, folder in ipairs({ records, storage, recordings }) do
  for _, mode in ipairs({ "300", "500" }) do
    hash = {}
    os.remove(folder .. "/0.cdr.test")
    sh("chmod " .. mode, folder)
    expect(self_test, "^%-ERR .*cannot")
    sh("chmod 700", folder)
  end
end
expect(self_test, "^%+OK")
local script = folders.script_dir .. "/fipple_standby.lua"
for _, text in ipairs({ "for", "", ("io.open(%q)"):format(script .. "c") }) do
  write(script, text)
  expect(self_test, "^%-ERR fipple_standby.lua")
end
os.remove(script)
expect(self_test, "^%-ERR .*fipple_standby.lua")
print(_VERSION .. " passes with " .. os.getenv("SHELL"))
