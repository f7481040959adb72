// Decides what a submitted document means, given the revision that it replaces. The first case applies:
//
// 1. A document that language 1 reads as the current policy is unchanged, and keeps that meaning.
// 2. While a node reads only language 1, the document gets the meanings of that language.
// 3. Otherwise it means what it says.
#pragma once

#include "controller/policy/policy_repository.h"

namespace neuwerk::daemon {

struct Interpreted : policy::Accepted {
	std::uint32_t language = 0; // in which it must be stored
	bool is_unchanged = false;  // case 1
};

// A policy never returns to language 1, because that would give it openings.
[[nodiscard]] std::uint32_t language_after(const PolicyRecord &current, const PolicyRepository *repository);

// `current` may lack its document, and `repository` may be null.
[[nodiscard]] Result<Interpreted> interpret(std::string_view document, policy::Syntax syntax,
					    const policy::Terms &terms, const PolicyRecord &current,
					    const PolicyRepository *repository);

} // namespace neuwerk::daemon
