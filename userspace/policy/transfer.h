// Another door of policy/: a policy on its way from one machine to another.
#pragma once

#include "policy/policy.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// Tables mean the same wherever this text is the same.
[[nodiscard]] std::string tables_format(const Surroundings &surroundings);
[[nodiscard]] std::string export_tables(const CompiledPolicy &compiled);
// `tables` are those of `policy`, from somebody who is trusted. Fails where they do not fit.
[[nodiscard]] Result<CompiledPolicy> import_tables(const model::Policy &policy, std::string_view tables,
						   Budget budget);

struct Stripped {
	std::string problem;           // why the rest is no valid policy from a person; empty if it is one
	std::vector<std::string> keys; // that were there
	std::string json;              // the rest; empty without `keys`
};
// Takes keys from the top of a document. One that cannot be read has none.
[[nodiscard]] Stripped strip(std::string_view document, Syntax syntax,
			     std::span<const std::string_view> keys);

} // namespace neuwerk::policy
