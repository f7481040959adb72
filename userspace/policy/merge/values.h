// Compares and names the values of a document. A null node is an absent value.
#pragma once

#include "policy/language/language.h"
#include "policy/node/node.h"

#include <functional>
#include <string>

namespace neuwerk::policy::merging {

[[nodiscard]] bool is_absent(const Node &value); // An empty list is absent too.
[[nodiscard]] Node value_at(const Node &object, std::string_view key);
[[nodiscard]] std::span<const Node> items_of(const Node &list); // none if it is no list
// An absent value removes the key, unless the key already has such a value.
[[nodiscard]] Node with_value(const Node &object, std::string_view key, const Node &value);

// Equal values have the same fingerprint, whatever the order of their keys. `omits` applies only to the keys
// of the value itself.
using KeyFilter = std::function<bool(std::string_view key)>;
[[nodiscard]] std::string fingerprint(const Node &value, const KeyFilter &omits = {});
// The fingerprint of a list item. Its priority belongs to the order of the list.
[[nodiscard]] std::string content_of(const Node &item);

[[nodiscard]] std::string text_of(const Node &scalar);
[[nodiscard]] std::string_view name_key_of(Kind kind); // empty if items of that kind have no name
[[nodiscard]] std::string name_of(const Node &item, Kind kind);

} // namespace neuwerk::policy::merging
