// Filters an upstream's answer for the client. Every remaining address will be granted.
//
//  1. The answer section keeps only the records on the CNAME chain of the question.
//  2. Addresses in a protected network or of an unrequested type are removed, and so are the address hints
//     of SVCB and HTTPS.
//  3. The authority section keeps its SOA and DNSSEC records. The additional section is removed.
#pragma once

#include "features/dns/proxy/grants.h"
#include "features/dns/proxy/message.h"

#include <span>
#include <vector>

namespace neuwerk::names {

inline constexpr std::uint32_t ttl_limit_s = 3600;

// A DNAME record (RFC 6672): each name below `owner` is an alias of the same name below `target`.
struct DomainAlias {
	std::string owner, target;
	std::uint32_t ttl_s;
};

struct Answer {
	std::string message; // its question in lower case; no OPT
	std::vector<std::uint16_t> ttl_offsets;
	Rcode rcode = Rcode::ok;
	std::uint32_t lifetime_s = 0; // in a cache
	std::vector<Address> addresses;
	std::uint32_t address_ttl_s = 0;          // the longest
	std::optional<Address> protected_address; // an address that was removed
	std::optional<ExtendedError> error;       // the upstream's
	std::vector<Alias> aliases;               // the CNAME chain of the question
	std::vector<DomainAlias> domain_aliases;
};

struct Filter {
	std::span<const Network> protected_networks;
	bool strips_ech = false;
};

// `message` has a question. nullopt: it is malformed.
[[nodiscard]] std::optional<Answer> read_answer(std::string_view message, const Filter &filter);
// Continues `first` after `alias_count` of its aliases with `rest`, the answer for that alias's target.
[[nodiscard]] std::optional<Answer> join_answers(const Answer &first, std::size_t alias_count,
						 const Answer &rest, const Filter &filter);

// Limits how long the proxy and its clients cache the answer.
void limit_ttl(Answer &answer, std::uint32_t ttl_s);

struct Delivery {
	std::uint32_t age_s = 0;
	bool is_stale = false, is_stream = false;
};
// What does not fit into a datagram is marked as truncated.
void write_answer(std::string &out, const Query &query, const Answer &answer, const Delivery &delivery);

} // namespace neuwerk::names
