// Runs the service plane as a component: the process neuwerk-proxy, and the steering that feeds it.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"
#include "controller/host/host_watch.h"
#include "features/service_plane/guarded_rules.h"

#include <atomic>
#include <memory>

namespace neuwerk {
struct Endpoint;
}
namespace neuwerk::v1 {
class ProxyBatch;
class ProxyQuery;
} // namespace neuwerk::v1

namespace neuwerk::daemon {

class Blocklist;
class Dns;
class FabricNode;
class InjectedSecrets;
class InterceptionCa;
class PolicyComponent;
class ProxyRunner;
class Status;
class UpstreamReader;
struct ConfigSection;

// Nothing runs or is installed until the policy or proxy.port needs it.
class ServicePlane final : public Component {
public:
	using Dependencies =
		Needs<PolicyComponent, InterceptionCa, Dns, Status, Blocklist, FabricNode, InjectedSecrets>;
	static const ConfigSection config_section;

	ServicePlane(Context &context, PolicyComponent &policy, InterceptionCa &ca, Dns &dns, Status &status,
		     Blocklist &blocklist, FabricNode &fabric, InjectedSecrets &secrets);
	~ServicePlane() override;

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) override;

	struct Activity {
		std::uint64_t open_count, served_count;
	};
	[[nodiscard]] Activity activity() const; // of the running proxy
	// Asks the proxy now. Fails if it runs and does not answer.
	[[nodiscard]] Result<std::uint64_t> count_open_connections() const;

private:
	void require(bool is_needed_by_policy);
	void follow_upstream();
	void on_batch(v1::ProxyBatch &batch);
	template <typename Event>
	void publish(dataplane::TrafficEvent event);
	void on_event(dataplane::TrafficEvent event);
	void on_reset(const Endpoint &client, const Endpoint &destination);
	void resolve(const v1::ProxyQuery &query);
	[[nodiscard]] std::string fault() const;      // why a needed proxy does not serve
	[[nodiscard]] std::string ca_problem() const; // why a rule that intercepts cannot
	[[nodiscard]] std::string injection_problem() const;

	Context &context_;
	PolicyComponent &policy_;
	InterceptionCa &ca_;
	Dns &dns_;
	Status &status_;
	Blocklist &blocklist_;
	HostWatch host_watch_;
	std::unique_ptr<ProxyRunner> runner_; // from the phase `restore` on, on a node with data ports
	std::string start_fault_;             // why a node with data ports has no runner
	std::atomic<bool> is_needed_ = false, intercepts_ = false, injects_ = false;
	std::atomic<std::uint64_t> reset_count_ = 0;
	std::stop_source lookup_stop_;
	std::unique_ptr<UpstreamReader> upstream_;
	std::optional<LoopThread> upstream_thread_;
	GuardedRules guarded_rules_;
	telemetry::Subscriptions subscriptions_;
};

// Stops the proxy and removes the steering, for `neuwerkd uninstall`.
[[nodiscard]] Result<> uninstall_service_plane(const Config &config);

} // namespace neuwerk::daemon
