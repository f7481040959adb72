// Lists what the TLS and HTTP rules require of a connection, so that a review can compare that.
#pragma once

#include "policy/dns/connection.h"
#include "policy/dns/difference.h"

namespace neuwerk::names {

struct Checks {
	struct Step {
		const model::Tls *tls; // in the policy
		bool passes;           // also if only audit mode lets it pass
	};
	std::vector<Step> steps = {}; // The first one that matches the request or the certificate decides.
	bool passes_rest = false;
};

[[nodiscard]] Checks checks_of(const PolicyView &view, const Attempt &attempt);
// Whether the attempt counts as TLS. Without a request, it does unless it goes to port 80.
[[nodiscard]] bool is_tls(const Attempt &attempt);

} // namespace neuwerk::names
