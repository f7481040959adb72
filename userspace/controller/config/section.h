// Lets a component add keys to config.yaml.
#pragma once

#include "controller/config/config.h"
#include "controller/config/config_key.h"

namespace neuwerk::daemon {

struct ConfigSection {
	// Binds the keys to `config.of<T>()`. They are read after the built-in sections, but before `cluster`
	// is settled.
	ConfigKeys (*keys)(Config &config);
	// Optional: checks the files that the keys refer to, for `config check`.
	Result<> (*check)(const Config &config) = nullptr;
};

// Returns the keys of the core and of the sections with their defaults, for the manual and the schema.
// They cannot be read.
[[nodiscard]] ConfigKeys declared_keys(ConfigSections sections);
// The same with the values of this configuration.
[[nodiscard]] ConfigKeys shown_keys_of(Config config);

[[nodiscard]] inline std::unexpected<Error> refuse(std::string what)
{
	return fail(ErrorKind::invalid_argument, std::move(what));
}

} // namespace neuwerk::daemon
