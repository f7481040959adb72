// What is legal but probably not meant.
#pragma once

#include "model/policy.h"
#include "policy/reading.h"

namespace neuwerk::policy {

void review_policy(const model::Policy &policy, Reading &reading);
void review_tls_rule(Reading &reading, const Path &match, const model::Rule &rule);
void review_quic(Reading &reading, const Path &path, const model::SourceGroup &group,
		 model::Action default_policy);
void review_rule(Reading &reading, const Path &path, const model::Rule &rule);

} // namespace neuwerk::policy
