// Preserves the keys that a published client drops when it reads a policy, changes it and sends it back.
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

// Copies the top-level keys that such clients do not support (such as tests and notes) from `current`, if
// they are absent or null in `sent`. Returns nullopt if nothing is missing or `sent` is not a JSON object.
[[nodiscard]] std::optional<CompletedDocument> completed_document(std::string_view sent,
								  std::string_view current);

} // namespace neuwerk::daemon
