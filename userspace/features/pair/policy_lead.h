// Tracks whether this node enforces a policy that its peer has not got.
//
// Nodes that cannot reach each other cannot compare policies. Each therefore remembers the last policy that
// both had, also over a reboot. A node that now has another one is ahead.
#pragma once

#include "base/files.h"
#include "features/pair/rank.h"

#include <optional>

namespace neuwerk::daemon {

class PolicyLeadTracker {
public:
	static constexpr Duration replication_timeout = std::chrono::seconds(3);
	static constexpr Duration change_lifetime = std::chrono::seconds(10);

	struct Inputs {
		std::string own;                 // identifies the enforced policy; empty: not known yet
		std::optional<std::string> peer; // while the peer is heard; empty: its release does not say
		bool is_peer_up = false;         // in the fabric
	};

	PolicyLeadTracker(Files &files, std::string path) : files_(files), path_(std::move(path)) {}

	void load();
	[[nodiscard]] PolicyLead update(const Inputs &inputs, Instant now);

private:
	Files &files_;
	const std::string path_;
	std::string common_, own_;
	Instant ahead_since_{}, changed_until_{};
};

} // namespace neuwerk::daemon
