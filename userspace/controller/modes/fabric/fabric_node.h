// Runs this node in its fabrics, and offers events, replicated maps and direct messages to later components.
//
// A later component registers its topics, maps and handlers in its constructor. Its callbacks can run before
// its start() and after its stop(), but they end before any component is destroyed.
#pragma once

#include "controller/component/component.h"
#include "controller/modes/fabric/caches.h"
#include "controller/modes/fabric/events.h"
#include "controller/modes/fabric/fabric_status.h"
#include "controller/modes/fabric/key_rotation.h"
#include "controller/modes/fabric/request_router.h"
#include "controller/modes/fabric/restriction_sync.h"

namespace neuwerk::daemon {

class ClusterNode;
struct Context;

class FabricNode final : public Component {
public:
	using Dependencies = Needs<ClusterNode>;

	FabricNode(Context &context, ClusterNode &cluster);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;
	void add_support_files(std::vector<SupportFile> &files) override;

	// The remaining functions are safe from every thread.

	[[nodiscard]] bool has_any() const; // A fabric is configured.
	// Fails with unavailable before the phase `connect`.
	[[nodiscard]] Result<> check_connected() const;
	[[nodiscard]] FabricStatus status() const;
	[[nodiscard]] Result<std::string>
	secret(const std::string &name) const; // from the phase `connect` on

	// A node whose fabric state comes from an older release is separate: it does not trust the shared
	// key.
	// Both are valid after the phase `restore`. The change is durable, and takes effect at once.
	[[nodiscard]] bool is_separate() const
	{
		return is_separate_;
	}
	[[nodiscard]] Result<> set_separate(bool is_separate);

	// Returns the routing hooks for an API listener.
	[[nodiscard]] api::StateRouting routing();
	// Lets `server` handle the requests that other members route here. The server must outlive stop().
	void serve_routed(api::Server &server);
	// Ends all current and future waits for other members, so that the listeners can close.
	void cancel_requests();

	[[nodiscard]] Links &links()
	{
		return links_;
	}
	[[nodiscard]] DirectMessages &messages()
	{
		return messages_;
	}
	[[nodiscard]] EventLog &event_log()
	{
		return event_log_;
	}
	[[nodiscard]] FabricEvents &events()
	{
		return events_;
	}
	[[nodiscard]] RequestRouter &router()
	{
		return router_;
	}

private:
	[[nodiscard]] SecretSources secret_sources() const;
	void connect();
	void read_separation();
	void correct_token_clock();
	[[nodiscard]] Link::View view_of(const Link &link) const;

	Context &context_;
	ClusterNode &cluster_;
	const std::string directory_;
	std::atomic<bool> is_separate_ = false, is_separation_saved_ = false;
	std::mutex separation_mutex_;
	FabricClock clock_;
	Links links_;
	DirectMessages messages_;
	EventLog event_log_;
	FabricEvents events_;
	Caches caches_;
	KeyRotation key_rotation_;
	RequestRouter router_;
	RestrictionSync sync_;
};

} // namespace neuwerk::daemon
