// Reads the options of `neuwerkctl run` that open something.
#pragma once

#include "denials/command_policy.h"
#include "parser/command.h"
#include "relay/relay.h"

namespace neuwerk::cli {

struct RunOptions {
	Destinations allowed;                            // without those on loopback
	Destinations on_loopback;                        // the rest of --allow
	std::map<std::string, Injection> secrets;        // by variable, without a placeholder
	std::map<std::string, std::string> secret_files; // by variable
	std::set<std::uint16_t> published_ports;
	std::vector<std::string> preset_hosts; // of the presets in --allow

	// Fails if an option is malformed, or contradicts another one.
	[[nodiscard]] static Result<RunOptions> parse(const Words &words);

	// Returns the ports and addresses of the machine that the options name.
	[[nodiscard]] relay::Openings openings() const;
	// Returns a warning for each --allow that opens nothing on this machine.
	[[nodiscard]] std::vector<std::string> idle_options(const relay::Hosts &hosts) const;
};

// Returns whether --secret accepts `place`=`name` after its host.
[[nodiscard]] bool can_carry_secret(std::string_view place, const std::string &name);

} // namespace neuwerk::cli
