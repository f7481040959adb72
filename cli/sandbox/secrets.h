// Takes the secrets of --secret out of the command's reach, and gives it placeholders.
#pragma once

#include "sandbox/options.h"
#include "sandbox/trust.h"

namespace neuwerk::cli {

class RunSecrets {
public:
	// Fails if a variable is unset or empty.
	[[nodiscard]] static Result<RunSecrets> read(const World &world, const RunOptions &options);

	// Gives the values to the appliance.
	[[nodiscard]] Result<> store(Client client) const;
	// Returns the text with a placeholder for each value.
	[[nodiscard]] std::string masked(std::string written) const;
	[[nodiscard]] Variables masked(Variables variables) const;

	std::vector<Injection> injections;

private:
	Variables values_;
};

} // namespace neuwerk::cli
