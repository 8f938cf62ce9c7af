-- The signal of a probe, and what a recording says about its way there and back. fipple_probe.lua
-- loads this file.
--
-- The signal is five bursts of seven tones. The order of the tones fits itself at one shift only (a
-- Costas array), so speech and music are not taken for it. The pauses differ, so a late burst is
-- not taken for the next one. All telephone codecs pass 600 to 1,800 Hz.

local HERTZ = { 1200, 800, 1400, 600, 1800, 1600, 1000 }
local TONE_MS = 60
local PAUSES_MS = { 580, 780, 380, 980 }

-- The longest round trip that is found. One hop over a satellite takes 600 ms there and back.
local DELAY_MAX_MS = 1500

-- Sound is judged in blocks. Each has whole waves of every tone, so no tone leaks into another.
local BLOCK_MS = 5
local TONE = TONE_MS / BLOCK_MS
local BURST = #HERTZ * TONE

-- The blocks in a packet, and by how many a burst may come earlier or later than the others.
local PACKET = 20 / BLOCK_MS
local JITTER = 4 * PACKET

-- A block with less energy for each sample is silent: 60 dB below full scale.
local SILENCE = 1000

-- The share of the energy that the right tones need.
local SHARE = 0.5

local Signal = {}

-- What to play. It ends with silence, during which the last burst comes back.
function Signal.stream()
  local tones = {}
  for burst = 1, #PAUSES_MS + 1 do
    for place, hertz in ipairs(HERTZ) do
      local pause = place == #HERTZ and (PAUSES_MS[burst] or DELAY_MAX_MS + 100) or 0
      tones[#tones + 1] = ("%%(%d,%d,%d)"):format(TONE_MS, pause, hertz)
    end
  end
  return "tone_stream://" .. table.concat(tones, ";")
end

-- The energy of one frequency in some samples (Goertzel).
local function energy_at(samples, factor)
  local last, before = 0, 0
  for index = 1, #samples do
    last, before = samples[index] + factor * last - before, last
  end
  return 2 * (last * last + before * before - factor * last * before) / #samples
end

-- Reads one side of a stereo recording. For each tone, `shares` has the sum of its shares up to
-- each block. `signal` has the energy of the blocks in which the tones drown everything else.
local function read_side(wav, first, rate)
  local size, samples, factors = math.floor(rate * BLOCK_MS / 1000), {}, {}
  local side = { shares = {}, signal = {}, blocks = math.floor((#wav - first + 1) / (4 * size)) }
  for tone, hertz in ipairs(HERTZ) do
    factors[tone], side.shares[tone] = 2 * math.cos(2 * math.pi * hertz / rate), { [0] = 0 }
  end
  for block = 1, side.blocks do
    local energy, in_tones, start = 0, 0, first + 4 * (size * (block - 1) - 1)
    for index = 1, size do
      local low, high = wav:byte(start + 4 * index, start + 4 * index + 1)
      local sample = low + 256 * (high < 128 and high or high - 256)
      samples[index], energy = sample, energy + sample * sample
    end
    for tone, sums in ipairs(side.shares) do
      local share = energy > SILENCE * size and energy_at(samples, factors[tone]) / energy or 0
      sums[block], in_tones = sums[block - 1] + share, in_tones + share
    end
    side.signal[block] = in_tones > SHARE and energy or nil
  end
  return side
end

-- How well a burst fits after so many blocks, from 0 to 1.
local function fit(side, start)
  if start < 0 or start + BURST > side.blocks then
    return 0
  end
  local sum = 0
  for tone, sums in ipairs(side.shares) do
    sum = sum + sums[start + tone * TONE] - sums[start + (tone - 1) * TONE]
  end
  return sum / BURST
end

-- The number between two for which a function is greatest, and its value there.
local function best(from, to, value_of)
  local place, most = from, -1
  for number = from, to do
    local value = value_of(number)
    if value > most then
      place, most = number, value
    end
  end
  return place, most
end

-- Where a burst begins between two blocks; nil if none does.
local function burst_in(side, from, to)
  local start, share = best(from, to, function(block) return fit(side, block) end)
  return share > SHARE and start or nil
end

local function bursts_of(side)
  local starts, block = {}, 0
  while block < side.blocks do
    local start = fit(side, block) > SHARE and burst_in(side, block, block + TONE)
    starts[#starts + 1], block = start or nil, start and start + BURST or block + 1
  end
  return starts
end

-- How many blocks around a burst have the signal, and their energy.
local function signal_around(side, start)
  local count, energy = 0, 0
  for block = start - JITTER, start + BURST + JITTER do
    count, energy = count + (side.signal[block] and 1 or 0), energy + (side.signal[block] or 0)
  end
  return count, energy
end

-- Compares what came back (left) with what was sent (right) in a WAV file. Returns `delay_ms`,
-- `lost_percent` and `level_db`; an empty table if no burst came back; nil if none was sent.
function Signal.measure(wav)
  local data = wav:find("data", 37, true)
  if not data then
    return nil
  end
  local rate = wav:byte(25) + 256 * wav:byte(26)
  local back, sent = read_side(wav, data + 8, rate), read_side(wav, data + 10, rate)
  local starts = bursts_of(sent)
  if #starts == 0 then
    return nil
  end
  local usual = best(0, DELAY_MAX_MS / BLOCK_MS, function(delay)
    local sum = 0
    for _, start in ipairs(starts) do
      sum = sum + fit(back, start + delay)
    end
    return sum
  end)
  local shortest, level_db
  local lost = 0
  for _, start in ipairs(starts) do
    local arrival = burst_in(back, start + usual - JITTER, start + usual + JITTER)
    local blocks_out, energy_out = signal_around(sent, start)
    local blocks, energy = signal_around(back, arrival or start + usual)
    -- Only whole packets are lost. A delay can smear one block at the edge of a burst.
    lost = lost + math.max(0, math.floor((blocks_out - blocks + 1) / PACKET)) * PACKET
    if arrival and blocks > 0 then
      -- FreeSWITCH sometimes adds a packet of silence, and never takes one out.
      shortest = math.min(shortest or math.huge, arrival - start)
      level_db = 10 * math.log((energy / blocks) / (energy_out / blocks_out)) / math.log(10)
    end
  end
  return shortest and {
    delay_ms = math.max(0, shortest) * BLOCK_MS,
    lost_percent = math.floor(100 * lost / (#starts * BURST) + 0.5),
    level_db = math.floor(level_db + 0.5),
  } or {}
end

return Signal
