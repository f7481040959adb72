// Exports and imports compiled policies, for the transfer between nodes.
#pragma once

#include "policy/policy.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// Nodes with the same format string can use each other's tables.
[[nodiscard]] std::string tables_format(const Surroundings &surroundings);
[[nodiscard]] std::string export_tables(const CompiledPolicy &compiled);
// `tables` must be compiled from `policy` and come from a trusted source. Fails if they do not fit.
[[nodiscard]] Result<CompiledPolicy> import_tables(const model::Policy &policy, std::string_view tables,
						   Budget budget, const Resolvers &resolvers = {});

struct Stripped {
	std::string problem;           // why the rest is invalid as user input; empty if it is valid
	std::vector<std::string> keys; // that were removed
	std::string json;              // the rest; empty without `keys`
};
// Removes top-level keys from a document. An unparsable document counts as having none.
[[nodiscard]] Stripped strip(std::string_view document, Syntax syntax,
			     std::span<const std::string_view> keys);

} // namespace neuwerk::policy
