// Builds the one policy of the private appliance from the options and the policy files.
#pragma once

#include "base/ip.h"
#include "denials/policy_file.h"
#include "relay/machine.h"

namespace neuwerk::cli {

inline const std::string allow_group = "--allow", default_group = "--default", guard_group = "--guard";
// `run` sends a datagram to this address (RFC 7600) after the command, and waits for its denial.
inline const std::string marker_address = "192.0.0.8";

struct Injection {
	std::string variable, placeholder;
	Destinations servers;
	std::set<std::string> headers = {}, parameters = {}; // besides the usual headers

	[[nodiscard]] Json::Array hosts() const;
};

struct CommandPolicy {
	std::vector<PolicyFile> files;
	Destinations allowed;
	std::vector<Injection> injections;
	bool audits = false, has_parent_proxy = false;
	relay::NameSettings names; // A name of --allow also covers its forms with a search domain.

	// Each deny rejects, and each group applies to both addresses of the command.
	[[nodiscard]] Json document() const;
	// Fails if the files give one set different contents.
	[[nodiscard]] Result<> check() const;
	// Returns false if what no rule decides passes, also if that is only because of an audit.
	[[nodiscard]] bool denies_by_default() const;
	// Returns true if the deny rules of several files have to precede their allow rules.
	[[nodiscard]] bool reorders_rules() const;
	// Returns the groups of the files, as `document()` names and orders them.
	[[nodiscard]] Json::Array file_groups() const;
};

// Returns the rules for `destinations`. A short name shares its rule with its long forms among them.
[[nodiscard]] Json::Array learned_rules(const Destinations &destinations,
					const std::vector<std::string> &search_domains);
// Returns the policy that allows exactly these rules, for any source.
[[nodiscard]] Json policy_allowing(Json::Array rules);

} // namespace neuwerk::cli
