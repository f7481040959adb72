// Changes which hostname rules match a flow, once the poller has looked for its server name.
#pragma once

#include "dataplane/flows/tracker.h"

#include <string_view>
#include <vector>

namespace neuwerk::dataplane {

[[nodiscard]] bool has_hosts(const DataplaneMemory &memory, std::uint32_t generation);
[[nodiscard]] bool denies_by_name(const DataplaneMemory &memory, std::uint32_t generation);
[[nodiscard]] bool has_any_resolver(const DataplaneMemory &memory, std::uint32_t generation);

class NameCondition {
public:
	enum class Kind {
		pending,  // Grants count as in XDP, and every rule that needs only a name may match.
		nameless, // Grants count as in XDP, and a deny by name matches all addresses of its names.
		// A ClientHello on port 443 without a name: as `nameless`, but an allow by name must admit
		// it.
		nameless_hello,
		named,      // An allow needs a grant and must cover the name. A deny needs only the name.
		tunnelled,  // As `named`, for the name in a CONNECT whose ClientHello is a `nameless_hello`.
		unlisted,   // Grants count as in XDP, and only a deny of every name matches.
		unreadable, // No allow by name matches, and every deny by name does.
	};
	// The condition is valid for one generation of the policy.
	NameCondition(const DataplaneMemory &memory, std::uint32_t generation, Kind kind,
		      std::string_view name = {});

	bool binds_loose_set = false; // Loose grants, too, must have been answered for the name.
	bool is_not_tls = false;      // Rules on the TLS handshake do not match.
	// TLS rules that deny do not match, and those that allow match every handshake.
	bool hopes_for_tls_allow = false;
	// The first rule that covers the name and only reports. first_match() sets it.
	mutable const nw_decision *reporter = nullptr;

	// bpf/grants.h calls these two.
	[[nodiscard]] bool takes_grant(std::uint64_t word, std::uint32_t first_slot) const;
	struct GroupDecisions {
		std::uint32_t first, granted, end; // `granted` is the first whose grant counts, or `end`.
	};
	// Returns the first decision that matches, or `end`.
	[[nodiscard]] std::uint32_t first_match(GroupDecisions group, std::uint64_t key,
						std::uint32_t first_slot) const;

private:
	friend class NamedDestination;

	[[nodiscard]] bool denies(const nw_decision &decision, std::uint64_t word,
				  std::uint32_t first_slot) const;
	[[nodiscard]] bool covers(std::uint64_t word) const;
	[[nodiscard]] bool needs_server_name(const nw_decision &decision) const;
	[[nodiscard]] bool skips(const nw_decision &decision, std::uint64_t word,
				 std::uint32_t first_slot) const;
	[[nodiscard]] bool has_word(std::uint64_t word, std::uint32_t first_slot) const;

	const DataplaneMemory &memory_;
	Kind kind_;
	bool lacks_server_name_, has_denials_, has_any_resolver_;
	std::uint64_t hash_ = 0;
	std::vector<std::uint32_t> covering_, admitting_nameless_; // group << 16 | grant set
};

// Applies the same condition to single decisions, for the proxy.
class NamedDestination {
public:
	// With `is_granted`, a rule whose hosts cover the name needs no grant.
	NamedDestination(const DataplaneMemory &memory, std::uint32_t generation, const nw_address &address,
			 NameCondition::Kind kind, std::string_view name, bool is_granted);

	// Returns whether the hostnames of a decision with a grant set match.
	[[nodiscard]] bool fits(const nw_decision &decision) const;
	[[nodiscard]] bool covers(const nw_decision &decision) const; // the name, at any address
	// Returns whether a decision that fits still does not match, because the ClientHello has no name.
	[[nodiscard]] bool needs_server_name(const nw_decision &decision) const
	{
		return condition_.needs_server_name(decision);
	}

private:
	[[nodiscard]] bool has_assumed_grant(std::uint64_t word) const;

	NameCondition condition_;
	std::string_view hosts_index_, name_;
	bool is_private_;
	std::uint32_t first_slot_, address_; // as the grants hold it
	bool is_granted_;
};

} // namespace neuwerk::dataplane
