-- Makes the call of a probe. The switch dials, plays the signal and measures by itself, so the
-- death of a node changes no result, and no sound has to cross the network.
--
--   API: lua fipple_probe.lua call <attempt> <account or -> <places or -> <leg>...
--          Begins an attempt, unless it has begun. The dial strings are in hex, and are tried in
--          turn. Answers `+OK running`, or +OK, the attempt's age in milliseconds, and its result
--          as JSON: see `Measured` in node/layers/services/src/probes/result.rs.
--   API: lua fipple_probe.lua ring <attempt> <account> <places or -> <leg>...
--          The same for the test of a trunk. It offers what a phone's call would, and needs no
--          echo: it plays a tone and counts RTP. Its result has the SIP response.
--   API: lua fipple_probe.lua version

local VERSION = "fipple_probe 1"

-- How long the far end may ring, in seconds.
local RINGS_SECONDS = 30

-- How long the far end has after its answer to begin the echo, in milliseconds.
local SETTLES_MS = 1000

-- A trunk test plays `BEEPS` of these 600 ms rounds. Without audio, it listens for `ROUNDS_MAX`.
local BEEP, PAUSE = "tone_stream://%(400,200,660)", "silence_stream://600"
local BEEPS, ROUNDS_MAX = 3, 9

-- Fewer packets may only be meant to open a NAT.
local PACKETS_MIN = 10

-- How long the switch remembers an attempt. A node takes over within seconds.
local KEPT_SECONDS = 600

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Files = Common.script("fipple_files.lua")
local script, now_ms, hash = Common.script, Common.now_ms, Common.realm("fipple_probes")
local unpack = table.unpack or unpack -- luacheck: compat

