// Declares the handler that merges a draft with the changes that were written after its base.
#pragma once

#include "features/suggest/node/proposal_routes.h"

namespace neuwerk::daemon {

// clang-format off
inline constexpr std::string_view merge_request_schema = R"({"type": "object", "properties": {
"mine": {"type": "string", "description": "a policy as JSON or YAML text"},
"base": {"type": ["string", "null"], "description": "the policy from which both sides started"},
"base_revision": {"type": ["integer", "null"], "minimum": 0, "description": "instead of base"},
"theirs": {"type": ["string", "null"], "description": "by default the current policy"},
"keep_mine": {"type": "array", "items": {"type": "string"}, "description": "`what` of each conflict that mine wins"}},
"required": ["mine"]})";
inline constexpr std::string_view merge_schema = R"({"title": "PolicyMerge", "type": "object", "properties": {
"document": {"type": "string", "description": "the merged policy as YAML"},
"revision": {"type": ["integer", "null"], "description": "of the current policy, unless theirs was sent"},
"merged_lines": {"type": ["string", "null"], "description": "the lines of both sides, if they are not the merged policy; document then has no comments"},
"conflicts": {"type": "array", "items": {"title": "PolicyConflict", "type": "object", "properties": {"what": {"type": "string"},
"mine": {"type": "string", "description": "YAML; empty for a deletion"}, "theirs": {"type": "string"}}}},
"reopened": {"type": "array", "items": {"type": "object", "properties": {
"closed_by": {"type": "string", "enum": ["mine", "theirs"]}, "sentence": {"type": "string"}}}},
"complete": {"type": "boolean", "description": "if false, more traffic may be open again"}}})";
// clang-format on

[[nodiscard]] api::Response merge_policies(const ProposalDependencies &deps, const api::Call &call);

} // namespace neuwerk::daemon
