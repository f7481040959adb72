// Loading and test-running the programs over libbpf.
#include "dataplane/publish/program.h"

#include "base/log.h"
#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/bpf_info.h"
#include "dataplane/publish/attach.h"

#include "generic.skel.h"
#include "neuwerk.skel.h"
#include "tc_capture.skel.h"
#include "xdp_capture.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <memory>
#include <span>

namespace neuwerk::dataplane {

namespace {

using Object = std::unique_ptr<neuwerk_bpf, void (*)(neuwerk_bpf *)>;
template <typename Skeleton>
using Opened = std::unique_ptr<Skeleton, void (*)(Skeleton *)>;

bool is_accepted(std::span<const bpf_insn> program, bpf_prog_type type = BPF_PROG_TYPE_XDP)
{
	const Fd loaded(bpf_prog_load(type, "nw_probe", "GPL", program.data(), program.size(), nullptr));
	return static_cast<bool>(loaded);
}

// Asked by loading a program of one call, since libbpf 1.1 does not know the words with which newer kernels
// refuse it (seen: a 6.18.44 of cloud machines). Where nothing can be loaded at all, the real program says
// why.
bool has_metadata()
{
	const std::array<bpf_insn, 4> program{{
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_2},
		{.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_xdp_adjust_meta},
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_PASS},
		{.code = BPF_JMP | BPF_EXIT},
	}};
	return is_accepted(program);
}

// The same for the search for a socket, which takes five registers and gives the reference back.
bool has_sockets(bpf_prog_type type)
{
	const std::array<bpf_insn, 13> program{{
		{.code = BPF_ST | BPF_MEM | BPF_DW, .dst_reg = BPF_REG_10, .off = -16},
		{.code = BPF_ST | BPF_MEM | BPF_DW, .dst_reg = BPF_REG_10, .off = -8},
		{.code = BPF_ALU64 | BPF_MOV | BPF_X, .dst_reg = BPF_REG_2, .src_reg = BPF_REG_10},
		{.code = BPF_ALU64 | BPF_ADD | BPF_K, .dst_reg = BPF_REG_2, .imm = -16},
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_3, .imm = 12},
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_4, .imm = -1},
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_5},
		{.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_skc_lookup_tcp},
		{.code = BPF_JMP | BPF_JEQ | BPF_K, .dst_reg = BPF_REG_0, .off = 2},
		{.code = BPF_ALU64 | BPF_MOV | BPF_X, .dst_reg = BPF_REG_1, .src_reg = BPF_REG_0},
		{.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_sk_release},
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_PASS},
		{.code = BPF_JMP | BPF_EXIT},
	}};
	return is_accepted(program, type);
}

// Gives the XDP or the tc object its constants and the pinned maps.
template <typename Skeleton>
Result<> connect(Skeleton *object, const PinnedMaps &maps, std::uint32_t port_index, bool is_dry_run,
		 const CaptureMaps *capture = nullptr)
{
	if (!object)
		return fail(ErrorKind::internal, "cannot open the XDP object: " + bpf_error(errno));
	if constexpr (requires { object->rodata->nw_port_index; })
		object->rodata->nw_port_index = port_index;
	object->rodata->nw_segment_bits =
		static_cast<__u32>(std::countr_zero(maps.flow_table.elements<nw_flow_line>().size()));
	object->rodata->nw_has_sockets =
		!is_dry_run && has_sockets(bpf_program__type(bpf_object__next_program(object->obj, nullptr)));
	if (!is_dry_run && !capture && port_index == 0 && !object->rodata->nw_has_sockets)
		log::warning(
			"this kernel lets no XDP program look for sockets: connections that this host begins "
			"through a data port get no answer");
	object->rodata->nw_has_ipv6 = maps.ipv6_config.as<nw_ipv6_config>()->is_enabled != 0;
	for (const MapRow &row : map_table())
		if ((row.programs == Programs::all || (row.programs == Programs::ports && !is_dry_run)) &&
		    bpf_map__reuse_fd(bpf_object__find_map_by_name(object->obj, row.name),
				      (maps.*row.member).fd()) != 0)
			return fail(ErrorKind::internal,
				    "cannot hand the pinned maps to the XDP program: " + bpf_error(errno));
	if constexpr (requires { object->maps.capture_ring; })
		if (bpf_map__reuse_fd(object->maps.capture_control, capture->control_fd) != 0 ||
		    bpf_map__reuse_fd(object->maps.capture_ring, capture->ring_fd) != 0)
			return fail(ErrorKind::internal,
				    "cannot reuse the capture maps: " + bpf_error(errno));
	return {};
}

