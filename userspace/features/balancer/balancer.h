// Answers the probes of a load balancer, on the node's addresses and on those of the balancer.
#pragma once

#include "controller/component/context.h"

#include <atomic>
#include <memory>

namespace neuwerk::api {
class Server;
struct Request;
struct Response;
} // namespace neuwerk::api

namespace neuwerk::daemon {

class Status;
struct ConfigSection;

class Balancer final : public Component {
public:
	using Dependencies = Needs<Status>;
	static const ConfigSection config_section;

	Balancer(Context &context, Status &status);
	~Balancer() override;

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_metrics(MetricsPage &page) const override;

private:
	void repair();
	void keep_addresses();
	[[nodiscard]] Result<> open_listener();
	[[nodiscard]] api::Response answer(const api::Request &request);

	Context &context_;
	Status &status_;
	std::atomic<std::uint64_t> ready_count_ = 0, not_ready_count_ = 0;
	std::unique_ptr<api::Server> listener_;
};

} // namespace neuwerk::daemon
