// Finds the parts that lie at the end of a bank of `policy_nodes` (nw_hosts_trailer in abi/policy.h).
#pragma once

#include "abi/policy.h"

#include <cstdint>
#include <span>
#include <string_view>

namespace neuwerk::model {

struct BankTail {
	std::string_view hosts_index = {};
	std::string_view tls_rules = {}; // empty if the policy has none
	bool has_denials = false, has_any_resolver = false;
};

// Never reads outside `bank`, even if another process is writing it.
[[nodiscard]] inline BankTail read_bank_tail(std::string_view bank)
{
	const auto take = [&](std::size_t size) {
		const std::string_view last = size <= bank.size() ? bank.substr(bank.size() - size) : "";
		bank.remove_suffix(last.size());
		return last;
	};
	nw_hosts_trailer trailer{};
	take(sizeof trailer).copy(reinterpret_cast<char *>(&trailer), sizeof trailer);
	BankTail tail{.hosts_index = take(trailer.index_bytes),
		      .has_denials = (trailer.flags & NW_TRAILER_HAS_DENIALS) != 0,
		      .has_any_resolver = (trailer.flags & NW_TRAILER_HAS_ANY_RESOLVER) != 0};
	if (trailer.flags & NW_TRAILER_HAS_TLS) {
		std::uint32_t size = 0;
		take(sizeof size).copy(reinterpret_cast<char *>(&size), sizeof size);
		tail.tls_rules = take(size);
	}
	return tail;
}

// Returns the bank of `generation` from a map that holds both banks.
template <typename T>
[[nodiscard]] std::span<const T> bank_of(std::span<const T> both, std::uint32_t generation)
{
	return both.subspan((generation & 1) * (both.size() / 2), both.size() / 2);
}

[[nodiscard]] inline BankTail read_bank_tail(std::span<const nw_policy_node> both, std::uint32_t generation)
{
	const std::span<const nw_policy_node> bank = bank_of(both, generation);
	return read_bank_tail({reinterpret_cast<const char *>(bank.data()), bank.size_bytes()});
}

} // namespace neuwerk::model
