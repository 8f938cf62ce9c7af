-- Lets a supervisor listen to a queue call, whisper to its agent, or barge in. A node has checked
-- their rights, and is not needed afterwards.
--
--   API: lua fipple_eavesdrop.lua calls <queue>
--          Answers +OK, then for each conversation "<caller> <seconds> <name>:<number> <agent>
--          <agent's leg> <agent's link> <caller's link>". Name and number are in hex. A link is "-"
--          unless that party is at another switch.
--   API: lua fipple_eavesdrop.lua behind <agent's link>
--          Answers +OK, then "<leg> <peer>" if the agent's phone has that call at this switch.
--   API: lua fipple_eavesdrop.lua start <leg> <peer> <supervisor> listen|whisper|full
--                                       none|agent|both <account> <caller name> <logins>
--          Answers "+OK ringing", or "+OK changed" if only the mode is new. The last two arguments
--          are in hex.
--   API: luarun fipple_eavesdrop.lua ring <the same>
--   Application: lua fipple_eavesdrop.lua join <leg> <peer> <supervisor>

local RING_SECONDS = 30
local POLL_MS = 100
local TONE = "tone_stream://%(400,0,1400)"

-- How soon after the answer another switch says who the caller is. That must not seem a transfer.
local INTRODUCTION_MS = 2000

-- The supervisor's legs have the agent's leg in this variable.
local TARGET = "fipple_eavesdrop"

-- `eavesdrop` garbles the audio if the listener has a higher sample rate than the agent. The second
-- line makes it a queue's offer of a caller who does not exist, so nobody can pick it up.
local VARIABLES = "absolute_codec_string=^^:%s,ignore_early_media=true,originate_timeout=%d"
  .. ",fipple_offer=eavesdrop,fipple_offer_queue=-,outbound_redirect_fatal=true"
  .. ",ignore_display_updates=true,force_transfer_context=fipple_phones,fipple_account=%s,%s=%s"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Link, get = Common.script("fipple_link.lua"), Common.variable_of

-- Has "<mode> <tone>" for each agent's leg and supervisor. It is empty after a crash, so a restored
-- leg, which no thread watches, hears nothing.
local orders = Common.realm("fippleeavesdrop")

local function link_of(leg)
  local remote = get(leg, "fipple_remote_leg")
  return Link.is_link(leg) and (remote ~= "" and remote or leg)
end

local function calls(queue)
  local lines, Agents = { "+OK\n" }, Common.script("fipple_agents.lua")
  for leg in Common.channels() do
    local own, agent, caller, since = get(leg, "fipple_serves"):match("^(%S+) (%S+) (%S+) (%d+)")
    if own == queue and get(leg, "bridge_to") == caller and not Link.has_changed(leg) then
      local name, number = Agents.caller_id(caller)
      -- The party of a callback has not waited on this leg.
      number = number ~= "" and number or Link.party_of(caller)
      local link, seconds = link_of(leg), math.max(0, Common.now_ms() - since) / 1000
      lines[#lines + 1] = ("%s %.0f %s:%s %s %s %s %s\n"):format(caller, seconds,
        Common.to_hex(name), Common.to_hex(number), agent, leg,
        link and link .. ":" .. Common.to_hex(get(leg, "fipple_party_number")) or "-",
        link_of(caller) or "-")
    end
  end
  return table.concat(lines)
end

local function behind(link, number)
  for peer in Common.channels() do
    local leg = link_of(peer) == link and get(peer, "bridge_to") or ""
    if leg ~= "" and Common.to_hex(get(leg, "fipple_party_number")) == number then
      return ("+OK\n%s %s\n"):format(leg, peer)
    end
  end
  return "+OK\n"
end

local leg, peer, supervisor = argv[2] or "", argv[3], argv[4] or ""
local key = leg .. "." .. supervisor

local function is_bridged()
  return get(leg, "bridge_to") == peer
end

