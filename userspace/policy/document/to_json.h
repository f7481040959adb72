// Turns a policy into the tree of its normalised document.
#pragma once

#include "policy/model/policy.h"
#include "policy/node/node.h"

namespace neuwerk::policy {

[[nodiscard]] Node document_of(const model::Policy &policy);

} // namespace neuwerk::policy
