// Calls seeds for a joiner, and detects those that point to a cluster listener instead of a join listener.
#pragma once

#include "cluster/enrolment/join_seeds.h"
#include "cluster/enrolment/join_server.h"

#include <functional>
#include <set>
#include <string>
#include <vector>

namespace neuwerk::cluster {

class SeedListeners {
public:
	using Call = std::function<JoinAnswer(const std::string &seed, const JoinRequest &)>;
	using Look = std::function<Result<NodeSubject>(const std::string &address)>;
	SeedListeners(Call call, Look look) : call_(std::move(call)), look_(std::move(look)) {}

	// Wraps `call`. If the seed is a cluster listener, the refusal names the right port.
	[[nodiscard]] JoinAnswer call(const std::string &seed, const JoinRequest &request);
	// Whether each of `seeds` was a cluster listener at its last call. Waiting does not fix that.
	[[nodiscard]] bool are_wrong(const std::vector<std::string> &seeds) const;
	// Returns advice for the operator about such seeds.
	[[nodiscard]] static std::string remedy(const std::vector<std::string> &seeds);

private:
	const Call call_;
	const Look look_;
	std::set<std::string> wrong_;
};

} // namespace neuwerk::cluster
