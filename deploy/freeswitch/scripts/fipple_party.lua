-- Shows on a phone who it talks to.
--
-- FreeSWITCH's own display updates come from the caller profiles. Those are right after a plain
-- call, but queues, parking, pickup and loopbacks swap them. Their legs run this script with each
-- bridge. fipple_party_name and fipple_party_number have the truth.
--
--   Application: lua fipple_party.lua bridged
--          Runs ten frames after a bridge has begun, and so after the switch's own update.
--   API: lua fipple_party.lua show <uuid>
--          Corrects the displays of a leg and of the one that it is bridged to, and takes a
--          click-to-call's loopback out from between them.
--   API: lua fipple_party.lua version

local VERSION = "fipple_party 1"

-- The pauses before a correction is repeated. mod_sofia drops an update while another is under
-- way, and sends none that changes nothing.
local PAUSES_MS = { 300, 900 }

-- Longer than another switch takes to tell of a transfer that crosses the last correction.
local CROSSING_MS = 1000

-- While it is true, a leg gets no display updates.
local IGNORES_UPDATES = "ignore_display_updates"

local api = freeswitch.API()
local Common = Common or dofile(api:execute("global_getvar", "script_dir") .. "/fipple_common.lua")
local Link, get, set = Common.script("fipple_link.lua"), Common.variable_of, Common.set
local Inert = Common.script("fipple_inert.lua")

-- Calls action(viewer, number, name, shown) for each party of a leg's bridge. `shown` is the leg
-- that the party talks to.
local function for_both(leg, action)
  local one, other = Common.beyond_loopback(leg), Common.beyond_loopback(get(leg, "bridge_to"))
  for viewer, shown in pairs(other ~= "" and { [one] = other, [other] = one } or {}) do
    local number, name = Link.party_of(shown)
    if number ~= "" then
      action(viewer, number, name, shown)
    end
  end
end

-- The number that each leg has got last.
local displayed = {}

local function display(viewer, number, name, shown)
  -- Names and extensions are none of a carrier's business. A phone that was dialed for the other
  -- party keeps the caller ID that the callflow has chosen.
  local is_phone = get(viewer, "fipple_device") .. get(viewer, "fipple_called_account") ~= ""
  if not (is_phone or Link.is_link(viewer)) or get(viewer, "originating_leg_uuid") == shown then
    return
  end
  displayed[viewer] = number
  set(viewer, IGNORES_UPDATES, "")
  api:execute("uuid_display", ("%s %s|%s")
    :format(viewer, Inert.name(name ~= "" and name or number), Inert.number(number)))
  -- Soon the loopback leaves the call, and the switch would show swapped profiles.
  if get(get(viewer, "bridge_to"), "loopback_leg") ~= "" then
    set(viewer, IGNORES_UPDATES, "true")
    Common.follow_party(viewer)
  end
end

-- mod_loopback leaves a call a second or two after the answer, and drops the digit that is being
-- dialed then. This does the same before anybody dials. Only the module can move a recording.
local function drop_loopback(leg)
  if get(leg, "loopback_leg") ~= "A" then
    return
  end
  local parties = {}
  for place, half in ipairs({ leg, get(leg, "other_loopback_leg_uuid") }) do
    parties[place] = get(half, "bridge_to")
    if get(half, "loopback_bowout") ~= "" or get(parties[place], "sip_call_id") == ""
      or api:execute("uuid_buglist", half):find("<media-bug>", 1, true) then
      return
    end
  end
  -- On a busy switch, the module may be about to do it too.
  set(leg, "loopback_bowout", "false")
  if get(parties[1], "signal_bond") == leg then
    api:execute("uuid_bridge", table.concat(parties, " "))
  end
  set(leg, "loopback_bowout", "")
end

local function show(leg)
  for_both(leg, Link.tell)
  for_both(leg, display)
  for _, ms in ipairs(PAUSES_MS) do
    freeswitch.msleep(ms)
    Link.follow(leg, get(leg, "bridge_to"))
    for_both(leg, display)
    drop_loopback(leg)
  end
  freeswitch.msleep(CROSSING_MS)
  for_both(leg, function(viewer, number, ...)
    if displayed[viewer] ~= number then
      display(viewer, number, ...)
    end
  end)
  for viewer in pairs(displayed) do
    set(viewer, IGNORES_UPDATES, "")
  end
end

if argv[1] == "version" then
  stream:write("+OK " .. VERSION .. "\n")
elseif argv[1] == "show" then
  show(argv[2])
elseif argv[1] == "bridged" then
  local is_consulted = Common.variable("fipple_consultation") ~= ""
  if is_consulted and Common.script("fipple_home.lua").requeue() then
    return
  end
  -- The other leg's profile may be swapped now too.
  Common.follow_party(Common.variable("bridge_to"))
  api:execute("bgapi", "lua fipple_party.lua show " .. session:get_uuid())
end
