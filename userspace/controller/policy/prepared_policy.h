// Parses, compiles and tests the document of a write, without storing or activating it.
#pragma once

#include "controller/policy/current_revision.h"
#include "controller/policy/policy_compiler.h"

namespace neuwerk::daemon {

using api::PolicyReview;
using api::PolicyWrite;

struct PreparedPolicy {
	model::Policy effective;
	policy::CompiledPolicy compiled;
	std::string stored; // the normalised document
	std::vector<std::string> warnings;
	std::uint32_t language = 0; // in which it must be stored
	std::string yaml = {};      // the text to store with it; empty if there is none
};

// A program sends only the keys that it supports. A document that a person wrote is complete.
[[nodiscard]] bool is_from_program(const PolicyWrite &write);

// Reports every error that the document can cause.
[[nodiscard]] Result<PreparedPolicy> prepare_policy(const PolicyCompiler &compiler,
						    const CurrentRevision &current, const PolicyWrite &write,
						    const PolicyConfig &config);
// Lists compile errors and failing tests in the review, instead of failing.
[[nodiscard]] Result<PolicyReview> review_policy(const PolicyCompiler &compiler,
						 const CurrentRevision &current, std::string_view document,
						 policy::Syntax syntax, bool is_by_hand);

} // namespace neuwerk::daemon
