// Copies the changes of the other members into this node's table, so that the list survives the loss of a
// node.
//
// A node fetches them instead of receiving them, so no caller of the API can add an entry.
#pragma once

#include "api/handling/peers.h"
#include "base/loop_thread.h"
#include "features/changes/change_table.h"

namespace neuwerk::daemon {

inline constexpr std::string_view own_changes_path = "/api/v1/changes/local";

class ChangeCopier {
public:
	static constexpr Duration period = std::chrono::seconds(5);

	ChangeCopier(ChangeTable &table, std::vector<std::shared_ptr<api::Peers>> peers);
	~ChangeCopier();

	// Answers another member's request. `after` has "NODE_ID.NUMBER" for each node that it has copied
	// from.
	[[nodiscard]] static Result<boost::json::array> answer(ChangeTable &table, const std::string &node_id,
							       std::string_view after);

private:
	[[nodiscard]] bool fetch(); // Returns true if a member has more.

	ChangeTable &table_;
	const std::vector<std::shared_ptr<api::Peers>> peers_;
	std::map<std::string, std::string> positions_; // an item of `after` for each current member
	std::atomic<bool> is_stopping_ = false;
	LoopThread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