Result<Fd> load(bpf_object *object, const bpf_program *program)
{
	if (bpf_object__load(object) == 0)
		return Fd(dup(bpf_program__fd(program)));
	if (errno == EACCES) // the verifier's word; a missing privilege is EPERM
		return fail(ErrorKind::unavailable, "the kernel's verifier refuses the XDP program: it is "
						    "older or newer than any tested one");
	return fail(bpf_error_kind(errno), "the kernel refuses the XDP program: " + bpf_error(errno));
}

// Returns whether a loaded program has exactly these constants.
bool has_constants(const Fd &program, std::span<const std::byte> constants)
{
	constexpr std::size_t map_limit_count = 64; // MAX_USED_MAPS of Linux
	std::array<__u32, map_limit_count> ids{};
	bpf_prog_info info{.nr_map_ids = ids.size(), .map_ids = std::bit_cast<__u64>(ids.data())};
	__u32 bytes = sizeof(info);
	if (!program || bpf_obj_get_info_by_fd(program.get(), &info, &bytes) != 0)
		return false;
	return std::ranges::any_of(ids, [&](__u32 id) {
		const Fd map(bpf_map_get_fd_by_id(id));
		const auto shape = info_of<bpf_map_info>(map.get());
		const __u32 key = 0;
		std::vector<std::byte> value(constants.size());
		return std::string_view(shape.name).ends_with(".rodata") &&
		       shape.value_size == value.size() &&
		       bpf_map_lookup_elem(map.get(), &key, value.data()) == 0 &&
		       std::ranges::equal(value, constants);
	});
}

// Returns `attached` if it was loaded from the same object, with the same constants and shared maps.
template <typename Skeleton>
Result<Fd> load_unless_same(Skeleton &object, const bpf_program *program, Fd attached)
{
	std::size_t bytes = 0;
	const auto *elf = static_cast<const char *>(Skeleton::elf_bytes(&bytes));
	std::string identity = text(std::hash<std::string_view>()({elf, bytes}));
	for (const bpf_map *map = nullptr; (map = bpf_object__next_map(object.obj, map));)
		identity += text(' ', info_of<bpf_map_info>(bpf_map__fd(map)).id);
	object.rodata->nw_identity = std::hash<std::string>()(identity);
	const void *constants = bpf_map__initial_value(object.maps.rodata, &bytes);
	if (has_constants(attached, {static_cast<const std::byte *>(constants), bytes}))
		return attached;
	return load(object.obj, program);
}

template <typename Skeleton>
Result<Fd> load_generic_program(const PortPrograms &programs, Fd attached)
{
	const Opened<Skeleton> object(Skeleton::open(), Skeleton::destroy);
	NW_TRY(connect(object.get(), programs.maps, 0, false, programs.capture));
	object->rodata->nw_has_short_path = !programs.spec.starts_quickly;
	return load_unless_same(*object, object->progs.nw_generic, std::move(attached));
}

