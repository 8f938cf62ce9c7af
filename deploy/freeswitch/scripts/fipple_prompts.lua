-- Finds the prompts that scripts play, and replaces those that a call's language lacks. FreeSWITCH
-- would skip them without a word.

-- The realm of mod_hash with the paths of missing files, in hex. A node raises a notice for them.
local MISSING = "fipple_missing_prompts/"

-- A file that no call has needed for so long may be gone from the callflows.
local REMEMBERED_SECONDS = 86400

-- Where mod_sndfile looks for a file. Packs have a directory for each sample rate.
local RATES = { "8000/", "", "16000/", "32000/", "48000/" }

-- Without any words for it, a recording is announced by the usual warning tone.
local ANNOUNCEMENT = "misc/call_monitoring_blurb.wav"
local RECORDING_TONE = "tone_stream://%(500,250,1400);loops=2"

-- What mod_conference plays by itself. Each is a file in the directory `conference`.
local CONFERENCE = { "conf-alone", "conf-kicked", "conf-locked", "conf-muted", "conf-unmuted" }

-- As in node/callflow/languages/en.txt.
local STOCK = {
  ["breakout-calling"] = "ivr/ivr-please_hold_while_party_contacted.wav",
  ["breakout-offer"] = "ivr/ivr-if_you_would_like_us_to_call_back.wav",
  ["breakout-registered"] = "ivr/ivr-we_will_return_your_call_at_this_number.wav",
  ["queue-far_back"] = "ivr/ivr-call_answered_order_received.wav",
}

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")

---@param path string
---@return boolean
local function exists(path)
  return api:execute("file_exists", path) == "true"
end

---@param path string
---@return string? path with the directory of its sample rate; nil if the file is missing
local function locate(path)
  local folder, name = path:match("^(.*/)(.*)$")
  for _, rate in ipairs(RATES) do
    if exists(folder .. rate .. name) then
      return folder .. rate .. name
    end
  end
end

---@param path string
---@return string? path nil if the file is missing
local function find(path)
  local key = MISSING .. Common.to_hex(path)
  if locate(path) then
    Common.hash("delete", key)
    return path
  end
  Common.claim(key, REMEMBERED_SECONDS)
end

local Prompts = { ANNOUNCEMENT = ANNOUNCEMENT }

---@param text string a file, a list of files, or an application's argument with one of these
---@param pack string the channel's sound_prefix
---@return string text with the switch's own prompt in place of each that the pack lacks
function Prompts.complete(text, pack)
  local parts = {}
  for word, separator in text:gmatch("([^ !]+)([ !]*)") do
    local list = word:match("^file_string://") or ""
    local file = word:sub(#list + 1)
    if file:find("^%a+/[%w_-]+%.wav$") and not find(pack .. "/" .. file) then
      file = find(api:execute("global_getvar", "sound_prefix") .. "/" .. file)
        or file == ANNOUNCEMENT and RECORDING_TONE or file
    end
    parts[#parts + 1] = list .. file .. separator
  end
  return table.concat(parts)
end

---@param features table see fipple_account.lua
---@param name string
---@return string? files nil unless the account has its own, and they have reached this switch
function Prompts.own(features, name)
  local files = features.prompt and features.prompt[name]
  for _, file in ipairs(files or {}) do
    if file:find("^/") and not exists(file) then
      return nil
    end
  end
  return files and (files[2] and "file_string://" or "") .. table.concat(files, "!")
end

---@param features table
---@param name string a key of `STOCK`, or a digit such as digit-7
---@return string files
function Prompts.of(features, name)
  return Prompts.own(features, name) or STOCK[name] or "digits/" .. name:sub(-1) .. ".wav"
end

-- As in node/callflow/languages/en.txt.
---@param number integer below a thousand
---@return string files each after a !
local function in_english(number)
  local hundreds, rest = math.floor(number / 100), number % 100
  local ones = rest > 20 and rest % 10 or 0
  local function digits(part) return part > 0 and ("!digits/%d.wav"):format(part) or "" end
  return (hundreds > 0 and digits(hundreds) .. "!digits/hundred.wav" or "")
    .. digits(rest - ones) .. digits(ones)
end

---@param features table
---@param position integer
---@return string files
function Prompts.position(features, position)
  local listed = features.prompt or {}
  local is_far_back = listed["1"] and not listed[("%d"):format(position)] or position > 999
  if is_far_back then
    return Prompts.of(features, "queue-far_back")
  end
  return Prompts.own(features, ("%d"):format(position))
    or "file_string://ivr/ivr-you_are_number.wav" .. in_english(position) .. "!ivr/ivr-in_line.wav"
end

-- mod_conference takes its prompts from the sound_prefix of whoever opens the room. So the
-- account's own are copied into a pack, beside the stock files that it has not replaced.
---@param account string
---@param features table
---@param usual string the channel's sound_prefix
---@return string? pack
local function conference_pack(account, features, usual)
  local Files = Common.script("fipple_files.lua")
  local pack = api:execute("global_getvar", "cache_dir") .. "/fipple_prompts." .. account
  for _, name in ipairs(CONFERENCE) do
    local file = "/conference/" .. name .. ".wav"
    local source = Prompts.own(features, name) or locate(usual .. file)
    local audio = source and Files.read(source)
    if audio and not Files.replace(pack .. file, audio):find("^%+OK") then
      return nil
    end
  end
  return pack
end

-- Joins a conference on this switch.
---@param argument string that of the application
---@param account string
---@param features table
function Prompts.confer(argument, account, features)
  local usual, has_own = Common.variable("sound_prefix"), false
  for _, name in ipairs(CONFERENCE) do
    has_own = has_own or Prompts.own(features, name) ~= nil
  end
  -- Another profile may name other files.
  local is_default = argument:match("@([%w_-]+)") == "default"
  local pack = has_own and is_default and conference_pack(account, features, usual)
  if pack then
    session:setVariable("sound_prefix", pack)
  end
  session:execute("conference", argument)
  if pack then
    session:setVariable("sound_prefix", usual)
  end
end

return Prompts
