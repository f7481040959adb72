// Gives the sender and the receiver their view of the flow table, with a mark for each flow.
#pragma once

#include "dataplane/flows/inspection.h"
#include "dataplane/inspector/inspector.h"
#include "dataplane/sharing/flow_record.h"

namespace neuwerk::dataplane {

struct FlowMark {
	std::uint32_t lease = 0; // of a copy: the last of the peer's streams that named it as the peer's own
	std::uint32_t sent_digest : 26 = 0;
	std::uint32_t sent_state : 4 = 0; // the nw_flow_state plus 1; 0: it must be sent
	std::uint32_t is_queued : 1 = 0;
	std::uint32_t is_adopted : 1 = 0; // The active node owns this copy, because the peer no longer does.
};

class SharedTable {
public:
	SharedTable(Tracker &tracker, Inspector &of_tracker)
	    : flows(tracker), access(tracker), inspector(of_tracker)
	{
	}

	[[nodiscard]] std::optional<FlowSnapshot> snapshot(std::uint32_t index, std::uint64_t now_ns)
	{
		auto flow = flows.read(index, now_ns);
		if (flow && mark(index).is_adopted)
			flow->is_copy = false;
		return flow;
	}
	[[nodiscard]] std::optional<FlowRecord> read(std::uint32_t index, std::uint64_t now_ns)
	{
		auto flow = snapshot(index, now_ns);
		if (!flow || !is_worth_sharing(flow->out))
			return {};
		const bool is_inspected = flow->out.kind & (NW_LINE_INSPECTED | NW_LINE_CHECKS_HOST);
		return FlowRecord{std::move(*flow),
				  is_inspected ? inspector.describe(index) : SharedInspection()};
	}
	// The reference is valid until the next call.
	[[nodiscard]] FlowMark &mark(std::uint32_t index)
	{
		if (index >= marks_.size())
			marks_.resize(access.entry_count());
		return marks_[index];
	}
	// A restarted peer no longer has the flows of earlier leases. They become orphans, which it gets
	// back.
	void note_peer(std::uint64_t process)
	{
		if (std::exchange(peer_process, process) != process)
			first_lease = ++lease;
	}
	[[nodiscard]] bool is_leased(std::uint32_t index)
	{
		return mark(index).lease >= first_lease;
	}

	FlowCopies flows;
	FlowAccess access;
	Inspector &inspector;
	std::uint64_t peer_process = 0;
	std::uint32_t lease = 1, first_lease = 1; // They number the peer's streams.
	v1::SharingStatus status;

private:
	std::vector<FlowMark> marks_;
};

} // namespace neuwerk::dataplane
