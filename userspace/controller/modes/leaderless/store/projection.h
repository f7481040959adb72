// Builds the transaction that stores a Commit and brings the ordinary records in line with it.
#pragma once

#include "cluster/leaderless/replica.h"
#include "store/state/state.h"

#include <optional>

namespace neuwerk::leaderless {

using Operations = std::vector<state::Operation>;

[[nodiscard]] Result<Content> read_content(const state::Store &store, Id version);

// A read that fails returns an empty value, and finish() reports it.
class Projection {
public:
	Projection(const state::Store &store, const Commit &commit, Operations first);

	// These two also find the versions that the commit adds.
	[[nodiscard]] Content content(Id version);
	[[nodiscard]] std::string part(Id version, const std::string &key);
	[[nodiscard]] std::vector<state::Record> list(std::string_view prefix);
	// Writes or erases the record unless it has that value already. Returns true if it changes.
	bool set(std::string_view key, std::optional<std::string> value);
	void add(state::Operation operation);
	[[nodiscard]] Result<Operations> finish();

private:
	template <typename Value>
	[[nodiscard]] Value checked(Result<Value> result);

	const state::Store &store_;
	std::map<Id, const Content *> added_;
	Operations operations_;
	Result<> outcome_;
};

} // namespace neuwerk::leaderless
