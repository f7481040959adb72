// Names the control socket of neuwerk-proxy.
#pragma once

#include "controller/config/config.h"

namespace neuwerk::daemon {

[[nodiscard]] inline std::string proxy_socket_of(const Config &config)
{
	return config.paths.run + "/proxy.sock";
}

} // namespace neuwerk::daemon
