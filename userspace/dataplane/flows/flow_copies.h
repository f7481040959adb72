// Reads flows for the other node of a pair, and installs that node's flows. Only for the packet thread.
#pragma once

#include "base/result.h"
#include "dataplane/flows/tracker.h"

namespace neuwerk::dataplane {

struct FlowSnapshot {
	nw_flow_line out = {}; // Its next hop, time stamp, generation and traffic have no meaning.
	std::uint8_t seen_in = 0;
	bool is_copy = false;
	std::uint32_t idle_ticks = 0, age_ms = 0;
	std::string name = {};
	std::optional<std::uint32_t> client_first = {}; // of a connection that awaits its first payload
};

class FlowCopies {
public:
	explicit FlowCopies(Tracker &tracker) : tracker_(tracker) {}

	void attach(FlowObserver *observer);
	// Returns nothing unless `index` is the outbound entry of a flow.
	[[nodiscard]] std::optional<FlowSnapshot> read(std::uint32_t index, std::uint64_t now_ns) const;
	// Returns the outbound entry of the flow that a packet with this tuple belongs to.
	[[nodiscard]] std::optional<std::uint32_t> find(const nw_tuple &tuple) const;

	struct Evaluation {
		enum class Result { denied, allowed, needs_tls_rules } result;
		std::uint32_t policy_version;
		std::uint16_t group;
	};
	// Applies this node's own policy and grants.
	[[nodiscard]] Evaluation evaluate(const FlowSnapshot &flow) const;
	// No entry may have one of the flow's tuples. Returns the outbound entry, or why there is none.
	[[nodiscard]] std::expected<std::uint32_t, nw_verdict>
	insert(const FlowSnapshot &flow, const Evaluation &allowed, std::uint64_t now_ns);
	void set_seen(std::uint32_t index, const FlowSnapshot &flow);
	void set_last_use(std::uint32_t index, std::uint32_t idle_ticks, std::uint64_t now_ns);
	[[nodiscard]] ExternalPorts &ports()
	{
		return tracker_.ports_;
	}
	void remove(std::uint32_t index, std::uint64_t now_ns);

private:
	Tracker &tracker_;
};

} // namespace neuwerk::dataplane
