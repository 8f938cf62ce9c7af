-- Removes what a switch has of erased accounts: phones, trunks, emergency routes, queues, prepaid
-- balances, uncollected recordings and copies. Spooled CDRs and messages pass the nodes' filter
-- instead.
--
--   API: lua fipple_erase.lua accounts <account>[,<account>]...
--          Answers +OK only if none of their files is left. It changes nothing if there are none.
--   API: lua fipple_erase.lua version

local VERSION = "fipple_erase 1"

local PHONE_PROFILES = { "internal", "internal-ipv6" }
local SHARED_LOGINS = "fipple_phones.+shared.xml"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local storage = api:execute("global_getvar", "storage_dir")
for profile in api:execute("global_getvar", "fipple_extra_profiles"):gmatch("internal%-%d+") do
  PHONE_PROFILES[#PHONE_PROFILES + 1] = profile
end

---@type table<string, boolean>
local is_erased = {}
local has_changed, problem = false, nil

-- A file that cannot be deleted must not keep the others.
---@generic T
---@param result T
---@param reason string?
---@return T
local function checked(result, reason)
  problem = problem or not result and reason
  return result
end

---@param folder string
---@return fun(): integer, string
local function names_in(folder)
  return ipairs(checked(Files.list(folder)) or {})
end

---@param file string
local function remove(file)
  has_changed = checked(Files.remove(storage .. "/" .. file)) or has_changed
end

-- An imported ID can contain hyphens, so a prefix alone could be another account's.
---@param trunk string <account>-<trunk>
---@return string?
local function account_of_trunk(trunk)
  return trunk:match("^(" .. ("%x"):rep(32) .. ")%-") or trunk:match("^(.+)%-")
end

---@param gateway string <account>-<trunk>-<number>, and possibly a suffix
---@return string?
local function account_of_gateway(gateway)
  return account_of_trunk(gateway:match("^(.+)%-%d") or "")
end

---@param kind string
---@param name string
---@return string?
local function account_of(kind, name)
  if kind == "gateways" or kind == "gateways6" or kind == "addresses" then
    return account_of_trunk(name)
  elseif kind == "trunk" or kind == "resolved" then
    -- The operator can give a gateway any name.
    local settings = Files.read(storage .. "/fipple_trunk." .. name .. ".txt") or ""
    return settings:match("^owner (%S+)") or account_of_gateway(name)
  end
  return kind ~= "ties" and name or nil
end

local function remove_settings()
  for _, file in names_in(storage) do
    local kind, name = file:gsub("%.new$", ""):match("^fipple_(%w+)%.(.+)%.%l+$")
    if kind and is_erased[account_of(kind, name)] then
      if kind == "features" then
        -- This also logs its agents out.
        api:execute("lua", "fipple_features.lua put " .. name)
      end
      remove(file)
    end
  end
end

local function remove_shared_logins()
  local path = storage .. "/" .. SHARED_LOGINS
  local text = checked(Files.read(path)) or ""
  local rest = text:gsub("<domain .-</domain>\n", function(domain)
    return is_erased[domain:match('name="fipple_account" value="(.-)"')] and ""
  end)
  if rest ~= text then
    local reply = Files.replace(path, rest)
    has_changed = checked(reply:find("^%+OK"), reply) or has_changed
  end
end

local function remove_balances()
  for _, file in names_in(storage .. "/fipple_credit") do
    local account = file:gsub("%.new$", "")
    if is_erased[account] then
      checked(Common.with_lock("fipplelock/credit." .. account, function()
        remove("fipple_credit/" .. file)
      end))
      api:execute("lua", "fipple_credit.lua close " .. account)
    end
  end
end

-- They are in <account>/<mailbox, or "recordings">/.
local function remove_recordings()
  local top = api:execute("global_getvar", "recordings_dir") .. "/fipple"
  for _, account in names_in(top) do
    if is_erased[account] then
      for _, name in names_in(top .. "/" .. account) do
        local folder = top .. "/" .. account .. "/" .. name
        if not os.remove(folder) then
          for _, file in names_in(folder) do
            checked(Files.remove(folder .. "/" .. file))
          end
          os.remove(folder)
        end
      end
      os.remove(top .. "/" .. account)
    end
  end
end

-- FreeSWITCH keeps logins, registrations and gateways after their files are gone.
local function unload()
  api:execute("reloadxml", "")
  api:execute("xml_flush_cache", "")
  local registrations = api:execute("show", "registrations as json")
  for user, realm in registrations:gmatch('"reg_user":"([^"]*)","realm":"([^"]*)"') do
    for _, profile in ipairs(is_erased[user:match("%*(.+)")] and PHONE_PROFILES or {}) do
      api:execute("sofia", ("profile %s flush_inbound_reg %s@%s"):format(profile, user, realm))
    end
  end
  for _, profile in ipairs({ "external", "external-ipv6" }) do
    local list = "profile " .. profile .. " gwlist "
    local gateways = api:execute("sofia", list .. "up") .. " "
      .. api:execute("sofia", list .. "down")
    for gateway in gateways:gmatch("%S+") do
      if is_erased[account_of_gateway(gateway)] then
        api:execute("sofia", "profile " .. profile .. " killgw " .. gateway)
      end
    end
  end
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif argv[1] == "accounts" and argv[2] then
  for account in argv[2]:gmatch("[^,]+") do
    is_erased[account] = true
  end
  remove_settings()
  remove_shared_logins()
  remove_balances()
  remove_recordings()
  local reply = api:execute("lua", "fipple_copies.lua erase " .. argv[2])
  checked(reply:find("^%+OK"), reply:match("^%S* ?([^\n]*)"))
  if has_changed then
    unload()
  end
  stream:write(problem and "-ERR " .. problem .. "\n" or "+OK\n")
else
  stream:write("-USAGE: fipple_erase.lua accounts <account>[,<account>]... | version\n")
end
