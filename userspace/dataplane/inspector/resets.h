// Resets both ends of a denied connection, and removes its flow.
//
// A host accepts only a RST with the exact sequence number (RFC 5961 §3), and the poller does not see the
// numbers of a flow that XDP forwards. So it sends each end an ACK outside its window, and answers the reply
// with a RST. The flow stays for a moment, and every packet of it is answered in this way.
#pragma once

#include "dataplane/flows/inspection.h"
#include "dataplane/inspector/handshake.h"
#include "dataplane/inspector/inspector.h"
#include "dataplane/inspector/tuple_map.h"

#include <deque>
#include <unordered_set>

namespace neuwerk::dataplane {

[[nodiscard]] TlsDecision decision_of(const TlsAnswer &answer);
// A denial that no rule has decided.
[[nodiscard]] TlsDecision refusal_for(inspection::Reason reason);

class Resets {
public:
	// Beyond this number of flows, the oldest one is removed early.
	static constexpr std::size_t flow_limit_count = 65'536;
	static constexpr std::uint64_t retry_ns = 600'000'000; // Linux sends one such reply in 500 ms.
	static constexpr std::uint64_t linger_ns = 3'000'000'000;

	Resets(FlowAccess &flows, std::vector<InspectorFrame> &frames)
	    : flows_(flows), frames_(frames), replied_(0, TupleHash{flows.config().hash_seed})
	{
	}

	void begin(const TcpFlow &flow, std::optional<Handshake::Sequences> sequences, std::uint64_t now_ns);
	// Resets only the server at once. The client gets `reply` and a FIN, and has retry_ns to read them.
	void begin_with_reply(const TcpFlow &flow, Handshake::Sequences sequences,
			      std::uint32_t acknowledgement, std::string reply, std::uint64_t now_ns);
	void answer(const TcpFlow &flow, bool is_inbound, const Segment &segment);
	void refuse(const Segment &segment); // as a closed port does (RFC 9293 §3.10.7.1)
	void advance(std::uint64_t now_ns);
	[[nodiscard]] std::uint64_t next_due_ns() const;

private:
	struct Timer {
		nw_tuple tuple;
		std::uint64_t due_ns;
	};
	[[nodiscard]] std::optional<TcpFlow> take(std::deque<Timer> &timers);
	void start_timers(const TcpFlow &flow, std::uint64_t now_ns);
	void provoke(const TcpFlow &flow);
	void send(const TcpFlow &flow, bool to_server, const nw_wire_tcp &tcp, std::string payload = {});

	FlowAccess &flows_;
	std::vector<InspectorFrame> &frames_;
	std::deque<Timer> retries_, ends_;                            // oldest first
	std::unordered_set<nw_tuple, TupleHash, TupleEqual> replied_; // a subset of retries_
};

} // namespace neuwerk::dataplane
