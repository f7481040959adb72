// Gives the poller its view of the pinned maps, and reads the ring buffer `events` with libbpf.
#include "dataplane/poller/maps.h"

#include "abi/version.h"
#include "base/accounts/accounts.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/flow_lines.h"
#include "dataplane/maps/maps.h"
#include "policy/sets/tables/set_file.h"

#include <bpf/libbpf.h>
#include <fcntl.h>

#include <cerrno>
#include <cstdarg>
#include <cstring>
#include <utility>

namespace neuwerk::dataplane {

namespace {

Result<> map_lines(const std::string &directory, FlowLines &lines, std::uint64_t count)
{
	while (lines.lines().size() < count) {
		const std::string name = segment_name(lines.next_segment());
		const auto segment = Map::open(directory + "/" + name);
		if (!segment)
			return std::unexpected(segment.error());
		if (!lines.append(segment->fd()))
			return fail(ErrorKind::resource_exhausted,
				    text("cannot map ", directory, "/", name,
					 " into memory: ", std::strerror(errno)));
	}
	return {};
}

Result<> check_version(const nw_config &config, std::size_t first_line_count)
{
	if (config.abi_version == 0)
		return fail(ErrorKind::unavailable,
			    "the config map is empty: neuwerkd has not configured it yet");
	if (config.abi_version != NW_ABI_VERSION)
		return fail(ErrorKind::corrupt,
			    text("the pinned maps are version ", config.abi_version, ", this poller speaks ",
				 NW_ABI_VERSION, ": upgrade both programs"));
	if ((config.flow_line_mask + std::uint64_t{1}) % first_line_count != 0 || config.port_count == 0 ||
	    config.port_count > NW_PORT_LIMIT)
		return fail(ErrorKind::corrupt, "the config map contradicts the flow table or names no port");
	return {};
}

// Every failure is reported by its caller, in our words.
int silence(libbpf_print_level, const char *, va_list)
{
	return 0;
}

int on_ring_element(void *context, void *data, size_t bytes)
{
	if (bytes == sizeof(nw_event))
		(*static_cast<std::function<void(const nw_event &)> *>(context))(
			*static_cast<nw_event *>(data));
	return 0;
}

struct FreeRing {
	void operator()(ring_buffer *ring) const
	{
		ring_buffer__free(ring);
	}
};

} // namespace

struct Maps::State {
	PinnedMaps maps;
	Fd directory; // Only root may search the directories above it.
	std::optional<FlowLines> lines;
	std::optional<sets::SetFile> set_file;
	DataplaneMemory memory;
	std::function<void(const nw_event &)> on_event;
	std::unique_ptr<ring_buffer, FreeRing> ring;
};

Maps::Maps(std::unique_ptr<State> state) : state_(std::move(state)) {}
Maps::Maps(Maps &&) noexcept = default;
Maps::~Maps() = default;

Result<Maps> Maps::open(const std::string &directory, const std::string &run_directory)
{
	libbpf_set_print(silence);
	auto opened = PinnedMaps::open(directory, MapUser::poller);
	if (!opened)
		return std::unexpected(opened.error());
	auto state = std::make_unique<State>();
	const PinnedMaps &maps = state->maps = std::move(*opened);
	auto *config = maps.config.as<nw_config>();
	const auto denials = maps.denials.elements<nw_denial_set>();
	// FlowLines maps the first segment again, next to the others.
	const std::size_t first_count =
		std::exchange(state->maps.flow_table, {}).elements<nw_flow_line>().size();
	if (denials.size() < NW_DENIAL_SETS)
		return fail(ErrorKind::corrupt, text(directory, "/denials: no row for the poller"));
	if (auto sound = check_version(*config, first_count); !sound)
		return std::unexpected(sound.error());
	FlowLines &lines = state->lines.emplace(first_count);
	state->directory = Fd(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
	const auto map_more = [pins = text("/proc/self/fd/", state->directory.get()),
			       &lines](std::uint32_t count) {
		const auto mapped = map_lines(pins, lines, count);
		if (!mapped)
			log::error("flow table: " + mapped.error().what);
		return mapped.has_value();
	};
	if (auto mapped = map_lines(directory, lines, config->flow_line_mask + std::uint64_t{1}); !mapped)
		return std::unexpected(mapped.error());
	const ActingAs owner(owner_of_directory(run_directory));
	state->memory = {config,
			 maps.policy_active.as<nw_policy_active>(),
			 maps.policy_nodes.elements<nw_policy_node>(),
			 maps.policy_decisions.elements<nw_decision>(),
			 lines.room(),
			 maps.next_hops.elements<nw_next_hop>(),
			 denials.last(NW_DENIAL_SETS),
			 maps.grants.elements<__u64>(),
			 config,
			 map_more,
			 maps.ipv6_config.as<nw_ipv6_config>(),
			 maps.host_rules.as<nw_host_rules>(),
			 maps.proxy_config.as<nw_proxy_config>(),
			 maps.flow_tags.elements<__u64>(),
			 state->set_file.emplace(sets::SetFile::open_for_reading(run_directory)).tables(),
			 maps.gateway_policy.elements<nw_gateway_policy>(),
			 maps.nat_config.as<nw_nat_config>(),
			 maps.slow_path.as<nw_slow_path>()};
	return Maps(std::move(state));
}

const DataplaneMemory &Maps::memory() const
{
	return state_->memory;
}

std::span<nw_next_hop> Maps::hops() const
{
	return state_->maps.next_hops.elements<nw_next_hop>();
}

std::span<nw_address> Maps::ipv6_neighbours() const
{
	return state_->maps.ipv6_neighbours.elements<nw_address>();
}

std::span<nw_verdict_count> Maps::verdicts() const
{
	return state_->maps.poller_verdicts.elements<nw_verdict_count>();
}

Result<> Maps::watch_events(std::function<void(const nw_event &)> on_event)
{
	state_->on_event = std::move(on_event);
	state_->ring.reset(
		ring_buffer__new(state_->maps.events.fd(), on_ring_element, &state_->on_event, nullptr));
	if (!state_->ring)
		return fail(ErrorKind::internal,
			    text("cannot read the ring buffer events: ", std::strerror(errno)));
	return {};
}

void Maps::read_events()
{
	ring_buffer__consume(state_->ring.get());
}

int Maps::frame_rings_fd() const
{
	return state_->maps.frame_rings.fd();
}

int Maps::frames_fd() const
{
	return state_->maps.frames.fd();
}

int Maps::events_fd() const
{
	return state_->maps.events.fd();
}

} // namespace neuwerk::dataplane
