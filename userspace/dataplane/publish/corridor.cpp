// The controller's hold on the corridor: what corridor.h promises, over the adapters beside this file.
#include "dataplane/corridor.h"

#include "abi/gateway.h"
#include "abi/slow_path.h"
#include "path/line.h"
#include "path/parse.h"
#include "dataplane/external_addresses.h"
#include "dataplane/own_addresses.h"
#include "dataplane/publish/attach.h"
#include "dataplane/publish/blocks.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/publish/client_address.h"
#include "dataplane/publish/denials.h"
#include "dataplane/publish/flow_segments.h"
#include "dataplane/publish/frame.h"
#include "dataplane/publish/grace_period.h"
#include "dataplane/publish/kernel_tap.h"
#include "dataplane/publish/loader.h"
#include "dataplane/publish/policy_bank.h"
#include "dataplane/publish/set_map.h"
#include "policy/policy.h"
#include "policy/model/abi_address.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>

namespace neuwerk::dataplane {

struct Corridor::State {
	CorridorSpec spec;
	std::unique_ptr<Loader> loader; // null: it is in the helper
	PinnedMaps maps = {};
	std::optional<FlowSegments> segments = {};
	KernelTap tap{loader.get()};
	PortsState ports_state = {};
	BlockWriter blocks = {};
	SetMap address_sets{maps};
	std::uint32_t question_port = 0; // where questions arrive
	std::uint32_t prepared = 0;      // the generation that flip() may make active; 0: none
};

namespace {

constexpr std::uint64_t ns_per_s = 1'000'000'000;

std::uint32_t question_port(const CorridorSpec &spec)
{
	for (std::size_t i = 0; i < spec.ports.size(); i++)
		if (spec.ports[i].side != NW_SIDE_OUTSIDE)
			return static_cast<std::uint32_t>(i);
	return 0;
}

VerdictCounts sum_of_cpus(int fd)
{
	static const int cpus = libbpf_num_possible_cpus();
	std::vector<nw_verdict_count> per_cpu(static_cast<std::size_t>(cpus));
	VerdictCounts counts{};
	for (std::uint32_t verdict = 0; verdict < NW_VERDICT_COUNT; verdict++) {
		if (bpf_map_lookup_elem(fd, &verdict, per_cpu.data()) != 0)
			continue;
		for (const nw_verdict_count &count : per_cpu) {
			counts[verdict].packets += count.packets;
			counts[verdict].bytes += count.bytes;
		}
	}
	return counts;
}

} // namespace

// In neuwerkd, the helper has opened its loader before.
Result<Corridor> Corridor::open(const CorridorSpec &spec)
{
	libbpf_set_print(nullptr); // we say it in our words
	auto state =
		std::make_unique<State>(spec, helper::is_connected() ? nullptr : NW_TRY(Loader::open(spec)));
	const std::string pins = helper::pins_of(spec.bpffs);
	state->maps = NW_TRY(PinnedMaps::open(pins, MapUser::neuwerkd));
	NW_TRY(state->segments.emplace(pins, state->maps, spec.sizes, state->loader.get()).open());
	NW_TRY(state->address_sets.open());
	state->question_port = question_port(spec);
	return Corridor(std::move(state));
}

PortsState Corridor::reconcile_ports()
{
	const auto state = ask_loader(state_->loader.get(), helper::ReconcilePorts{});
	return state_->ports_state = state ? *state : PortsState{.fault = state.error().what};
}

Result<bool> Corridor::attach_loaded_programs()
{
	return ask_loader(state_->loader.get(), helper::AttachLoadedPrograms{});
}

PortsState Corridor::ports_state() const
{
	return state_->ports_state;
}

Result<> Corridor::configure(const Settings &settings)
{
	if (!std::ranges::all_of(settings.external, &Address::is_ipv4))
		return fail(ErrorKind::invalid_argument, "SNAT address: IPv6 is not translated");
	if (!settings.misses_per_second || !settings.events_per_second)
		return fail(ErrorKind::invalid_argument,
			    "a rate of 0 per second would drop every first packet");
	auto *config = state_->maps.config.as<nw_config>();
	if (settings.external.size() > NW_EXTERNAL_LIMIT || !host_services_fit(settings.host_services) ||
	    !set_own_addresses(settings.own_addresses, *config,
			       *state_->maps.ipv6_config.as<nw_ipv6_config>()))
		return fail(ErrorKind::resource_exhausted,
			    "the data ports have more addresses, SNAT addresses or host services than fit (" +
				    std::to_string(NW_OWN_ADDRESS_LIMIT) + ", " +
				    std::to_string(NW_EXTERNAL_LIMIT) + ", " +
				    std::to_string(NW_HOST_SERVICE_LIMIT) + ")");
	config->miss_interval_ns = static_cast<__u32>(ns_per_s / settings.misses_per_second);
	config->miss_burst_ns = static_cast<__u32>(std::min<std::uint64_t>(
		std::uint64_t{config->miss_interval_ns} * settings.miss_burst, UINT32_MAX));
	config->event_interval_ns = static_cast<__u32>(ns_per_s / settings.events_per_second);
	config->event_burst_ns = static_cast<__u32>(ns_per_s); // one second's worth
	config->timeouts = settings.timeouts;
	set_host_services(settings.host_services, *config, *state_->maps.host_rules.as<nw_host_rules>());
	set_external_addresses(settings.external, settings.nat, *config,
			       *state_->maps.nat_config.as<nw_nat_config>(), settings.foreign_externals,
			       settings.externals_by_next_hop);
	for (std::size_t port = 0; port < NW_PORT_LIMIT; port++)
		config->port[port].is_untranslated = settings.is_untranslated[port];
	set_exempt_networks(settings.exempt, *config);
	config->snat_mode = static_cast<__u8>(settings.snat_mode);
	return {};
}

Result<> Corridor::publish(const policy::CompiledPolicy &policy, std::uint32_t generation)
{
	if (auto prepared = prepare(policy, generation); !prepared)
		return prepared;
	return flip(generation);
}

Result<> Corridor::prepare(const policy::CompiledPolicy &policy, std::uint32_t generation)
{
	state_->prepared = 0;
	const auto decisions = policy.decisions();
	const Sizes &sizes = state_->spec.sizes;
	if (policy.node_count() > sizes.policy_nodes || decisions.size() > sizes.policy_decisions)
		return fail(ErrorKind::resource_exhausted,
			    "the policy takes " + std::to_string(policy.node_count()) + " nodes and " +
				    std::to_string(decisions.size()) + " decisions; this node has room for " +
				    std::to_string(sizes.policy_nodes) + " and " +
				    std::to_string(sizes.policy_decisions) +
				    " (dataplane.policy_nodes, dataplane.policy_decisions)");
	if (generation != this->generation() + 1)
		return fail(ErrorKind::conflict, "generation " + std::to_string(generation) +
							 " does not follow " +
							 std::to_string(this->generation()));
	if (auto filled = fill_policy_bank(state_->maps, policy, generation); !filled)
		return filled;
	state_->prepared = generation;
	return {};
}

Result<> Corridor::flip(std::uint32_t generation)
{
	if (generation == 0 || generation != state_->prepared)
		return fail(ErrorKind::conflict,
			    "generation " + std::to_string(generation) + " is not the prepared one");
	state_->prepared = 0;
	auto *active = state_->maps.policy_active.as<nw_policy_active>();
	std::atomic_ref(active->generation).store(generation, std::memory_order_release);
	return {};
}

std::uint32_t Corridor::generation() const
{
	auto *active = state_->maps.policy_active.as<nw_policy_active>();
	return std::atomic_ref(active->generation).load(std::memory_order_acquire);
}

Result<> Corridor::set_blocks(std::span<const Block> blocks)
{
	return state_->blocks.write(state_->maps, blocks);
}

SharedMemory Corridor::shared_memory() const
{
	const PinnedMaps &maps = state_->maps;
	return {maps.grants.elements<__u64>(),
		maps.config.as<nw_config>()->hash_seed,
		[state = state_.get()] { return state->segments->lines(); },
		&state_->address_sets,
		std::bind_front(external_address_of, std::cref(maps)),
		maps.slow_path.as<nw_slow_path>()};
}

PortTap *Corridor::tap()
{
	return &state_->tap;
}

void Corridor::tend_flow_table()
{
	state_->segments->tend();
}

Result<Explanation> Corridor::explain(const model::Packet &question)
{
	return explain_on(state_->question_port, question);
}

Result<Explanation> Corridor::explain_on(std::uint32_t port, const model::Packet &question)
{
	if (!question.is_of_one_family())
		return fail(ErrorKind::invalid_argument,
			    "source and destination must both be IPv4 or both be IPv6");
	// Only the side matters, and each further port would cost a run of the verifier.
	const auto &ports = state_->spec.ports;
	const auto ingress = static_cast<std::uint32_t>(
		std::ranges::find(ports, ports[port % ports.size()].side, &PortSpec::side) - ports.begin());
	std::array<std::uint8_t, 6> mac;
	std::copy_n(state_->maps.config.as<nw_config>()->port[ingress].mac, mac.size(), mac.begin());
	return explain_frame(frame_of(question, mac), ingress);
}

Result<Explanation> Corridor::explain_frame(std::span<const std::byte> frame,
					    std::optional<std::uint32_t> port)
{
	const std::uint32_t ingress = port.value_or(state_->question_port) % NW_PORT_LIMIT;
	const std::string bytes(reinterpret_cast<const char *>(frame.data()), frame.size());
	for (;;) { // again when a publish reused the half that decided, before its decision was read
		auto report = ask_loader(state_->loader.get(), helper::DryRun{bytes, ingress});
		if (!report)
			return std::unexpected(report.error());
		Explanation explanation{};
		explanation.verdict = NW_REPORT_VERDICT(report->flow_hash);
		explanation.generation = report->generation;
		explanation.decided = report->decision != NW_NO_DECISION;
		if (NW_IS_INBOUND_DECISION(report->decision)) {
			explanation.decision = {.verdict = NW_VERDICT_forwarded_in_xdp,
						.group = NW_INBOUND_GROUP,
						.rule = report->decision - NW_INBOUND_DECISION,
						.audit_group = NW_NO_GROUP,
						.audit_rule = NW_NO_RULE};
		} else if (explanation.decided) {
			const std::size_t half = report->generation & 1;
			explanation.decision = policy::decision_at(
				state_->maps.policy_decisions.elements<nw_decision>().subspan(
					half * state_->spec.sizes.policy_decisions),
				{report->decision, NW_REPORT_AUDIT(report->flow_hash)});
		}
		if (!explanation.decided || generation() == report->generation)
			return explanation;
	}
}

VerdictCounts Corridor::xdp_verdicts() const
{
	return sum_of_cpus(state_->maps.verdicts.fd());
}

VerdictCounts Corridor::poller_verdicts() const
{
	VerdictCounts counts{};
	auto *shared = state_->maps.poller_verdicts.as<nw_verdict_count>();
	for (std::size_t i = 0; i < counts.size(); i++)
		counts[i] = {std::atomic_ref(shared[i].packets).load(),
			     std::atomic_ref(shared[i].bytes).load()};
	return counts;
}

std::uint64_t Corridor::drain_denials(const TakeDenial &take) const
{
	return dataplane::drain_denials(state_->maps.denials.elements<nw_denial_set>(), take);
}

std::uint64_t Corridor::live_flow_lines() const
{
	std::uint64_t live = 0;
	for (const nw_flow_line &line : state_->segments->lines())
		live += nw_load(&line.sequence) != 0 && nw_load(&line.protocol) != NW_LINE_PROTOCOL_DEAD;
	return live;
}

Result<> Corridor::uninstall(const std::string &bpffs)
{
	libbpf_set_print(nullptr);
	std::error_code code;
	std::filesystem::directory_iterator entries(bpffs, code);
	if (code)
		return fail(ErrorKind::not_found,
			    "nothing is installed under " + bpffs + ": " + code.message());
	// A wrong path must not cost anybody a file, nor a shared directory somebody else's pins.
	if (auto sound = check_bpf_file_system(bpffs); !sound)
		return sound;
	std::vector<std::filesystem::path> pins;
	for (const auto &entry : entries)
		if (is_pin_of_ours(entry.path().filename().string()))
			pins.push_back(entry.path());
	if (auto detached = detach_all_except(bpffs, {}); !detached)
		return detached;
	for (const auto &pin : pins)
		if (!std::filesystem::remove(pin, code) && code)
			return fail(ErrorKind::unavailable,
				    "cannot remove " + pin.string() + ": " + code.message());
	std::filesystem::remove(bpffs, code); // a mount point stays, and so does what holds others' pins
	return {};
}

Corridor::Corridor(std::unique_ptr<State> state) : state_(std::move(state)) {}
Corridor::Corridor(Corridor &&) noexcept = default;
Corridor &Corridor::operator=(Corridor &&) noexcept = default;
Corridor::~Corridor() = default;

} // namespace neuwerk::dataplane
