// Takes the secrets of --secret out of the command's reach, and gives it placeholders.
#pragma once

#include "sandbox/name_files.h"
#include "sandbox/options.h"
#include "sandbox/trust.h"

namespace neuwerk::cli {

class RunSecrets {
public:
	// Fails if a variable or a file is missing or empty. `caller` must outlive the result.
	[[nodiscard]] static Result<RunSecrets> read(const Caller &caller, const RunOptions &options);

	// Gives the values to the appliance.
	[[nodiscard]] Result<> store(Client client) const;
	// Gives the appliance each value that has changed in its file. Returns a warning for each file that
	// has had no valid value at this call and at the one before.
	[[nodiscard]] std::vector<std::string> renew(Client client);
	// Returns the text with a placeholder for each value.
	[[nodiscard]] std::string masked(std::string written) const;
	[[nodiscard]] Variables masked(Variables variables) const;
	// Returns the files, each with the placeholder that the command reads there.
	[[nodiscard]] std::vector<HiddenFile> hidden_files() const;
	// Returns the entries of proxy.secret_parameters.
	[[nodiscard]] Json::Array parameters() const;
	// Returns a warning for each unreplaced placeholder in the appliance's log.
	[[nodiscard]] std::vector<std::string> unreplaced_in(const std::string &log) const;

	std::vector<Injection> injections;

private:
	explicit RunSecrets(const Caller &caller) : caller_(caller) {}
	[[nodiscard]] Result<std::string> read_value(const std::string &variable) const;
	void mask(std::string_view value, const std::string &placeholder);

	const Caller &caller_;
	Variables values_, files_;                               // by variable
	std::vector<std::pair<std::string, std::string>> masks_; // values with their placeholders
	std::set<std::string> failing_;                          // variables
	// The variables whose file the caller can neither read nor replace by a link to another one.
	std::set<std::string> read_as_root_;
};

} // namespace neuwerk::cli
