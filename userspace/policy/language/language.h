// Describes the policy language in one table of all objects and their keys (language.cpp).
//
// The table determines the accepted keys, the normal form, the JSON schemas (schema.cpp) and
// docs/reference/policy.md. A new key needs a row in it, a line in a reader (read_*.cpp) and one in
// to_json.cpp.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

inline constexpr std::size_t test_limit_count = 10'000; // in one document

enum class Kind {
	none,
	document,
	set,
	set_entry,
	group,
	sources,
	kubernetes,
	pods,
	nodes,
	rule,
	match,
	tls,
	tls_names,
	http,
	http_request,
	http_response,
	http_host,
	http_path,
	http_query,
	http_headers,
	injection,
	test,
	inbound,
};

// What a key may hold.
enum class Value {
	object,  // of the kind `inside`
	objects, // a list of them
	action,
	uninspectable,
	mode,
	tls_mode,
	binding,
	dns_order,
	hosts,
	host_or_address,
	priority,
	version,
	label, // text that is not blank
	words,
	address,
	addresses,
	prefixes,
	protocol,
	one_protocol, // not `any`
	ports,
	one_port,
	octets,
	one_octet,
	regex,
	tls_name,
	names, // texts that are not blank
	texts,
	labels,
	values,
	regexes,
	fingerprints,
	certificates,
	rule_name,
	set_id,
	set_ids,
	set_entries,
	set_value,
	time,
	threat_action,
	inbound_action,
	flag,
	inbound_sources,
	inbound_protocol,
	secret_name,
	placeholder,
	header_names,
	group_ids,
	target,
	nothing,
};

// How the normal form represents an omitted key.
enum class Absent {
	null,
	list,
	object,
	stays, // the key is left out there, too
	gone,  // obsolete: null is accepted and dropped
};

struct Key {
	Kind object;
	std::string_view name;
	Absent absent;
	bool is_required;
	Value value;
	Kind inside; // of `object`, `objects` and of texts that may be an object instead
	// Documentation, in Markdown.
	std::string_view fallback, meaning;
};

struct ObjectKind {
	Kind kind;
	std::string_view shown;       // its key prefixes in the manual, separated by spaces
	std::string_view schema;      // name of its JSON schema
	std::string_view description; // of the schema
	bool may_be_empty;
};

[[nodiscard]] std::span<const Key> keys_of(Kind object); // in the order of the normal form
[[nodiscard]] std::span<const ObjectKind> object_kinds();

// Every key that a document may have: "source_groups[].rules[].match.proto".
[[nodiscard]] std::vector<std::string> known_keys();

// The language as JSON Schema, for the API's description and for editors.
struct NamedSchema {
	std::string name; // "PolicyMatch"
	std::string json;
};

// One for each kind of object and of value; "Policy" is the document. They refer to each other as
// "#/components/schemas/NAME". NamedPolicy is what the legacy routes take: groups may omit the mode.
[[nodiscard]] std::vector<NamedSchema> schemas();

} // namespace neuwerk::policy
