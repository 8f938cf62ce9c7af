-- Keeps what a switch knows about an account's queues and other switches. It is in a file, so it
-- holds without any node. fipple_account.lua describes the file and reads it.
--
--   API: lua fipple_features.lua put <account> [<text in hex>]
--          Replaces the file STORAGE_DIR/fipple_features.<account>.txt, or deletes it.
--   API: lua fipple_features.lua list
--          Answers +OK, then the accounts that have a file.
--   API: lua fipple_features.lua digests
--          The digests of the files that were put since the switch started: see fipple_files.lua.
--   API: lua fipple_features.lua version

local VERSION = "fipple_features 1"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Account = Common.script("fipple_account.lua")
local path_of, parse = Account.path_of, Account.parse

local Features = { read = Account.read, accounts = Account.all }

-- Only what has changed counts: a phone that was logged out here for not answering stays so.
local function apply_logins(account, old, new)
  local Agents = Common.script("fipple_agents.lua")
  local function apply(key, verb)
    local queue, login = key:match("^(.-)/(.+)$")
    Agents[verb](queue, ("{fipple_account=%s}user/%s"):format(account, login))
  end
  for key, login in pairs(new.login) do
    if table.concat(old.login[key] or {}, " ") ~= table.concat(login, " ") then
      apply(key, login[1] == "join" and "join" or "leave")
    end
  end
  for key in pairs(old.login) do
    if not new.login[key] then
      apply(key, "leave")
    end
  end
end

-- Logs agents in again once after each start: a managed switch has mod_fifo's database in memory.
function Features.restore_logins(account, features)
  if Common.hash("insert_ifempty", "fipplelogins", account, "1"):sub(1, 3) == "+OK" then
    apply_logins(account, parse(""), features)
  end
end

if argv[0] ~= "fipple_features.lua" then
  return Features
end

local Files = Common.script("fipple_files.lua")

local function put(account, hex)
  local old, new = Features.read(account), parse(Common.from_hex(hex or ""))
  Features.restore_logins(account, old)
  local reply = "+OK\n"
  if hex then
    reply = Files.replace(path_of(account), new.text)
  elseif not Files.remove(path_of(account)) then
    reply = "-ERR cannot delete " .. path_of(account) .. "\n"
  end
  if reply:find("^%+OK") then
    apply_logins(account, old, new)
  end
  -- The hash is lost in a restart, after which a node sends all files again.
  Common.hash(hex and "insert/fipplefeatures/" .. account .. "/1"
    or "delete/fipplefeatures/" .. account)
  for gateway in pairs(new.trunk) do
    Common.hash("insert", "fippletrunks", gateway, account)
  end
  if Common.script("fipple_breakout.lua").list(account)[1] then
    -- After a restart, no caller may come to start it.
    api:execute("luarun", "fipple_dispatcher.lua " .. account)
  end
  if new.keys[1] then
    Common.script("fipple_presence.lua").serve(account, new.realm[1] or account)
  end
  return reply
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif argv[1] == "list" then
  stream:write("+OK " .. table.concat(Features.accounts(), " ") .. "\n")
elseif argv[1] == "digests" then
  stream:write(Files.digests(function(file)
    local account = file:match("^fipple_features%.(.+)%.txt$")
    return account and Common.hash("select/fipplefeatures", account) ~= "" and account
  end))
elseif argv[1] == "put" and (argv[2] or ""):find("^[%w_-]+$") then
  stream:write(put(argv[2], argv[3]))
else
  stream:write("-USAGE: fipple_features.lua put <account> [<hex>] | list | version\n")
end
