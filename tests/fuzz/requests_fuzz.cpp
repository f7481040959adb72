// Reads any bytes as a client's stream. Segments in any order must show every name that the whole stream
// shows.
#include "dataplane/requests/request_stream.h"

#include <algorithm>
#include <cstdlib>

using namespace neuwerk::dataplane;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	constexpr std::uint32_t first = 0xffff'fff0;
	std::string bytes(reinterpret_cast<const char *>(data), count);
	RequestStream whole(first, 0), split(first, 0);
	RequestedHosts found;
	const auto send = [&](std::size_t offset, std::size_t length) {
		std::string payload = bytes.substr(offset, length);
		const auto reading = split.from_client(first + offset, payload, offset + length >= count);
		if (!reading.is_accepted || reading.is_corrected ||
		    split.memory_bytes() > RequestStream::kept_limit_bytes)
			std::abort();
		found.insert(found.end(), reading.hosts.begin(), reading.hosts.end());
	};
	for (std::size_t at = 2; at <= std::min<std::size_t>(count, 16); at += 2)
		send(data[count - at] * count / 256, data[count - at + 1] % 32);
	for (std::size_t at = 0; at < count; at += 1 + data[at] % 16)
		send(at, 1 + data[at] % 16);
	const bool is_refused = std::ranges::count(found, RequestedHost::unreadable()) != 0;
	for (const RequestedHost &host : whole.from_client(first, bytes, true).hosts)
		if (!host.name.empty() && !is_refused && !split.reader().is_done() &&
		    std::ranges::count(found, host) == 0)
			std::abort();
	whole.from_server(0, first + count, std::string_view(bytes).substr(count / 2));
	return 0;
}
