// Declares the steps of conversion.h that work on the tree of a document.
#pragma once

#include "base/yaml/paths.h"
#include "policy/conversion.h"
#include "policy/reading.h"

namespace neuwerk::policy {

// Reads a text and checks its size. The tree lacks the key `language`.
struct DocumentTree {
	Node root;
	bool names_language = false;
};
[[nodiscard]] Result<DocumentTree> read_document(std::string_view document, Syntax syntax, Writer writer);

// These take the policy that was read from the tree, and return the keys that they have set.
using KeyEdits = std::vector<yaml::KeyEdit>;
KeyEdits convert_from_language_1(Node &document, const model::Policy &policy);
KeyEdits disable_misleading_rules(Node &document, const model::Policy &policy);
// Writes the order that a document without dns_order has in language 1.
KeyEdits keep_first_group_order(Node &document, const model::Policy &policy);
// Removes that order again once the policy has hosts, and returns whether it did.
bool drop_outdated_order(Node &document, const model::Policy &policy);
KeyEdits remove_newer_keys(Node &document); // those that language 1 lacks

[[nodiscard]] bool allows_any_server(const model::Rule &rule); // by tls.sni, without a destination
void refuse_misleading_rule(Reading &reading, const Path &path, const Node &node, const model::Rule &rule);
void refuse_misleading_rules(Reading &reading, const Node &document, const model::Policy &policy);
void note_new_keys(const Node &document, Accepted &accepted);

} // namespace neuwerk::policy
