// Converts stored policies between the two versions of the policy language.
//
// The parser and the compiler know only language 2. Language 1 gave risky meanings to documents that did not
// ask for them. The converter writes the keys that ask for those meanings:
//
//   an audited deny in an enforcing group      allow_in_audit: true
//   an allow with a wildcard or a feed         allow_private_answers: true
//   dns_hostname without a binding             match_dns_binding: loose
//   an allow by tls.sni without a destination  dst_cidrs with every address
//   deny_present in a deny rule                require_absent
//   no dns_order, and no hosts                 dns_order: first_group
//
// A stored text of language 2 has the key `language`, which an older release refuses.
#pragma once

#include "policy/policy.h"

#include <variant>

namespace neuwerk::policy {

inline constexpr std::uint32_t language_version = 2;
// The converter adds this note to what it changes. Older releases ignore notes.
inline constexpr std::string_view conversion_note = "x-converted";

// Returns the JSON document of a stored text, in language 2 and without the key `language`. An invalid text
// is returned as it is, so that its reader reports the error.
[[nodiscard]] std::string from_stored(std::string stored);
// Returns the text to store for a JSON document. In language 1, it regains the meanings of the table above.
[[nodiscard]] std::string to_stored(std::string_view document, std::uint32_t language = language_version);
[[nodiscard]] bool has_conversions(std::string_view document);

// Adds the keys of a conversion to the YAML text of `document`, and keeps its comments. Returns an empty text
// if that is impossible, as with an anchor that several rules share.
[[nodiscard]] std::string yaml_with_conversions(const std::string &yaml, std::string_view document);

// Removes the keys that language 1 lacks from a YAML text, likewise.
[[nodiscard]] std::string yaml_in_language_1(const std::string &yaml);

// Traffic that a rule allows only because the converter has written a key.
struct Opening {
	std::size_t group, rule;
	std::string what;          // It names the rule, the traffic and the edit.
	std::string_view key = {}; // of the rule; empty if no single key closes it
	std::variant<bool, std::string> closing_value = false; // of that key
};
[[nodiscard]] std::vector<Opening> converted_openings(const model::Policy &policy);

// Describes the converted rules of `from` that `to` has without their converted keys.
[[nodiscard]] std::vector<Warning> changed_meanings(const model::Policy &from, const model::Policy &to);

} // namespace neuwerk::policy
