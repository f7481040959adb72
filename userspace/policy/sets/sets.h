// Turns a policy with sets, feeds, Kubernetes sources or expiry times into one that the compiler understands.
//
//   entries of a set       become networks, hosts and ports of the rules that refer to it
//   a feed as destination  becomes tests of address sets and name sets, so its content needs no compilation
//   a feed as source       becomes networks
//   a Kubernetes source    becomes aliases (aliases.h)
#pragma once

#include "base/result.h"
#include "policy/model/policy.h"
#include "policy/sets/tables/set_tables.h"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>

namespace neuwerk::policy {

inline constexpr std::size_t expanded_limit_count = 4'000'000; // networks, hosts and ports that sets add
inline constexpr std::size_t source_feed_limit_count = 100'000;

// The entries of a feed that have the same ports.
struct FeedPart {
	sets::SetId set = 0;
	std::vector<std::uint16_t> tcp = {}, udp = {}; // If both are empty, it covers all traffic.
	bool has_addresses = false, has_names = false;
	std::vector<std::string> patterns = {}; // entries of match.hosts that a name set cannot hold

	bool operator==(const FeedPart &) const = default;
};

struct FeedBinding {
	std::vector<FeedPart> parts = {};
	bool is_threat = false;
	// Returns at most that many networks of one part.
	std::function<std::vector<Network>(sets::SetId part, std::size_t limit_count)> networks = {};
};

// The addresses that match these selectors of a policy and no other. `set` contains them, and also the
// addresses that match more selectors.
struct Members {
	sets::SetId set = 0;
	std::vector<model::KubernetesSource> selectors; // ascending
	std::vector<Address> addresses;
};

// What lies outside the document at one moment. By default, all feeds and selectors are empty.
struct SetBindings {
	std::int64_t now_s = 0;
	sets::SetTables tables = {};
	std::map<std::string, FeedBinding, std::less<>> feeds = {};
	std::vector<Members> members = {};
	std::uint64_t version = 0; // Resolved keeps it for the producer.
};

// Finds the narrowest network of a list that contains an address.
class NetworkIndex {
public:
	NetworkIndex() = default;
	explicit NetworkIndex(std::vector<Network> networks);
	[[nodiscard]] Network innermost(const Address &address) const; // or else the whole family
	[[nodiscard]] std::optional<Network> narrowest_around(const Network &inner) const;

private:
	std::vector<Network> networks_;
	std::set<std::uint8_t, std::greater<>> lengths_;
};

struct Resolved {
	model::Policy written;
	// Each rule keeps its index. One that has several parts continues at the end of its group.
	model::Policy policy;
	// The same entries and rules are expired at any time in this interval.
	std::int64_t from_s = INT64_MIN, until_s = model::never_s;
	std::set<std::string, std::less<>> destination_feeds = {}, source_feeds = {};
	bool denies_threats = false;
	std::uint64_t bindings_version = 0;
	// Some content of each address set, and a real address for each alias.
	std::map<sets::SetId, std::vector<Network>> set_examples = {};
	std::map<Address, Address> alias_examples = {};

	NetworkIndex static_sources = {};
	std::set<std::tuple<std::vector<model::KubernetesSource>, Address, std::uint8_t>> classes = {};
	// Returns whether an address that matches exactly these selectors gets the right alias.
	[[nodiscard]] bool has_alias(const std::vector<model::KubernetesSource> &selectors,
				     const Address &address) const;
	// Returns whether its decisions can change without a compilation.
	[[nodiscard]] bool is_dynamic() const;
	// Returns the policy with the examples in the place of address sets and aliases.
	[[nodiscard]] model::Policy sample() const;
};

[[nodiscard]] bool uses_sets(const model::Rule &rule);
[[nodiscard]] bool uses_sets(const model::Policy &policy);
// A feed may get hostnames at any time, so it always counts.
[[nodiscard]] bool may_have_hostnames(const model::Policy &policy);
[[nodiscard]] std::vector<model::KubernetesSource> selectors_of(const model::Policy &policy); // ascending

// `special_sources` are the sources that the compiler treats differently for a reason outside the policy.
// Aliases of them are added. Fails with resource_exhausted at a limit.
[[nodiscard]] Result<Resolved> resolve(const model::Policy &written, const SetBindings &bindings,
				       std::vector<Address> &special_sources);

// Returns the address by which a resolved policy knows a client.
[[nodiscard]] Address alias_of(std::span<const model::SourceAlias> aliases, sets::SetTables tables,
			       const Address &client);

} // namespace neuwerk::policy