local function to_json(result)
  local fields = {}
  for name, value in pairs(result) do
    local text = type(value) == "string" and '"' .. value:gsub("[^%w_.: -]", " ") .. '"'
    fields[#fields + 1] = ('"%s":%s'):format(name, text or ("%d"):format(value))
  end
  return "{" .. table.concat(fields, ",") .. "}"
end

-- Plays the signal, and returns the recording of both directions.
local function record(leg, attempt, stream)
  local path = api:execute("global_getvar", "temp_dir") .. "/fipple_probe_" .. attempt .. ".wav"
  leg:setVariable("RECORD_STEREO", "true")
  leg:setVariable("RECORD_MIN_SEC", "0")
  -- Otherwise the switch holds 25 packets back, and each delay is 500 ms too long.
  leg:setVariable("RECORD_PRE_BUFFER_FRAMES", "1")
  leg:setVariable("playback_terminators", "none")
  leg:execute("record_session", path)
  leg:execute("playback", "silence_stream://" .. SETTLES_MS)
  leg:execute("playback", stream)
  local is_whole = leg:ready()
  leg:execute("stop_record_session", path)
  local wav = is_whole and Files.read(path)
  os.remove(path)
  return wav or "", is_whole
end

local function measure(leg, attempt)
  local Signal, codec = script("fipple_signal.lua"), leg:getVariable("read_codec")
  local wav, is_whole = record(leg, attempt, Signal.stream())
  leg:hangup("NORMAL_CLEARING")
  local result = not is_whole and { cause = "NORMAL_CLEARING" } or Signal.measure(wav)
    or { obstacle = "the switch cannot record in its temp_dir" }
  result.codec = codec
  return result
end

local function call(attempt, account, places, ...)
  local Dial, began_ms = script("fipple_dial.lua"), now_ms()
  local rang = "lua fipple_probe.lua rang " .. attempt
  local variables = ("originate_timeout=%d,api_on_ring_probe=%s,api_on_pre_answer_probe=%s")
    :format(RINGS_SECONDS, rang, rang)
  local leg, cause, has_dialled
  if account == "-" then
    -- Calls between switches cost nothing, and would only fill the lists of calls.
    local target = api:execute("eval", Dial.from_hex(...))
    leg, cause = Dial.directly(variables .. ",process_cdr=false", target)
  else
    leg, cause, has_dialled = Dial.outside(variables, account, places, { ... })
    if not has_dialled then
      return { obstacle = cause }
    end
  end
  local answer_ms, rang_ms = leg and now_ms(), tonumber(hash("select", attempt .. ".rang"))
  local result = leg and measure(leg, attempt) or { cause = cause }
  result.ring_ms = rang_ms and math.max(0, rang_ms - began_ms)
  result.answer_ms = answer_ms and math.max(0, answer_ms - began_ms)
  return result
end

-- The leg's RTP counters.
local function counts_of(leg)
  api:execute("uuid_set_media_stats", leg:get_uuid())
  local function count(name)
    return tonumber(leg:getVariable("rtp_audio_" .. name) or "") or 0
  end
  return {
    sent = count("out_media_packet_count"), received = count("in_media_packet_count"),
    decrypted = count("in_media_bytes"), noise = count("in_cng_packet_count"),
  }
end

-- Returns a word of `Audio` in node/layers/api/src/console/trunk_test/call.rs.
local function listen(leg)
  -- Early media can come from another server.
  local before, audio = counts_of(leg), nil
  leg:setVariable("playback_terminators", "none")
  for round = 1, ROUNDS_MAX do
    leg:execute("playback", round <= BEEPS and BEEP or PAUSE)
    if not leg:ready() then
      return audio == "heard" and audio or "unmeasured"
    end
    local now = counts_of(leg)
    audio = now.sent == before.sent and "not_sent"
      or now.noise > before.noise and "heard"
      or now.received - before.received < PACKETS_MIN and "not_received"
      or now.decrypted == before.decrypted and "undecryptable"
      or "heard"
    if audio == "heard" and round >= BEEPS then
      break
    end
  end
  return audio
end

-- The variables for the offer of a phone that has all of the switch's audio codecs.
local function offer_of_phone()
  local codecs = {}
  for codec in api:execute("global_getvar", "global_codec_prefs"):gmatch("[%w@.-]+") do
    codecs[#codecs + 1] = not (codec:find("^VP%d") or codec:find("^H26")) and codec or nil
  end
  local laws = Common.g711():gsub(":", ",")
  return ("originator_codec='%s',codec_string='%s',"):format(table.concat(codecs, ","), laws)
    .. "media_mix_inbound_outbound_codecs=true,sdp_m_per_ptime=false"
end

local function ring(_, account, places, ...)
  local variables = "originate_timeout=" .. RINGS_SECONDS .. "," .. offer_of_phone()
  local leg, cause, _, response =
    script("fipple_dial.lua").outside(variables, account, places, { ... })
  local result = { cause = cause, response = response }
  if leg then
    result.response, result.codec = "200 OK", leg:getVariable("read_codec")
    result.srtp = leg:getVariable("rtp_has_crypto")
    local function address(ip, port)
      return (leg:getVariable(ip) or "") .. ":" .. (leg:getVariable(port) or "")
    end
    result.own_rtp = address("advertised_media_ip", "local_media_port")
    result.far_rtp = address("remote_media_ip", "remote_media_port")
    result.audio = listen(leg)
    leg:hangup("NORMAL_CLEARING")
  end
  return result
end

local KINDS = { call = call, ring = ring }

local function run(attempt)
  local began_ms = now_ms()
  local has_run, result = Common.try(KINDS[argv[3]], attempt, unpack(argv, 4))
  result = has_run and result or { obstacle = tostring(result) }
  hash("insert", attempt, ("%.0f %s"):format(began_ms, to_json(result)))
  hash("delete", attempt .. ".rang")
end

local function state_of(attempt)
  if hash("insert_ifempty", attempt, "running"):sub(1, 3) == "+OK" then
    local forget = "+%d fipple-probes hash delete/fipple_probes/%s"
    api:execute("sched_api", forget:format(KEPT_SECONDS, attempt))
    local words = { "fipple_probe.lua run", attempt, argv[1], table.concat(argv, " ", 3) }
    api:execute("luarun", table.concat(words, " "))
  end
  local began_ms, result = hash("select", attempt):match("^(%d+) (.*)$")
  return result and ("%d %s"):format(math.max(0, now_ms() - began_ms), result) or "running"
end

local command, attempt = argv[1], (argv[2] or ""):match("^[%w_-]+$")
if command == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif command == "run" and attempt then
  run(attempt)
elseif command == "rang" and attempt then
  hash("insert_ifempty", attempt .. ".rang", ("%.0f"):format(now_ms()))
elseif KINDS[command] and attempt and argv[5] then
  stream:write("+OK " .. state_of(attempt) .. "\n")
else
  stream:write("-USAGE: fipple_probe.lua call|ring <attempt> <account> <places> <leg>...\n")
end
