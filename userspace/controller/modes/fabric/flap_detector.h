// Recognises members that are declared down again and again, and suggests the likely cause.
#pragma once

#include "cluster/fabric/types.h"

#include <map>

namespace neuwerk::daemon {

class FlapDetector {
public:
	static constexpr Duration window =
		std::chrono::minutes(5); // A member that stays up for so long is stable.
	static constexpr unsigned flapping_count = 3;
	static constexpr std::size_t hint_limit_count = 4;

	void note_down(fabric::NodeId node, Instant now);
	// The first member is this node.
	[[nodiscard]] std::vector<std::string> hints(const std::vector<fabric::Member> &members,
						     Instant now) const;

private:
	struct Downs {
		unsigned count = 0;
		Instant last;
	};
	std::map<fabric::NodeId, Downs> downs_; // at most one for each member
};

} // namespace neuwerk::daemon
