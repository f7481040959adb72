// Names clients by a stored label or by reverse DNS.
#pragma once

#include "controller/config/config.h"
#include "store/state/session.h"

namespace neuwerk::daemon {

inline constexpr std::size_t label_limit_bytes = 128, label_limit_count = 10'000;

[[nodiscard]] std::string label_of(const state::Store &store, std::string_view address);
// An empty label removes it.
[[nodiscard]] Result<> set_label(state::Session &session, const Address &client, std::string_view label);
// Asks the resolver that the DNS proxy would ask. Returns "" after about a second without a name.
[[nodiscard]] std::string reverse_name_of(const Config &config, const Address &client);

} // namespace neuwerk::daemon
