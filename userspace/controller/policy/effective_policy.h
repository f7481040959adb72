// Derives the enforced policy from a record and its legacy mode.
#pragma once

#include "controller/config/config.h"
#include "controller/policy/policy_repository.h"
#include "policy/model/policy.h"

#include <string>

namespace neuwerk::daemon {

// `enforce` keeps the policy. `audit` only reports denials. `disabled` leaves no groups and policy.default.
[[nodiscard]] model::Policy effective_policy(model::Policy written, const std::string &mode,
					     const PolicyConfig &config);

// The same from the stored document. Fails as policy::parse does.
[[nodiscard]] Result<model::Policy> effective_policy(const PolicyRecord &record, const PolicyConfig &config);

// Returns a document with the same verdicts as the record, for the cache that is enforced at startup. In
// audit mode, it does not report what default_policy would deny.
[[nodiscard]] Result<std::string> document_of_effect(const PolicyRecord &record, const PolicyConfig &config);

// Parses the mode of a record, ignoring case. Fails with invalid_argument.
[[nodiscard]] Result<std::string> read_record_mode(const std::string &written);

} // namespace neuwerk::daemon
