// Opens the pinned maps and the ports, and answers the requests for them.
#include "dataplane/publish/loader.h"

#include "abi/capture.h"
#include "abi/version.h"
#include "base/log.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/clear_flow_tags.h"
#include "dataplane/publish/flow_segments.h"
#include "dataplane/publish/host_requests.h"
#include "dataplane/publish/set_map.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <sys/random.h>

#include <algorithm>
#include <bit>
#include <filesystem>

namespace neuwerk::dataplane {

namespace {

Result<> check_spec(const CorridorSpec &spec)
{
	if (spec.ports.empty() || spec.ports.size() > NW_PORT_LIMIT)
		return fail(ErrorKind::invalid_argument,
			    "an appliance has 1 to " + std::to_string(NW_PORT_LIMIT) + " ports, not " +
				    std::to_string(spec.ports.size()));
	if (!std::has_single_bit(spec.sizes.flow_lines))
		return fail(ErrorKind::invalid_argument,
			    "flow_lines: " + std::to_string(spec.sizes.flow_lines) +
				    " is not a power of two");
	return {};
}

// A fresh config map gets its identity once.
Result<> claim(nw_config *config)
{
	if (config->abi_version == NW_ABI_VERSION)
		return {};
	if (getrandom(&config->hash_seed, sizeof(config->hash_seed), 0) != sizeof(config->hash_seed))
		return fail(ErrorKind::internal, "no randomness for the hash seed: " + bpf_error(errno));
	config->abi_version = NW_ABI_VERSION;
	return {};
}

// Whether an earlier start has left something that packets depend on.
bool is_installed(const std::string &bpffs)
{
	std::error_code code;
	return std::ranges::any_of(std::filesystem::directory_iterator(bpffs, code), [](const auto &entry) {
		const std::string name = entry.path().filename().string();
		return name == "config" || name.starts_with("link_");
	});
}

} // namespace

Result<std::unique_ptr<Loader>> Loader::open(const CorridorSpec &spec)
{
	libbpf_set_print(nullptr);
	NW_TRY(check_spec(spec));
	const bool is_first = !is_installed(spec.bpffs);
	auto loader = std::make_unique<Loader>(spec);
	const auto opened = loader->open_all();
	if (opened)
		return loader;
	loader.reset();
	if (is_first)
		(void)Corridor::uninstall(spec.bpffs);
	return std::unexpected(opened.error());
}

Result<> Loader::open_all()
{
	const Sizes &sizes = spec_.sizes;
	NW_TRY(ports_.check()); // before anything is created
	NW_TRY(drop_other_version(spec_.bpffs));
	maps_ = NW_TRY(open_pinned_maps(spec_.bpffs, sizes));
	auto *config = maps_.config.as<nw_config>();
	NW_TRY(claim(config));
	clear_flow_tags(maps_.flow_tags.elements<__u64>());
	NW_TRY(FlowSegments(spec_.bpffs, maps_, sizes, this).open());
	maps_.slow_path.as<nw_slow_path>()->flow_lines_max = static_cast<__u32>(std::min<std::uint64_t>(
		sizes.flow_lines_max, std::uint64_t{sizes.flow_lines} * NW_FLOW_SEGMENTS));
	config->policy_node_limit = sizes.policy_nodes;
	config->policy_decision_limit = sizes.policy_decisions;
	maps_.ipv6_config.as<nw_ipv6_config>()->is_enabled = spec_.forwards_ipv6;
	NW_TRY(ports_.open(maps_));
	if (auto links = record_host_requests(maps_))
		host_request_links_ = std::move(*links);
	else
		log::info("unconnected UDP sockets of this host get no replies through a data port: " +
			  links.error().what);
	config->port_count = static_cast<std::uint8_t>(spec_.ports.size());
	return {};
}

Result<PortsState> Loader::answer(const helper::ReconcilePorts &)
{
	return ports_.reconcile(maps_);
}

Result<bool> Loader::answer(const helper::AttachLoadedPrograms &)
{
	return ports_.attach_loaded_programs(maps_);
}

Result<> Loader::answer(const helper::CreateFlowSegment &request)
{
	const std::uint64_t first_line = std::uint64_t{request.number} * spec_.sizes.flow_lines;
	if (request.number == 0 || request.number >= NW_FLOW_SEGMENTS ||
	    first_line >= spec_.sizes.flow_lines_max)
		return fail(ErrorKind::forbidden, "the flow table has no such segment");
	NW_TRY(create_flow_segment(spec_.bpffs + "/" + segment_name(request.number), spec_.sizes.flow_lines));
	return {};
}

Result<Fd> Loader::answer(const helper::OpenSetArray &) const
{
	return open_set_array(maps_);
}

Result<Fd> Loader::answer(const helper::CreateSetArray &request) const
{
	return create_set_array(request.node_count);
}

Result<helper::DryRunReport> Loader::answer(const helper::DryRun &request)
{
	const std::uint32_t ingress = request.port % NW_PORT_LIMIT;
	Fd &program = dry_programs_[ingress];
	if (const std::scoped_lock lock(dry_program_loading_); !program)
		program = NW_TRY(load_dry_program(maps_, ingress));
	const nw_handoff report = NW_TRY(ask(program, std::as_bytes(std::span(request.frame))));
	return helper::DryRunReport{report.flow_hash, report.generation, report.decision};
}

Result<helper::CaptureBuffers> Loader::answer(const helper::StartCapture &)
{
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
	helper::CaptureBuffers buffers{
		Fd(bpf_map_create(BPF_MAP_TYPE_ARRAY, "capture_control", sizeof(__u32),
				  sizeof(nw_capture_control), 1, &options)),
		Fd(bpf_map_create(BPF_MAP_TYPE_RINGBUF, "capture_ring", 0, 0, capture_ring_bytes, nullptr))};
	if (!buffers.control || !buffers.ring)
		return bpf_failure("create the capture buffer");
	NW_TRY(ports_.start_capture(maps_, {buffers.control.get(), buffers.ring.get()}));
	return buffers;
}

Result<> Loader::answer(const helper::StopCapture &)
{
	ports_.stop_capture();
	return {};
}

Result<bool> Loader::answer(const helper::IsCapturing &) const
{
	return ports_.is_capturing();
}

} // namespace neuwerk::dataplane