-- Returns the dial string, the legs, and the variables of a caller that they can write to.
local function phones()
  local account, variables = argv[7], { read_codec = "PCMU" }
  local legs = Common.script("fipple_legs.lua").of({
    getVariable = function(_, name) return variables[name] end,
    setVariable = function(_, name, value) variables[name] = value end,
    get_uuid = function() return leg end,
  }, { name = Common.from_hex(argv[8]), number = "eavesdrop" })
  local targets = {}
  for _, login in ipairs(Common.words(Common.from_hex(argv[9] or ""))) do
    targets[#targets + 1] = login:find("^[%w_.+@-]+$") and "user/" .. login or nil
  end
  local common = VARIABLES:format(Common.g711(), RING_SECONDS, account, TARGET, leg)
  return targets[1] and legs:begin("{" .. common .. "}" .. table.concat(targets, ","), "")
    or "error/", legs, variables
end

local function start()
  local order = argv[5] .. " " .. argv[6]
  if not is_bridged() then
    return "-ERR no call\n"
  elseif phones():find("^error/") then
    return "-ERR no phone\n"
  elseif orders("insert_ifempty", key, order):sub(1, 3) ~= "+OK" then
    orders("insert", key, order)
    return "+OK changed\n"
  end
  -- This runs before the agent's leg can be connected to anybody else, and stops the ringing too.
  Common.set(leg, "api_after_bridge_" .. TARGET, "hupall NORMAL_CLEARING " .. TARGET .. " " .. leg)
  api:execute("luarun", "fipple_eavesdrop.lua ring " .. table.concat(argv, " ", 2))
  return "+OK ringing\n"
end

local JOIN = table.concat({ "fipple_eavesdrop.lua join", leg, peer or "", supervisor }, " ")

-- Returns the leg that has answered. A phone that refuses plain RTP gets SRTP the second time.
local function originate(is_repeated)
  local dial_string, legs, variables = phones()
  local reply =
    api:execute("originate", ("'%s' '&lua(%s)'"):format(dial_string:gsub("[\\']", "\\%0"), JOIN))
  variables.originate_causes = ";" .. (reply:match("^%-ERR ([%u_]+)") or "")
  return reply:match("^%+OK (%S+)")
    or not is_repeated and legs:note_refused_offers() and originate(true)
end

-- A transfer at another switch leaves the legs here as they are, but changes who is behind them.
local function watch(listener, caller)
  local lamp, order = get(listener, "presence_id"), argv[5] .. " " .. argv[6]
  while Common.exists(listener) and is_bridged() and Link.party_of(peer) == caller
    and not Link.has_changed(listener) and get(listener, "presence_id") == lamp do
    local latest = orders("select", key)
    if latest ~= order then
      order = latest
      api:execute("uuid_transfer", ("%s 'lua:%s' inline"):format(listener, JOIN))
    end
    freeswitch.msleep(POLL_MS)
  end
end

local function ring()
  for _ = 1, INTRODUCTION_MS / POLL_MS do
    if Link.party_of(peer) ~= "" or not Link.is_link(peer) then
      break
    end
    freeswitch.msleep(POLL_MS)
  end
  local caller, listener = Link.party_of(peer), nil
  Common.try(function()
    listener = originate()
    return listener and watch(listener, caller)
  end)
  orders("delete", key)
  if listener then
    api:execute("uuid_kill", listener)
  end
end

local function join()
  local mode, tone = orders("select", key):match("^(%l+) (%l+)$")
  if not (mode and is_bridged()) then
    return session:hangup()
  end
  -- Otherwise 0 to 3 would change the mode, past the audit log.
  session:setVariable("eavesdrop_enable_dtmf", "false")
  session:setVariable("eavesdrop_whisper_bleg", tostring(mode ~= "listen"))
  session:setVariable("eavesdrop_whisper_aleg", tostring(mode == "full"))
  for _, party in ipairs(({ agent = { leg }, both = { leg, peer } })[tone] or {}) do
    api:execute("uuid_displace", party .. " start " .. TONE .. " 0 mux")
  end
  session:execute("eavesdrop", leg)
end

if argv[1] == "calls" then
  stream:write(calls(argv[2]))
elseif argv[1] == "behind" then
  stream:write(behind(argv[2]:match("^(.*):(%x*)$")))
elseif argv[1] == "start" then
  stream:write(start())
elseif argv[1] == "ring" then
  ring()
elseif argv[1] == "join" then
  join()
end
