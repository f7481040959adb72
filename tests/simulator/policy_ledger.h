// What a cluster has agreed on about its policy, and whether anybody enforces something else.
//
// Every policy that the simulator writes has one group with a name of its own: its mark. Without a group the
// mark is "default".
#pragma once

#include "policy/policy.h"
#include "simulator/witness.h"
#include "store/state/state.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace neuwerk::simulator {

[[nodiscard]] std::string marked_document(std::uint64_t number);
[[nodiscard]] std::string mark_of(const policy::CompiledPolicy &policy);
[[nodiscard]] std::string mark_of(std::string_view document);

class PolicyLedger {
public:
	explicit PolicyLedger(Witness &witness) : witness_(witness) {}

	// A record that `node` has committed.
	void on_record(NodeId node, std::string_view key, std::string_view value);
	// Somebody was told that `document` is this revision.
	void on_acknowledged(std::uint64_t revision, std::string_view document);
	// `node` judges packets by this policy from now on.
	void on_enforced(NodeId node, const std::string &mark);

	[[nodiscard]] std::uint64_t newest() const // 0: nothing was written yet
	{
		return marks_.empty() ? 0 : marks_.rbegin()->first;
	}
	// 0: of none.
	[[nodiscard]] std::uint64_t first_revision_of(const std::string &mark) const;
	[[nodiscard]] std::string newest_mark() const
	{
		return marks_.empty() ? "default" : marks_.rbegin()->second;
	}

private:
	Witness &witness_;
	std::map<std::uint64_t, std::string> marks_; // of committed revisions
	std::set<std::string> committed_ = {"default"};
};

} // namespace neuwerk::simulator
