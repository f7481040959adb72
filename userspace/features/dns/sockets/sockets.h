// Runs the proxy on its own thread. Every other thread may call it.
#pragma once

#include "base/fd.h"
#include "features/dns/proxy/proxy.h"

#include <future>

namespace neuwerk::names {

// Fails with invalid_argument if a TLS upstream needs settings.upstream_ca and that cannot be read.
[[nodiscard]] Result<> check_upstream_ca(const Settings &settings);

class Service {
public:
	static constexpr std::size_t connection_limit_count = 1024, connections_per_client = 64;

	struct Dependencies {
		Settings settings;
		Grants &grants;
		telemetry::EventFeed &events;
		// Runs on the service's thread.
		std::function<void()> before_replies;
		// Listeners of an earlier process, with the queries that wait in them.
		std::vector<Fd> inherited = {};
		// Receives the current listeners after a change.
		std::function<void(const std::vector<int> &)> on_listeners = {};
		// Runs on the service's thread.
		RefreshListener on_refreshed = [](const Question &, const Answer *) {};
		Zone *zone = nullptr;
	};
	// Fails with invalid_argument when settings.upstream_ca cannot be read.
	[[nodiscard]] static Result<std::unique_ptr<Service>> start(Dependencies deps);
	// Takes no more queries, and answers those that it has taken.
	~Service();

	// Listens on exactly these endpoints, with UDP and TCP. An error names the first one that cannot be
	// bound, and the others are still served.
	[[nodiscard]] Result<> listen(const std::vector<Endpoint> &endpoints);

	// As in Proxy. The future is ready when the upstreams have answered or timed out.
	[[nodiscard]] std::future<Probe> probe(const Address &client, const Question &question);
	// As in Proxy. `on_result` runs on the service's thread.
	void resolve(const Address &client, const Question &question,
		     const std::function<void(Probe)> &on_result, ProxiedServer server = {});
	void refresh(const std::vector<Question> &questions);

	struct Status {
		Counts counts;
		std::vector<std::string> upstream_faults; // why the last socket to each one broke
	};
	[[nodiscard]] Status status() const;

private:
	class Loop;
	explicit Service(std::unique_ptr<Loop> loop);

	std::unique_ptr<Loop> loop_;
};

} // namespace neuwerk::names
