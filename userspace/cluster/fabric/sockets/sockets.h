// Runs a fabric member on its own thread, over UDP, TCP and WebSocket.
#pragma once

#include "cluster/fabric/fabric.h"

#include "base/fd.h"

#include <functional>
#include <future>

namespace neuwerk::fabric {

// An address at which a member accepts streams.
struct StreamTarget {
	Endpoint endpoint;
	std::string host = {}; // for SNI and Host: it is an HTTPS server that takes WebSockets; empty: TCP

	bool operator==(const StreamTarget &) const = default;
};

// The ways in which a member can be reached.
struct Transports {
	bool takes_datagrams = true, takes_tcp = true;
	std::uint16_t data_port = 0;
	std::optional<StreamTarget> websocket;
};

inline constexpr std::string_view websocket_path = "/cluster"; // with ?fabric=NAME

struct Sockets {
	// For UDP and TCP; port 0 takes any that is free, for the endpoint of the settings too.
	std::optional<Endpoint> bind;
	std::optional<Endpoint> data_bind = {}; // TCP, for bulk data that would delay pings
	std::optional<StreamTarget> websocket =
		{};             // the public address of the server that calls open_stream()
	bool is_strict = false; // dials only the transports that it offers itself
};

class Service {
public:
	// The listener is called on the service's thread. Fails as Fabric::start() does, or with unavailable
	// if it cannot listen.
	[[nodiscard]] static Result<std::unique_ptr<Service>> start(Settings settings, const Sockets &sockets,
								    Listener &listener);
	~Service(); // leaves the fabric

	// Runs `task` on the service's thread and waits for it; from any thread but that.
	template <typename Task>
	auto call(Task task) -> std::invoke_result_t<Task, Fabric &>
	{
		using Job = std::packaged_task<std::invoke_result_t<Task, Fabric &>(Fabric &)>;
		const auto job = std::make_shared<Job>(std::move(task));
		auto answer = job->get_future();
		post([job](Fabric &fabric) { (*job)(fabric); });
		return answer.get();
	}

	// Call it inside a task.
	[[nodiscard]] Transports transports_of(const Endpoint &member) const;

	// These are safe from every thread and do not block.
	void post(std::function<void(Fabric &)> task);
	void set_seeds(std::vector<StreamTarget> seeds);
	// Returns one end of a local stream. The service treats the other end like an accepted TCP
	// connection.
	[[nodiscard]] Result<Fd> open_stream();

private:
	class Loop;
	explicit Service(std::unique_ptr<Loop> loop);

	std::unique_ptr<Loop> loop_;
};

} // namespace neuwerk::fabric
