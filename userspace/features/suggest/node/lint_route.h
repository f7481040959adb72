// Declares the handler that lists the errors and warnings of a policy document, with their fixes.
#pragma once

#include "api/handling/services.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

class Status;

// clang-format off
inline constexpr std::string_view lint_schema = R"({"title": "PolicyLint", "type": "object", "properties": {"valid": {"type": "boolean"},
"total": {"type": "integer"}, "diagnostics": {"type": "array", "items": {"title": "PolicyDiagnostic", "type": "object", "properties": {
"severity": {"type": "string", "enum": ["error", "warning"]}, "message": {"type": "string"},
"path": {"type": ["string", "null"]}, "line": {"type": ["integer", "null"]}, "column": {"type": ["integer", "null"]},
"fixes": {"type": "array", "description": "alternatives; a document above 1 MiB gets none", "items": {
"title": "PolicyFix", "type": "object", "properties": {"label": {"type": "string"},
"changes_traffic": {"type": "boolean", "description": "if false, no verdict changes"},
"edits": {"type": "array", "description": "the other items of a list keep their order of evaluation", "items": {
"title": "PolicyEdit", "type": "object", "properties": {"op": {"type": "string", "enum": ["set", "remove", "move"]},
"path": {"type": "string"}, "value": {"type": ["string", "array", "boolean"], "items": {"type": "string"}, "description": "of set"},
"before": {"type": "string", "description": "of move: the path of the item that is then evaluated next"}},
"optional": ["value", "before"]}}}}}}, "optional": ["fixes"]}}}})";
// clang-format on

[[nodiscard]] api::Response lint_policy(api::Services &services, Status &status, const Config &config,
					const api::Call &call);

} // namespace neuwerk::daemon
