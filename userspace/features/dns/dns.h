// Runs the DNS proxy and its grants as a component. docs/internals/names.md describes the design.
#pragma once

#include "controller/component/component.h"
#include "controller/host/host_watch.h"
#include "features/dns/grant_maintenance.h"
#include "features/dns/name_lookup.h"
#include "features/dns/name_prefetch.h"
#include "telemetry/events/event_feed.h"

namespace neuwerk::daemon {

class AddressSets;
class FabricNode;
class InferredNames;
class PolicyComponent;
struct ConfigSection;

// Without dns.upstreams there is no proxy, and the component only keeps the map `grants` empty.
class Dns final : public Component, public NameLookup {
public:
	using Dependencies = Needs<PolicyComponent, AddressSets, NamedSets, FabricNode>;
	static const ConfigSection config_section;

	Dns(Context &context, PolicyComponent &policy, AddressSets &sets, NamedSets &named_sets,
	    FabricNode &fabric);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override; // answers the pending queries, then saves the grants
	void add_routes(std::vector<api::Route> &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) override;

	// Resolves a name for a client, as if that client had asked. Safe from every thread.
	void resolve(const names::Question &question, const Address &client, const DnsServer::Resolved &done,
		     names::ProxiedServer server = {});
	// Returns the endpoints on which the proxy should listen now. Safe from every thread.
	[[nodiscard]] std::vector<Endpoint> listeners() const;
	// These carry grants to the other node of a pair. Their times count from now, so the clocks may
	// differ.
	void export_grants(const Address &address, std::string &out) const;
	void import_grants(std::string_view encoded);
	void set_standby(bool is_standby) // as in ZoneGateways
	{
		zone_.set_standby(is_standby);
	}

	[[nodiscard]] bool is_on() const override;
	[[nodiscard]] std::shared_ptr<const names::GrantPolicy> active_rules() const override;
	[[nodiscard]] std::string name_of(const Address &address) const override;
	[[nodiscard]] telemetry::Hostname name_for(const dataplane::TrafficEvent &event) const override;
	[[nodiscard]] names::Counts counts() const override;
	[[nodiscard]] Result<names::Probe> probe(const names::Question &question,
						 const Address &client) const override;
	[[nodiscard]] GrantList grants(const GrantFilter &filter) const override;
	[[nodiscard]] std::vector<names::Grant> expired_grants(const Address &address,
							       const Address &client) const override;

private:
	void restore();
	void follow_addresses();
	void remember_answers();

	Context &context_;
	PolicyComponent &policy_;
	AddressSets &sets_;
	const NamedSets &named_sets_;
	const FabricNode &fabric_;
	const DnsConfig &config_;
	std::optional<names::Grants> grants_; // from the phase `restore` on
	GrantSharing sharing_;
	ZoneGateways zone_;
	DnsServer server_;
	HostWatch address_watch_;
	bool needs_retry_ = true;                     // of follow_addresses()
	std::optional<GrantMaintenance> maintenance_; // only with a proxy
	std::optional<NamePrefetch> prefetch_;        // likewise
	std::shared_ptr<InferredNames> inferred_;     // likewise
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
