// What is kept of a document: its own spelling with every optional key there.
#pragma once

#include "policy/model/policy.h"
#include "policy/document/document.h"
#include "policy/language/language.h"

#include <string_view>

namespace neuwerk::policy {

// Gives `mode` to each group that has none; whatever else is wrong with the tree stays wrong.
void insert_group_mode(Node &document, std::string_view mode);

// Adds the keys with which language 1 has strict binding and the packet order, unless they are set.
void insert_strict_defaults(Node &document);
void insert_loose_binding(Node &document);

// How many values the node has once every optional key is added, without the notes. The node need not be
// valid.
[[nodiscard]] std::size_t stored_value_count(const Node &node, Kind kind);

struct Materialised {
	std::string json;
	std::size_t value_count = 0;
};

// Compact JSON of a valid document, from which `policy` was read. spec/http-api §5.3: an absent list becomes
// [], an absent value null; keys that mean nothing are dropped, notes (x-…) stay. Keys that only we have
// (tests, match_dns_binding) appear where the author wrote them. `written_bytes` sizes the buffer.
[[nodiscard]] Materialised materialised(Node document, const model::Policy &policy,
					std::size_t written_bytes = 0);
[[nodiscard]] std::string materialised_rule(const Node &rule);

} // namespace neuwerk::policy
