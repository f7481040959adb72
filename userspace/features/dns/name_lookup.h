// Lets other components query the DNS proxy and its grants.
#pragma once

#include "dataplane/events/traffic_event.h"
#include "features/dns/proxy/proxy.h"
#include "telemetry/events/hostname.h"

namespace boost::json {
class array;
}

namespace neuwerk::daemon {

inline constexpr std::size_t shared_name_limit_count = 64; // of NameLookup::names_at()

// Selects the grants that match every field that is set.
struct GrantFilter {
	std::string name;
	std::optional<Address> address, client;
	std::size_t limit = SIZE_MAX;
	bool must_open = true; // False includes the addresses that are only remembered.
};

struct GrantList {
	std::vector<names::Grant> grants; // sorted by name, group and address
	std::size_t total = 0;            // including those beyond the limit
};

// Safe from every thread. The times of the returned grants are Unix time.
class NameLookup {
public:
	virtual ~NameLookup() = default;

	// Returns whether dns.upstreams is set.
	[[nodiscard]] virtual bool is_on() const = 0;
	// Returns null before the first policy.
	[[nodiscard]] virtual std::shared_ptr<const names::GrantPolicy> active_rules() const = 0;
	// Returns the name that last resolved to this address, even if its grant has expired, or "".
	[[nodiscard]] virtual std::string name_of(const Address &address) const = 0;
	// Infers the name of a connection. Many names share an address, so the client's last lookup before
	// the connection comes first, then that of a site resolver, and then name_of().
	[[nodiscard]] virtual telemetry::Hostname name_for(const dataplane::TrafficEvent &event) const = 0;
	// Returns the names that the client's groups have resolved to the destination. They all decide on a
	// connection that shows no name.
	[[nodiscard]] std::vector<std::string> names_at(const model::Packet &packet) const;
	[[nodiscard]] virtual names::Counts counts() const = 0;
	// Resolves a name as this client would, and waits for the upstreams. Without a proxy, only the rules
	// are evaluated.
	[[nodiscard]] virtual Result<names::Probe> probe(const names::Question &question,
							 const Address &client) const = 0;
	[[nodiscard]] virtual GrantList grants(const GrantFilter &filter) const = 0;
	// Returns advice for a packet that the policy denies, or an empty text.
	[[nodiscard]] std::string hint_for(const model::Packet &packet) const;
	// The part of that advice for a private address that a wildcard or a feed has not opened.
	[[nodiscard]] std::string private_address_hint(const model::Packet &packet) const;
	[[nodiscard]] virtual std::vector<names::Grant> expired_grants(const Address &address,
								       const Address &client) const = 0;
};

// Each element follows the OpenAPI schema DnsGrant.
[[nodiscard]] boost::json::array grants_to_json(std::span<const names::Grant> grants);

} // namespace neuwerk::daemon
