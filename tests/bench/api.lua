-- What wrk sends, from the environment: NW_METHOD, NW_TOKEN, and NW_BODY_FILE or NW_BODY_FORM.
--
-- NW_PATH and the body may hold %d, which counts up, so that no write repeats what stands; NW_PATH_FILE names a file
-- of paths that are taken in turn, every second one by either thread: two of its clients never write to one record at the
-- same time. Prints one line of JSON at the end; times in microseconds.
--
-- With NW_CONNECT_S, the clients spend that many seconds only on opening their connections. That time is not counted.
local method = os.getenv("NW_METHOD") or "GET"
local path = os.getenv("NW_PATH")
local headers = { ["Content-Type"] = "application/json" }
if os.getenv("NW_TOKEN") then
	headers["Authorization"] = "Bearer " .. os.getenv("NW_TOKEN")
end

local function whole(name)
	local file = assert(io.open(name))
	local text = file:read("*a")
	file:close()
	return text
end

local body = os.getenv("NW_BODY_FILE") and whole(os.getenv("NW_BODY_FILE")) or os.getenv("NW_BODY_FORM")
local paths = {}
if os.getenv("NW_PATH_FILE") then
	for line in io.lines(os.getenv("NW_PATH_FILE")) do
		paths[#paths + 1] = line
	end
end

local ffi = require("ffi")
ffi.cdef("int clock_gettime(int clock, long *time);")
local monotonic, timespec = 1, ffi.new("long[2]")
local function now_ms()
	ffi.C.clock_gettime(monotonic, timespec)
	return tonumber(timespec[0]) * 1e3 + tonumber(timespec[1]) / 1e6
end

local connect_ms = 1000 * (os.getenv("NW_CONNECT_S") or 0)
local threads = {}
function setup(thread)
	thread:set("offset", #threads * 1000000000)
	thread:set("parity", #threads % 2)
	thread:set("start_ms", now_ms() + connect_ms)
	threads[#threads + 1] = thread
end

-- wrk calls delay() before each request, and first when the TLS handshake is complete.
connected = 0
if connect_ms > 0 then
	function delay()
		local left_ms = start_ms - now_ms()
		if left_ms <= 0 then
			return 0
		end
		connected = connected + 1
		return math.ceil(left_ms) + 1 -- wrk's timers round down
	end
end

local count = 0
function request()
	count = count + 1
	local target = #paths > 0 and paths[(2 * count + parity) % #paths + 1] or path
	return wrk.format(method, target, headers, body and body:gsub("%%d", offset + count, 1))
end

function done(summary, latency)
	local errors = summary.errors
	for _, thread in ipairs(threads) do
		connected = connected + thread:get("connected")
	end
	io.write(string.format('{"requests":%d,"us":%d,"p50_us":%d,"p99_us":%d,"connected":%d,"bad":%d}\n', summary.requests,
		summary.duration - 1000 * connect_ms, latency:percentile(50), latency:percentile(99), connected,
		errors.status + errors.connect + errors.read + errors.write + errors.timeout))
end
