// Looks for TLS rules whose names do not resolve, or that a browser bypasses through another name.
#pragma once

#include "policy/dns/tables.h"

namespace neuwerk::names {

// Returns at most one problem of each kind. Each continues a sentence that begins with the group.
[[nodiscard]] std::vector<std::string> tls_problems(const NameRules::Tables &tables, const NameGroup &group,
						    const model::SourceGroup &written, bool has_proxy);

} // namespace neuwerk::names
