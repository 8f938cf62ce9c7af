-- Replaces the prompts that a call's language lacks. FreeSWITCH would skip them without a word.
-- fipple_step.lua and fipple_record.lua load this file.

-- The realm of mod_hash with the paths of missing files, in hex. A node raises a notice for them.
local MISSING = "fipple_missing_prompts/"

-- A file that no call has needed for so long may be gone from the callflows.
local REMEMBERED_SECONDS = 86400

-- Where mod_sndfile looks for a file. Packs have a directory for each sample rate.
local RATES = { "8000/", "", "16000/", "32000/", "48000/" }

-- Without any words for it, a recording is announced by the usual warning tone.
local ANNOUNCEMENT = "misc/call_monitoring_blurb.wav"
local RECORDING_TONE = "tone_stream://%(500,250,1400);loops=2"

local api = freeswitch.API()
local Common = dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")

---@param path string
---@return string? path nil if the file is missing
local function find(path)
  local folder, name = path:match("^(.*/)(.*)$")
  local key = MISSING .. Common.to_hex(path)
  for _, rate in ipairs(RATES) do
    if api:execute("file_exists", folder .. rate .. name) == "true" then
      Common.hash("delete", key)
      return path
    end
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

return Prompts
