// Between the values of message.h and core.h and the structs of the Raft core's C ABI.
//
// Outwards (lend_) the struct points into the value, which has to outlive it; inwards (_of) everything is
// copied.
#pragma once

#include "store/consensus/core.h"
#include "store/consensus/message.h"
#include "store/consensus/raft_core/raft_core.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::consensus {

[[nodiscard]] nw_raft_bytes lend(std::string_view bytes);
[[nodiscard]] std::string_view view_of(nw_raft_bytes bytes);

[[nodiscard]] nw_raft_entry lend(const LogEntry &entry);
[[nodiscard]] LogEntry entry_of(const nw_raft_entry &entry);

// What the core hands out; a configuration that cannot be decoded would be a bug of the core and aborts.
[[nodiscard]] Configuration configuration_of(nw_raft_bytes bytes);
[[nodiscard]] SnapshotInfo snapshot_of(const nw_raft_snapshot &snapshot);
[[nodiscard]] Message message_of(const nw_raft_message &message);
[[nodiscard]] Ready ready_of(const nw_raft_ready &ready);
[[nodiscard]] LightReady light_ready_of(const nw_raft_ready &ready);
[[nodiscard]] CoreStatus status_of(const nw_raft_status &status);
[[nodiscard]] Progress progress_of(const nw_raft_progress &progress);

// A message for the core. Points into the message that it was made of and into itself.
class LentMessage {
public:
	explicit LentMessage(const Message &message);
	LentMessage(const LentMessage &) = delete;
	LentMessage &operator=(const LentMessage &) = delete;

	[[nodiscard]] const nw_raft_message *get() const
	{
		return &message_;
	}

private:
	std::vector<nw_raft_entry> entries_;
	std::string configuration_;
	nw_raft_message message_;
};

} // namespace neuwerk::consensus
