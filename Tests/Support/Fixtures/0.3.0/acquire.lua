local record = KEYS[1]
local lock = KEYS[2]
local fence = KEYS[3]
local readers = KEYS[4]
local ownerToken = ARGV[1]
local ttl = ARGV[2]
local admission = ARGV[3]
local tokenCount = ARGV[4] or '16'
local admitted = redis.call('GET', record)
if not admitted or string.sub(admitted, 1, 16) ~= string.sub(admission, -16) then return 0 end
if redis.call('EXISTS', lock, readers) > 0 then
    local left = math.max(redis.call('PTTL', lock), redis.call('PTTL', readers))
    return left < 0 and -9007199254740991 or -1 - left
end
local last = redis.call('INCRBY', fence, tokenCount)
if last - tokenCount - string.sub(admitted, 18, 33) < 0 then
    local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local proposal, tolerance, life = string.match(admission, '^(%d+) (%d+) (%d+)')
proposal = tonumber(proposal)
if math.abs(proposal - now) > tonumber(tolerance) then proposal = now end
    last = math.max(last - tokenCount, proposal, tonumber(string.sub(admitted, 18, 33))) + tokenCount
    redis.call('SET', fence, string.format('%.0f', last), 'PX', life)
end
if last > 9007199253692416 then
    return redis.error_reply('ERR the counter of fencing tokens is used up')
end
redis.call('SET', lock, ownerToken, 'PX', ttl)
return last - tokenCount + 1