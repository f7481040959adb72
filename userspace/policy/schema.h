// Another door of policy/: the language as JSON Schema, for the API's description and for editors.
#pragma once

#include <string>
#include <vector>

namespace neuwerk::policy {

struct NamedSchema {
	std::string name; // "PolicyMatch"
	std::string json;
};

// One for each kind of object and of value; "Policy" is the document. They refer to each other as
// "#/components/schemas/NAME". NamedPolicy is what the legacy routes take: groups may do without a mode.
[[nodiscard]] std::vector<NamedSchema> schemas();

} // namespace neuwerk::policy
