// Lets a component add keys to config.yaml.
#pragma once

#include "controller/config/config.h"
#include "controller/config/config_page.h"
#include "controller/config/config_reader.h"

namespace neuwerk::daemon {

struct ConfigSection {
	// Reads the keys into `config.of<T>()`. The built-in sections, except `cluster`, have been read.
	void (*read)(ConfigReader &top, Config &config);
	// Adds the effective values to the output of `config explain`.
	void (*explain)(ConfigPage &page, const Config &config);
	// Optional: checks the files that the keys refer to, for `config check`.
	Result<> (*check)(const Config &config) = nullptr;
};

// Reads an absolute path without a trailing slash.
void read_path(ConfigReader &section, std::string_view key, std::string &out);

[[nodiscard]] inline tl::unexpected<Error> refuse(std::string what)
{
	return fail(ErrorKind::invalid_argument, std::move(what));
}

} // namespace neuwerk::daemon
