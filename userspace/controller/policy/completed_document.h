// Published clients read a policy, change a rule and send back the keys that they know. The others stay.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

struct CompletedDocument {
	std::string json;
	std::vector<std::string> kept; // names of the keys
};

// What `standing` has at its top and published clients do not know (tests, match_dns_binding, notes), where
// `sent` has no such key, or null. nullopt: nothing is missing, or `sent` is no JSON object.
[[nodiscard]] std::optional<CompletedDocument> completed_document(std::string_view sent,
								  std::string_view standing);

} // namespace neuwerk::daemon
