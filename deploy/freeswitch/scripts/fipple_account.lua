-- Reads what a switch knows about an account's queues and other switches, from the file that
-- fipple_features.lua writes.
--
-- Each line is a key and words:
--
--   realm <realm>
--   switch <name>               this one
--   keys <key>...               they sign calls between the account's switches
--   homes <switch>...           where to carry conferences, queues and parking, in this order
--   sites <switch>...           the others that have its phones
--   music <file>                its music on hold
--   prompt <name> <file>...     what plays instead of stock files: the account's recording, or its
--                               language. A position in a queue is named 7, and a digit digit-7
--   permits <Unix seconds>      until when the legs to the PSTN below may be dialed
--   address <switch> <address>  for a switch without a tie line
--   trunk <gateway> <switch>... where to carry this gateway's calls
--   offers <gateway>            other switches may call through it
--   queue <name> <strategy> +<agent>+... <ring time> <wrap-up time> <longest wait> <word>...
--                               the last words are those of `fipple_queue.lua wait`
--   tier <queue> <delay> +<agent>+...+
--   announce <queue> <interval> [<periodic message>]
--   breakout <queue> <digit> <attempts> <time between them> <ringback>
--   callback <number> [<leg>[|<spare leg>]...]
--                               without a leg, the outbound policy denies it
--   phone <login> <agent> <presence ID> ready|dnd [<forwarded leg>[|<spare leg>]...]...
--   login <queue>/<login> join|pause|leave <when>
--   number <number> <queue>

-- These keys occur once for each of their first words.
local TABLES = {
  "address", "trunk", "offers", "queue", "phone", "login", "number", "prompt",
  "tier", "announce", "breakout", "callback",
}
local LISTS = { "realm", "switch", "keys", "homes", "sites", "music", "permits" }

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local folder = api:execute("global_getvar", "storage_dir")

---@param account string
---@return string
local function path_of(account)
  return folder .. "/fipple_features." .. account .. ".txt"
end

---@param text string
---@return table
local function parse(text)
  local features, is_table = { text = text }, {}
  for _, key in ipairs(LISTS) do
    features[key] = {}
  end
  for _, key in ipairs(TABLES) do
    features[key], is_table[key] = {}, true
  end
  for key, rest in text:gmatch("(%l+) ?([^\n]*)\n") do
    local words = Common.words(rest)
    if is_table[key] and words[1] then
      features[key][table.remove(words, 1)] = words
    elseif not is_table[key] then
      features[key] = words
    end
  end
  return features
end

local Account = { path_of = path_of, parse = parse }

-- Without a file, all is empty.
---@param account string
---@param known table? an earlier result, which saves parsing the same text
---@return table
function Account.read(account, known)
  local text = account:find("^[%w_-]+$") and Files.read(path_of(account)) or ""
  return known and known.text == text and known or parse(text)
end

---@return string[] accounts those that have a file
function Account.all()
  local accounts = {}
  for _, file in ipairs(assert(Files.list(folder))) do
    accounts[#accounts + 1] = file:match("^fipple_features%.(.+)%.txt$")
  end
  return accounts
end

return Account
