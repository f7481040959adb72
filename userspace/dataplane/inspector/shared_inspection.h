// Describes what the other node of a pair needs to continue the inspection of a connection.
#pragma once

#include "dataplane/inspector/question.h"

namespace neuwerk::dataplane {

struct SharedInspection {
	TlsMetadata metadata = {};
	std::optional<std::uint32_t> client_first = {}; // if the client has sent no payload
	bool is_resumable = false;                      // of the Host check
	bool is_lost = false; // The Host check goes on, but this poller lacks its state.
};

} // namespace neuwerk::dataplane
