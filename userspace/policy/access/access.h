// Finds the clients that gain or lose access when one policy replaces another, and describes each change.
//
// The rules divide clients, names, addresses and ports into classes whose members get the same verdict. One
// member of each combination is evaluated under both policies with names::predict(), so this module decides
// nothing itself. docs/internals/policy-review.md describes the search.
#pragma once

#include "policy/access/ranges.h"
#include "policy/dns/difference.h"
#include "policy/sets/lists/lists.h"

#include <set>

namespace neuwerk::access_review {

inline constexpr std::size_t access_change_limit_count = 50;     // of each effect
inline constexpr std::size_t compared_feed_limit_count = 50'000; // entries of one feed
inline constexpr std::size_t access_work_limit = 2'000'000;      // An evaluated connection costs ten units.

// `inspects`: the connection passes, and its decryption, its restrictions or its secrets are new or
// different.
enum class Effect : std::uint8_t { closes, opens, redirects, inspects };
enum class Direction : std::uint8_t { outbound, forwarded, routed };

// What the connections of one change have in common, apart from their clients and destinations.
struct Traffic {
	Effect effect;
	Direction direction = Direction::outbound;
	Ranges resolved_to = {}; // If it is not empty, the names change only at these addresses.
	Ranges services = {}, source_ports = {};
	Address target = {}; // of a port forward; the old one if it closes
	std::uint16_t target_port_offset = 0;
	// With `inspects`, in words. There is no old text if the connection did not pass.
	std::optional<std::string> old_inspection = {};
	std::string inspection = {};

	auto operator<=>(const Traffic &) const = default;
};

struct Destinations {
	Ranges addresses = {}; // for a connection without a name
	// Both are sorted entries as in match.hosts, but none starts with a dot. Of the entries that cover a
	// name, the most specific one counts.
	std::vector<std::string> names = {}, excepted_names = {};

	auto operator<=>(const Destinations &) const = default;
};

struct Change {
	Traffic traffic;
	Destinations destinations = {};
	Ranges clients = {};
	bool has_workloads = false; // `clients` has only examples of the members of a Kubernetes source.
	std::set<std::string> groups = {};
	std::set<std::string> rules_before = {}, rules_after = {}; // that decide
	model::Packet example = {};
	std::string example_name = {};
	std::string sentence = {};
};

struct Changes {
	std::vector<Change> items; // Those that close come first, and those with `resolved_to` last.
	// False after a limit, or if a pattern has no exact list of names. Changes may then be missing, and a
	// listed one may have further exceptions.
	bool is_complete = true;
};

// `feeds` are the lists that both policies were compiled with.
[[nodiscard]] Changes access_changes(const names::PolicyView &from, const names::PolicyView &to,
				     const sets::Lists &feeds);

// Finds what `from` has closed since `origin`, and `to` opens again. A connection is closed if `origin`
// allows it, or if a rule of `from` denies it where `origin` had only a default. The result is not complete
// if HTTP or certificate rules of `from` apply to a connection that the policies treat by different rules.
[[nodiscard]] Changes reopenings(const names::PolicyView &origin, const names::PolicyView &from,
				 const names::PolicyView &to, const sets::Lists &feeds);

} // namespace neuwerk::access_review
