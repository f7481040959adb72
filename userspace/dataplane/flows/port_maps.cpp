// Stores one bit for each port, and searches 64 bits at a time.
#include "dataplane/flows/port_maps.h"

#include <algorithm>
#include <bit>

namespace neuwerk::dataplane {

PortSpan PortSpan::of(const nw_nat_config &nat)
{
	const auto count_below = [](std::uint32_t port) -> std::uint32_t {
		const std::uint32_t of_host =
			std::clamp<std::uint32_t>(port, NW_HOST_PORT_FIRST,
						  NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT) -
			NW_HOST_PORT_FIRST;
		return std::max<std::uint32_t>(port, first_external_port) - first_external_port - of_host;
	};
	if (nat.last_port == 0 || nat.last_port < nat.first_port)
		return {};
	return {count_below(nat.first_port), count_below(nat.last_port + 1u) - count_below(nat.first_port)};
}

std::optional<std::uint32_t> PortMap::next_free(std::uint32_t from, PortSpan span) const
{
	for (const std::uint32_t start : {from, span.first})
		if (const auto index = next(start, false); span.contains(index))
			return index;
	return {};
}

void PortMap::set(std::uint32_t index, bool is_taken)
{
	const std::uint64_t bit = std::uint64_t{1} << index % 64;
	taken_[index / 64] = is_taken ? taken_[index / 64] | bit : taken_[index / 64] & ~bit;
}

std::optional<std::uint32_t> PortMap::next(std::uint32_t from, bool is_taken) const
{
	std::uint32_t word = from / 64;
	std::uint64_t wanted = (is_taken ? taken_[word] : ~taken_[word]) & ~std::uint64_t{0} << from % 64;
	for (std::uint32_t i = 0; i <= word_count;
	     i++) { // the first word twice: behind `from`, then before it
		if (wanted)
			return word * 64 + static_cast<std::uint32_t>(std::countr_zero(wanted));
		word = word + 1 == word_count ? 0 : word + 1;
		wanted = is_taken ? taken_[word] : ~taken_[word];
	}
	return {};
}

PortMaps::PortMaps(std::uint32_t count) : maps_(count, count)
{
	unused_.reserve(count);
	for (std::uint32_t number = count; number > 0; number--)
		unused_.push_back(number);
}

std::uint32_t PortMaps::open()
{
	if (unused_.empty())
		return 0;
	const std::uint32_t number = unused_.back();
	unused_.pop_back();
	(*this)[number] = {};
	return number;
}

void PortMaps::close(std::uint32_t number)
{
	unused_.push_back(number);
}

} // namespace neuwerk::dataplane
