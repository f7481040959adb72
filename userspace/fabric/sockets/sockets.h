// Front door of fabric/sockets/: a member of a fabric with a thread of its own, on one port for UDP and TCP.
#pragma once

#include "fabric/fabric.h"

#include <functional>
#include <future>

namespace neuwerk::fabric {

class Service {
public:
	// Port 0 takes any that is free, for the endpoint of the settings too. The listener is called on the
	// service's thread. Fails as Fabric::start() does, or with unavailable if it cannot listen.
	[[nodiscard]] static Result<std::unique_ptr<Service>> start(Settings settings, Endpoint bind,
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

private:
	class Loop;
	explicit Service(std::unique_ptr<Loop> loop);
	void post(std::function<void(Fabric &)> task);

	std::unique_ptr<Loop> loop_;
};

} // namespace neuwerk::fabric
