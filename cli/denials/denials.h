// Turns the appliance's findings and the relay's reports into the denials that concern the user.
#pragma once

#include "denials/command_lines.h"
#include "denials/command_policy.h"
#include "relay/relay.h"

#include <optional>

namespace neuwerk::cli {

struct Denial {
	Destination destination; // The command chooses its host, which need not be a valid one.
	bool is_lookup = false, is_audited = false;
	bool is_failure = false; // The proxy could not reach an allowed server.
	std::string address = {}, detail = {};
	std::string cause = {}; // why no option helps, if that is known
	std::optional<Destination> advice = {};
	std::optional<Destination> guess = {}; // for a lookup: the service that a command line names

	// Returns the host, with the port or the request that was denied.
	[[nodiscard]] std::string subject() const;
};

struct Evidence {
	Json::Array findings;
	std::vector<relay::Report> reports;
	// Returns the names that the DNS proxy has resolved.
	std::function<std::set<std::string>()> resolved_names;
	// Returns those of the programs that have resolved a name. It is empty while the command runs.
	std::function<std::vector<CommandLine>()> command_lines = {};
};

// Omits what a resolver asks on its own, such as a name with a search domain. The result is sorted.
[[nodiscard]] std::vector<Denial> denials_in(const Evidence &evidence, const CommandPolicy &policy);

// Returns why no option opens the address.
[[nodiscard]] std::string closed_cause(const Address &address);

} // namespace neuwerk::cli
