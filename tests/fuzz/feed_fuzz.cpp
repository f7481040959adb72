// Reads any bytes as a list. Each entry of the result must be valid, and cover no private address.
#include "policy/sets/formats/feed_formats.h"

#include "policy/hosts/syntax/entry.h"

#include <cstdint>
#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	using namespace neuwerk;
	const std::string_view page(reinterpret_cast<const char *>(data), count);
	const auto feed = feeds::read_feed({&page, 1}, {.now_s = 1'790'000'000});
	if (!feed)
		return 0;
	for (const feeds::Entry &entry : feed->entries) {
		const Network *network = std::get_if<Network>(&entry.target);
		if (network ? network->length > network->address.bit_count() ||
				      network->address.is_private() || network->contains(ipv4_loopback)
			    : !hosts::parse_entry(std::get<std::string>(entry.target)))
			std::abort();
	}
	return 0;
}
