// Sets up the tunnel, repairs it every second, and reports its state.
#include "features/geneve/geneve.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/netlink/rules.h"
#include "base/netlink/tables.h"
#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "controller/host/host.h"
#include "dataplane/nic/attachments.h"
#include "dataplane/nic/nic.h"
#include "features/geneve/device.h"
#include "features/geneve/geneve_config.h"
#include "features/geneve/programs.h"

#include <netinet/in.h>

namespace neuwerk::daemon {

namespace {

constexpr Duration tunnel_repair_period = std::chrono::seconds(1);
// The balancer carries 8,500 bytes, but no path MTU discovery works through it. TCP is therefore clamped to
// what passes an internet gateway.
constexpr std::uint32_t tunnel_mtu_bytes = 1500, least_underlay_mtu_bytes = 1280;

Result<std::uint32_t> read_underlay_mtu(const std::string &interface)
{
	return dataplane::read_setting(interface, dataplane::setting_mtu)
		.and_then([](const std::string &mtu) { return parse_number(mtu, UINT32_MAX); })
		.transform([](std::uint64_t mtu) { return static_cast<std::uint32_t>(mtu); });
}

Result<std::uint32_t> ensure_tunnel_device(const GeneveConfig &config)
{
	// The interface can exist before its underlay does.
	const std::uint32_t underlay_bytes = read_underlay_mtu(config.interface).value_or(UINT32_MAX);
	return geneve::ensure_device(
		std::min(tunnel_mtu_bytes,
			 std::max(underlay_bytes, least_underlay_mtu_bytes) - NW_GENEVE_OVERHEAD_MAX_BYTES));
}

__u32 copy_networks(const std::vector<Network> &networks, std::span<nw_geneve_network> out)
{
	std::ranges::transform(networks, out.begin(), [](const Network &network) {
		return nw_geneve_network{htonl(network.address.to_ipv4()),
					 htonl(~0U << (32 - network.length))};
	});
	return static_cast<__u32>(networks.size());
}

// The addresses of the underlay come first, in the kernel's order.
Result<> add_own_addresses(nw_geneve_settings &settings)
{
	std::vector<nw_geneve_own> all;
	const auto listed = netlink::ask(
		{RTM_GETADDR, NLM_F_DUMP, ifaddrmsg{.ifa_family = AF_INET}},
		[&](const netlink::Message &entry) {
			const std::uint32_t ifindex = entry.body<ifaddrmsg>().ifa_index;
			if (ifindex != settings.tunnel_ifindex)
				all.push_back({entry.attributes<ifaddrmsg>().u32(IFA_LOCAL), ifindex});
		});
	if (!listed || *listed != 0)
		return std::unexpected(listed ? system_error("list", "the addresses", *listed)
					      : listed.error());
	const auto others = std::ranges::stable_partition(
		all, [&](const nw_geneve_own &own) { return own.ifindex == settings.underlay_ifindex; });
	if (others.begin() == all.begin())
		return fail(ErrorKind::unavailable,
			    "the interface of the tunnel packets has no IPv4 address yet");
	all.resize(std::min<std::size_t>(all.size(), NW_GENEVE_OWN_LIMIT));
	for (nw_geneve_own own : all) {
		own.ifindex =
			own.ifindex == netlink::loopback_ifindex ? settings.underlay_ifindex : own.ifindex;
		settings.own[settings.own_count++] = own;
	}
	return {};
}

Result<nw_geneve_settings> read_tunnel_settings(const GeneveConfig &config, std::uint32_t tunnel_ifindex)
{
	nw_geneve_settings settings{.tunnel_ifindex = tunnel_ifindex,
				    .underlay_ifindex = netlink::ifindex_of(config.interface),
				    .endpoint_hold_s = config.endpoint_hold_s};
	if (settings.underlay_ifindex == 0)
		return fail(ErrorKind::not_found, text("interface ", config.interface, " does not exist"));
	settings.source_count = copy_networks(config.sources, settings.source);
	settings.client_count = copy_networks(config.clients, settings.client);
	return add_own_addresses(settings).transform([&] { return settings; });
}

Result<> check_underlay(const std::string &interface)
{
	if (const auto nic = dataplane::inspect_nic(interface); nic && !nic->is_ethernet)
		return fail(ErrorKind::invalid_argument,
			    text("balancer.geneve.interface: ", interface, " is not an Ethernet interface"));
	return {};
}

// A strict filter would drop what the client networks send to the host directly, since their routes use the
// tunnel. The kernel takes the higher of the two settings, and 2 is the loose filter.
Result<> loosen_reverse_path_filter(Files &files, const Config &config)
{
	const auto path_of = [](const std::string &name) {
		return text("/proc/sys/net/ipv4/conf/", name, "/rp_filter");
	};
	const std::string own = path_of(config.of<GeneveConfig>().interface);
	if (!std::max(files.read(own).value_or(""), files.read(path_of("all")).value_or("")).starts_with('1'))
		return {};
	log::info("setting " + own + " to 2, because the client networks are routed through the tunnel");
	return HostBefore(files, config.paths.state, true).change(own, "2").transform([](bool) {});
}

} // namespace

const ConfigSection Geneve::config_section{geneve_keys, [](const Config &config) {
						   return check_underlay(config.of<GeneveConfig>().interface);
					   }};

bool Geneve::is_on() const
{
	return context_.config.of<GeneveConfig>().is_on();
}

// The address and the routes must exist before the other components read the data ports.
Result<> Geneve::start(Phase phase)
{
	if (is_on() && phase == Phase::restore) {
		repair();
		context_.loop.every(tunnel_repair_period, [this] { repair(); });
	}
	return {};
}

void Geneve::repair()
{
	if (context_.startup.is_stopping)
		return;
	const Result<> outcome = helper::call(helper::SetUpTunnel{});
	const std::string fault = outcome ? "" : outcome.error().what;
	if (fault != fault_)
		outcome ? log::info("geneve: the tunnel works again") : log::warning("geneve: " + fault);
	fault_ = fault;
}

// Drops only warn: a client can cause them, and the balancer would then take every node out.
void Geneve::add_checks(Checks &checks) const
{
	if (!is_on())
		return;
	if (!fault_.empty())
		return checks.push_back({"geneve", false, fault_});
	const geneve::Counters counters = geneve::read_counters(helper::pins_of(context_.config.paths.bpffs));
	const std::string drops =
		geneve::describe_recent_drops(counters, context_.clock.now().time_since_epoch());
	const std::string traffic = text(counters[NW_GENEVE_received].packets, " packets received and ",
					 counters[NW_GENEVE_sent].packets, " sent on ",
					 context_.config.of<GeneveConfig>().interface);
	checks.push_back({.name = "geneve",
			  .ok = true,
			  .detail = drops.empty() ? traffic : drops,
			  .is_warning = !drops.empty()});
}

void Geneve::add_metrics(MetricsPage &page) const
{
	if (!is_on())
		return;
	const geneve::Counters counters = geneve::read_counters(helper::pins_of(context_.config.paths.bpffs));
	page.family("geneve_packets_total", MetricType::counter, "Packets of the GENEVE tunnel, by outcome.");
	for (std::size_t outcome = 0; outcome < counters.size(); outcome++)
		page.add(static_cast<double>(counters[outcome].packets),
			 {{"outcome", geneve::outcome_names[outcome]}});
}

// The routes come last. Without the egress filter, they would cut the host off from the client networks.
Result<> set_up_geneve(const Config &whole, Files &files, geneve::Programs &programs)
{
	const auto &config = whole.of<GeneveConfig>();
	const auto settings =
		NW_TRY(check_underlay(config.interface)
			       .and_then([&] { return ensure_tunnel_device(config); })
			       .and_then(std::bind_front(read_tunnel_settings, std::cref(config))));
	const std::uint32_t tunnel = settings.tunnel_ifindex;
	if (dataplane::tc_program_id(tunnel) == 0) // The clients would reach the host unfiltered.
		return fail(ErrorKind::unavailable,
			    "the packet pipeline is not attached to " NW_GENEVE_INTERFACE " yet");
	NW_TRY(geneve::set_address(tunnel, ipv4(ntohl(settings.own[0].address_be))));
	NW_TRY(programs.attach(settings));
	NW_TRY(loosen_reverse_path_filter(files, whole));
	return geneve::set_routes(tunnel, config.clients);
}

Result<> prepare_geneve(const Config &config)
{
	const auto &tunnel = config.of<GeneveConfig>();
	return tunnel.is_on() ? ensure_tunnel_device(tunnel).transform([](std::uint32_t) {})
			      : uninstall_geneve(config);
}

Result<> uninstall_geneve(const Config &config)
{
	if (!geneve::has_device() && !geneve::has_pins(config.paths.bpffs))
		return {};
	NW_TRY(geneve::remove_device());
	return geneve::remove_programs(config.paths.bpffs);
}

} // namespace neuwerk::daemon
