// Lists the components of neuwerkd in start order.
#include "daemon/components.h"

#include "controller/aws/settings.h"
#include "controller/sets/addresses/address_sets.h"
#include "features/balancer/balancer.h"
#include "features/balancer/drain.h"
#include "features/blocklist/blocklist.h"
#include "features/capture/capture.h"
#include "controller/component/registry.h"
#include "features/backup/backup_component.h"
#include "controller/config/section.h"
#include "daemon/listeners/listeners.h"
#include "features/policy_file/policy_file.h"
#include "features/policy_source/policy_source.h"
#include "daemon/ports/port_supervisor.h"
#include "controller/modes/distribution/distribution_node.h"
#include "features/fleet_reports/fleet_reports.h"
#include "features/discovery/discovery.h"
#include "features/dns/dns.h"
#include "features/expiry/expiry.h"
#include "features/explain/explainer.h"
#include "features/feeds/feeds.h"
#include "features/geneve/geneve.h"
#include "features/changes/changes.h"
#include "features/history/history.h"
#include "features/host_conflicts/host_conflicts.h"
#include "features/host_conflicts/routing_guard.h"
#include "features/injection/injection.h"
#include "features/interception_ca/interception_ca.h"
#include "features/kubernetes/kubernetes.h"
#include "features/login/login.h"
#include "controller/modes/leaderless/leaderless_node.h"
#include "features/logs/logs.h"
#include "features/member_reports/members.h"
#include "features/pair/pair.h"
#include "features/replay/replay.h"
#include "features/service_plane/service_plane.h"
#include "features/sessions/sessions.h"
#include "features/status/status.h"
#include "features/suggest/node/policy_advisor.h"
#include "features/threats/threats.h"
#include "features/users/users.h"

namespace neuwerk::daemon {

namespace {

// clang-format off
using AllComponents = Needs<
	PolicyComponent,
	Expiry,
	AddressSets,
	NamedSets,
	ClusterNode,
	DistributionNode,
	FabricNode,
	LeaderlessNode,
	InterceptionCa,
	InjectedSecrets,
	PolicyFile,
	PolicySource,
	TagDiscovery,
	Sessions,
	Users,
	Login,
	Blocklist,
	Feeds,
	Kubernetes,
	BackupComponent,
	Dns,
	Status,
	Explainer,
	Logs,
	History,
	Changes,
	Replay,
	ServicePlane,
	HostConflicts,
	RoutingGuard,
	Threats,
	FleetReports,
	PolicyAdvisor,
	Capture,
	PortSupervisor,
	Drain,
	Members,
	Balancer,
	Geneve,
	ApiListeners,
	Pair>;
// clang-format on

template <typename Type>
const ConfigSection *section_of()
{
	if constexpr (requires { Type::config_section; })
		return &Type::config_section;
	return nullptr;
}

} // namespace

CoreComponents create_components(Registry &registry, Context &context)
{
	return [&]<typename... Types>(Needs<Types...>) {
		const auto all = registry.create<Types...>(context);
		return CoreComponents{std::get<PolicyComponent &>(all), std::get<ApiListeners &>(all),
				      std::get<Drain &>(all)};
	}(AllComponents());
}

ConfigSections config_sections()
{
	static const auto sections = []<typename... Types>(Needs<Types...>) {
		std::vector<const ConfigSection *> found{&aws::config_section, section_of<Types>()...};
		std::erase(found, nullptr);
		return found;
	}(AllComponents());
	return sections;
}

} // namespace neuwerk::daemon
