// Signs and reads events that travel outside the event logs of a member. Safe from every thread.
#pragma once

#include "cluster/fabric/types.h"

namespace neuwerk::fabric {

// Signs the event with its own stamp. `stream` is a random number that names the event.
[[nodiscard]] Event sign_event(std::string_view fabric, const Event &event, const NodeKey &key,
			       std::uint64_t stream);
// Returns nullopt for a malformed record. It does not check the signature.
[[nodiscard]] std::optional<Event> decode_event(const std::string &record);
[[nodiscard]] bool is_genuine_event(std::string_view fabric, const std::string &record);

} // namespace neuwerk::fabric
