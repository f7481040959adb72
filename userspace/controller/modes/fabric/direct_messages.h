// Sends requests to single members of a fabric, waits for their responses, and handles their requests.
#pragma once

#include "controller/modes/fabric/link.h"

namespace neuwerk::daemon {

// Safe from every thread, except add_handler(), add_response_handler(), start() and stop().
class DirectMessages {
public:
	using Message = v1::gossip::Direct;
	using Response = v1::gossip::Answer;
	using Responses = std::vector<std::optional<Response>>; // by member; nullopt: a timeout
	using Handler = std::function<Response(Link &, fabric::NodeId from, const Message &)>;
	using ResponseHandler = std::function<void(fabric::NodeId from, const Response &)>;
	enum class Until { all, first_success };

	DirectMessages();

	// Call it before start(). Handlers without threads of their own share one, and must be quick.
	void add_handler(Message::KindCase kind, Handler handler, std::size_t own_thread_count = 0);
	// Call it before start(). Returns the id for messages to send(). The handler runs on the fabric's
	// thread.
	[[nodiscard]] std::uint64_t add_response_handler(ResponseHandler handler);
	void start();
	void cancel_requests(); // also future ones
	void stop();

	// The response of a member that is not up has the status 502.
	[[nodiscard]] Responses request(const Link &link, const std::vector<fabric::NodeId> &members,
					Message message, Duration timeout, Until until = Until::all);
	// Does not wait. The responses go to the handler of the message's id.
	void send(const Link &link, std::vector<fabric::NodeId> members, const Message &message);
	void receive(Link &link, fabric::NodeId from, std::string_view bytes); // on the fabric's thread
	// Runs a quick task on the shared thread, for a caller that must not wait for a Link. Needs start().
	void post(std::function<void()> task);
	// Runs a quick task where a request of this kind would run if it arrived now. Does not wait.
	void post_like_request(const Link &link, Message::KindCase kind, std::function<void()> task);

	[[nodiscard]] static Response response_of(const Result<std::string> &body);

private:
	class Workers;
	struct Registration {
		Handler handler;
		std::size_t own_thread_count;
		std::shared_ptr<Workers> workers = {};
	};
	struct Pending {
		const Link &link;
		const std::vector<fabric::NodeId> &members;
		Responses responses;
	};
	void complete(const Link &link, fabric::NodeId from, const Message &response);

	std::map<Message::KindCase, Registration> handlers_;
	std::map<std::uint64_t, ResponseHandler> response_handlers_;
	std::shared_ptr<Workers> shared_workers_;

	std::mutex mutex_;
	std::condition_variable completed_;
	std::map<std::uint64_t, Pending *> pending_; // one for each waiting thread
	// The first id is random, so that a response to an earlier process matches no request.
	std::uint64_t last_id_ = std::hash<std::string>()(crypto::random_uuid());
	bool is_cancelled_ = false;
};

} // namespace neuwerk::daemon