template <typename Skeleton>
Result<Fd> load_native_program(const PortPrograms &programs, const std::string &interface,
			       std::uint32_t index, ProgramKind kind)
{
	const Opened<Skeleton> object(Skeleton::open(), Skeleton::destroy);
	NW_TRY(connect(object.get(), programs.maps, index, false, programs.capture));
	object->rodata->nw_has_short_path = !programs.spec.starts_quickly;
	object->rodata->nw_has_metadata = has_metadata();
	object->rodata->nw_is_multi_buffer = kind == ProgramKind::multi_buffer;
	if (kind == ProgramKind::multi_buffer) // It cannot share the devmap: see nw_send.
		bpf_program__set_flags(object->progs.xsk_def_prog, BPF_F_XDP_HAS_FRAGS);
	else if (bpf_map__reuse_fd(object->maps.tx_ports, programs.maps.tx_ports.fd()) != 0)
		return fail(ErrorKind::internal, "cannot reuse tx_ports: " + bpf_error(errno));
	const std::string path = pin_path(programs.spec.bpffs, "xsks_", interface);
	bpf_map *definition = object->maps.xsks_map;
	Fd sockets(bpf_obj_get(path.c_str()));
	const bool is_pinned = static_cast<bool>(sockets);
	if (!is_pinned)
		sockets = Fd(bpf_map_create(BPF_MAP_TYPE_XSKMAP, bpf_map__name(definition), sizeof(__u32),
					    sizeof(__u32), bpf_map__max_entries(definition), nullptr));
	if (!sockets || bpf_map__reuse_fd(definition, sockets.get()) != 0)
		return fail(bpf_error_kind(errno), "cannot open " + path + ": " + bpf_error(errno));
	auto program = load_unless_same(*object, object->progs.xsk_def_prog,
					native_program(programs.spec.bpffs, interface));
	if (program && !is_pinned && bpf_obj_pin(sockets.get(), path.c_str()) != 0)
		return fail(ErrorKind::unavailable, "cannot pin " + path + ": " + bpf_error(errno));
	return program;
}

} // namespace

void PortPrograms::load_generic_in_background()
{
	coming = std::async(std::launch::async,
			    [this] { return load_generic_program<generic_bpf>(*this, Fd()); });
}

bool PortPrograms::is_loading() const
{
	return coming.valid() && coming.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
}

Result<Fd> PortPrograms::load(const std::string &interface, std::uint32_t index, ProgramKind kind)
{
	if (kind != ProgramKind::generic)
		return capture ? load_native_program<xdp_capture_bpf>(*this, interface, index, kind)
			       : load_native_program<neuwerk_bpf>(*this, interface, index, kind);
	if (coming.valid())
		generic = coming.get();
	else if (!generic)
		generic = capture ? load_generic_program<tc_capture_bpf>(*this, Fd())
				  : load_generic_program<generic_bpf>(*this,
								      generic_program(spec.bpffs, interface));
	return generic.transform([](const Fd &program) { return Fd(dup(program.get())); });
}

Result<Fd> load_dry_program(const PinnedMaps &maps, std::uint32_t index)
{
	const Object object(neuwerk_bpf__open(), neuwerk_bpf__destroy);
	return connect(object.get(), maps, index, true).and_then([&] {
		object->rodata->nw_is_dry_run = true;
		return load(object->obj, object->progs.xsk_def_prog);
	});
}

Result<nw_handoff> ask(const Fd &dry_program, std::span<const std::byte> frame)
{
	std::array<std::byte, 4096> out{};
	LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = frame.data(), .data_out = out.data(),
		    .data_size_in = static_cast<__u32>(frame.size()), .data_size_out = out.size(),
		    .repeat = 1);
	if (bpf_prog_test_run_opts(dry_program.get(), &run) != 0)
		return fail(ErrorKind::internal, "cannot run the dry XDP program: " + bpf_error(errno));
	nw_handoff report{};
	if (run.data_size_out >= sizeof(report))
		std::memcpy(&report, out.data(), sizeof(report));
	if (report.magic != NW_HANDOFF_REPORT)
		return fail(ErrorKind::internal, "the dry XDP program left no report");
	return report;
}

} // namespace neuwerk::dataplane
