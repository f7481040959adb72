// Generates keepalived.conf for one node of a pair.
#pragma once

#include "controller/host/data_port_state.h"

namespace neuwerk::daemon {

inline constexpr std::string_view keepalived_heading =
	"# Written by `neuwerkctl pair setup`, which replaces this file.\n";

// Fails with invalid_argument if the addresses do not fit the ports.
[[nodiscard]] Result<std::string> keepalived_config(const Config &config, const Facts &ports,
						    Endpoint metrics);

} // namespace neuwerk::daemon
