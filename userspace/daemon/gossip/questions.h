// Questions to other members, and the wait for their answers.
#pragma once

#include "daemon/gossip/link.h"

#include <condition_variable>

namespace neuwerk::daemon {

// Safe from every thread.
class Questions {
public:
	using Answer = v1::gossip::Answer;
	using Answers = std::vector<std::optional<Answer>>; // by member; nullopt: none came
	enum class Until { all, first_success };

	// A member that is not up answers 502 at once.
	[[nodiscard]] Answers ask(const Link &link, const std::vector<fabric::NodeId> &members,
				  v1::gossip::Direct question, Duration patience, Until until = Until::all);
	void hear(const Link &link, fabric::NodeId from, const v1::gossip::Direct &answer);
	void close(); // nobody waits any more

	[[nodiscard]] static Answer answer_of(const Result<std::string> &body);

private:
	struct Open {
		const Link &link;
		const std::vector<fabric::NodeId> &members;
		Answers answers;
	};
	std::mutex mutex_;
	std::condition_variable answered_;
	std::map<std::uint64_t, Open *> open_; // one for each thread that waits
	std::uint64_t last_id_ =
		std::hash<std::string>()(crypto::random_uuid()); // no answer is to an earlier process
	bool is_closed_ = false;
};

} // namespace neuwerk::daemon
