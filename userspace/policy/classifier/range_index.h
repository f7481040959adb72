// Builds the range index (abi/range_index.h), which speeds up the lookup of IPv6 addresses.
#pragma once

#include "policy/classifier/classifier.h"

namespace neuwerk::policy {

// Appends an index for each B-tree of the classifier, unless its nodes would then exceed `node_limit`.
void add_range_index(Classifier &classifier, std::size_t node_limit);

} // namespace neuwerk::policy
