// Reads the options of `neuwerkctl run` that open something.
#pragma once

#include "denials/command_policy.h"
#include "parser/command.h"
#include "relay/relay.h"

namespace neuwerk::cli {

struct RunOptions {
	Destinations allowed;                        // without those on loopback
	Destinations on_loopback;                    // the rest of --allow
	std::map<std::string, Destinations> secrets; // the servers of each variable
	std::set<std::uint16_t> published_ports;
	std::vector<std::string> preset_hosts; // of the presets in --allow

	// Fails if an option is malformed, or contradicts another one.
	[[nodiscard]] static Result<RunOptions> parse(const Words &words);

	// Returns the ports and addresses of the machine that the options name.
	[[nodiscard]] relay::Openings openings() const;
	// Returns a warning for each --allow that opens nothing on this machine.
	[[nodiscard]] std::vector<std::string> idle_options(const relay::Hosts &hosts) const;
};

} // namespace neuwerk::cli
