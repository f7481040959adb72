// Encodes each message, and chooses between datagram and stream in this order:
//
// 1. A reply uses the route of its request.
// 2. A message that does not fit a datagram goes by stream.
// 3. Everything except pings goes by stream while that member, or every member, answers only second pings.
#pragma once

#include "cluster/fabric/sessions.h"

#include <variant>

namespace neuwerk::fabric {

struct Recipient {
	NodeId node;
	Endpoint endpoint;
};

class Messenger {
public:
	Messenger(Context &context, Sessions &sessions) : context_(context), sessions_(sessions) {}

	// A SWIM packet or a message. monostate means malformed.
	using Content = std::variant<std::monostate, std::string_view, wire::Message>;
	[[nodiscard]] static Content unpack(std::string_view plain);

	void send_packet(const Recipient &to, std::string_view packet, std::optional<TransportKind> way = {});
	void send(const Recipient &to, wire::Message message, bool is_compressible = false);
	void send_direct(const Recipient &to, std::string bytes); // by stream, never compressed
	void answer(wire::Message message, bool is_compressible = false);
	void greet(const Recipient &to);

	// Call these before and after handling a received message.
	void begin_question(NodeId from, const Route &route);
	void end_question();

	void note_ack(); // the received message is the first answer to a ping
	void forget(NodeId node);
	[[nodiscard]] std::optional<bool> answers_datagrams(NodeId node) const; // nullopt: not known yet

private:
	[[nodiscard]] Route route_to(const Recipient &to, std::size_t plain_bytes) const;

	struct Question {
		NodeId from;
		Route route;
	};
	Context &context_;
	Sessions &sessions_;
	std::optional<Question> question_;
	// Pings in a row that were answered by stream first.
	std::unordered_map<NodeId, unsigned> late_acks_;
	unsigned late_ack_count_ = 0;
};

} // namespace neuwerk::fabric
