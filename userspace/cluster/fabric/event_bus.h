// Replicates events as signed log entries, and delivers each at least once. Guarded topics have their own
// log, so a flood of other events cannot evict a revocation.
#pragma once

#include "cluster/fabric/replication.h"

namespace neuwerk::fabric {

class EventBus {
public:
	EventBus(Context &context, Replication &replication);

	[[nodiscard]] Result<> emit(const Event &event);
	void restore(std::string_view record);

	// Out-of-order events wait for their predecessors until this time.
	[[nodiscard]] Instant deadline() const
	{
		return release_due_;
	}
	void release_held();

private:
	struct Log {
		Replication::Replica *replica = nullptr;
		std::uint64_t stream = 0, sequence = 0; // of what we emit
	};
	struct Stream {
		std::uint64_t next = 1;
		std::map<std::uint64_t, Event> held;
	};

	[[nodiscard]] Log &log_of(std::string_view topic);
	[[nodiscard]] Result<> check(const Event &event) const;
	[[nodiscard]] bool admit(const Log &log, const wire::Entry &entry);
	void deliver(Stream &stream, std::uint64_t sequence, Event &&event);

	Context &context_;
	Replication &replication_;
	Log guarded_, custom_;
	std::map<std::pair<NodeId, std::uint64_t>, Stream> streams_;
	std::size_t held_count_ = 0;
	Instant release_due_ = Instant::max();
};

} // namespace neuwerk::fabric
