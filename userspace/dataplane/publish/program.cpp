// Loading, attaching and test-running the XDP program over libbpf.
#include "dataplane/publish/program.h"

#include "base/log.h"
#include "dataplane/publish/bpf_error.h"
#include "dataplane/publish/interface_check.h"

#include "neuwerk.skel.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/if_link.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <memory>
#include <span>

namespace neuwerk::dataplane {

namespace {

using Object = std::unique_ptr<neuwerk_bpf, void (*)(neuwerk_bpf *)>;

bool is_accepted(std::span<const bpf_insn> program)
{
	const Fd loaded(
		bpf_prog_load(BPF_PROG_TYPE_XDP, "nw_probe", "GPL", program.data(), program.size(), nullptr));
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
bool has_sockets()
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
	return is_accepted(program);
}

Result<Object> open_object(const PinnedMaps &maps, std::uint32_t port_index, bool is_dry_run)
{
	Object object(neuwerk_bpf__open(), neuwerk_bpf__destroy);
	if (!object)
		return fail(ErrorKind::internal, "cannot open the XDP object: " + bpf_error(errno));
	object->rodata->nw_port_index = port_index;
	object->rodata->nw_segment_bits =
		static_cast<__u32>(std::countr_zero(maps.flow_table.elements<nw_flow_line>().size()));
	object->rodata->nw_is_dry_run = is_dry_run;
	object->rodata->nw_has_metadata = !is_dry_run && has_metadata();
	object->rodata->nw_has_sockets = !is_dry_run && has_sockets();
	object->rodata->nw_has_ipv6 = maps.ipv6_config.as<nw_ipv6_config>()->is_enabled != 0;
	auto &defined = object->maps;
	bpf_map__set_autocreate(defined.ipv6_neighbours, false); // the poller's
	bool ok = bpf_map__reuse_fd(defined.config, maps.config.fd()) == 0 &&
		  bpf_map__reuse_fd(defined.policy_active, maps.policy_active.fd()) == 0 &&
		  bpf_map__reuse_fd(defined.policy_nodes, maps.policy_nodes.fd()) == 0 &&
		  bpf_map__reuse_fd(defined.policy_decisions, maps.policy_decisions.fd()) == 0 &&
		  bpf_map__reuse_fd(defined.ipv6_config, maps.ipv6_config.fd()) == 0 &&
		  bpf_map__reuse_fd(defined.grants, maps.grants.fd()) == 0 &&
		  bpf_map__reuse_fd(defined.blocks, maps.blocks.fd()) == 0;
	// What a packet leaves behind is not shared with a dry run.
	if (!is_dry_run)
		ok = ok && bpf_map__reuse_fd(defined.flow_segments, maps.flow_segments.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.next_hops, maps.next_hops.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.tx_ports, maps.tx_ports.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.verdicts, maps.verdicts.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.poller_verdicts, maps.poller_verdicts.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.buckets, maps.buckets.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.events, maps.events.fd()) == 0 &&
		     bpf_map__reuse_fd(defined.denials, maps.denials.fd()) == 0;
	if (!ok)
		return fail(ErrorKind::internal,
			    "cannot hand the pinned maps to the XDP program: " + bpf_error(errno));
	return object;
}

Result<Fd> load(const Object &object)
{
	if (neuwerk_bpf__load(object.get()) == 0)
		return Fd(dup(bpf_program__fd(object->progs.xsk_def_prog)));
	if (errno == EACCES) // the verifier's word; a missing privilege is EPERM
		return fail(ErrorKind::unavailable, "the kernel's verifier refuses the XDP program: it is "
						    "older or newer than any tested one");
	return fail(bpf_error_kind(errno), "the kernel refuses the XDP program: " + bpf_error(errno));
}

bpf_link_info info_of_link(const Fd &link)
{
	bpf_link_info info{};
	__u32 bytes = sizeof(info);
	return bpf_obj_get_info_by_fd(link.get(), &info, &bytes) == 0 ? info : bpf_link_info{};
}

// The interface that a pinned link is attached to; 0 when the interface is gone.
std::uint32_t interface_of_link(const Fd &link)
{
	return info_of_link(link).xdp.ifindex;
}

std::uint32_t id_of_program(const Fd &program)
{
	bpf_prog_info info{};
	__u32 bytes = sizeof(info);
	return bpf_obj_get_info_by_fd(program.get(), &info, &bytes) == 0 ? info.id : 0;
}

std::string link_path(const std::string &directory, const PortSpec &port)
{
	return directory + "/link_" + port.interface;
}

Result<> attach_anew(const std::string &path, const PortSpec &port, const Interface &interface,
		     const Fd &program)
{
	const std::string &name = port.interface;
	LIBBPF_OPTS(bpf_link_create_opts, options,
		    .flags = port.generic ? XDP_FLAGS_SKB_MODE : XDP_FLAGS_DRV_MODE);
	const Fd link(bpf_link_create(program.get(), static_cast<int>(interface.index), BPF_XDP, &options));
	const int error = errno; // the advice asks the kernel, too
	if (!link)
		return fail(bpf_error_kind(error), "interface " + name +
							   ": cannot attach XDP: " + bpf_error(error) +
							   (port.generic ? "" : ": " + native_advice(name)));
	unlink(path.c_str()); // of an interface that is gone: another one has its name now
	if (bpf_obj_pin(link.get(), path.c_str()) != 0)
		return fail(ErrorKind::unavailable, "cannot pin " + path + ": " + bpf_error(errno));
	return {};
}

// How a program is attached now; XDP_ATTACHED_NONE where the kernel does not say.
bpf_xdp_query_opts ask_attached(const Interface &interface)
{
	bpf_xdp_query_opts attached{};
	attached.sz = sizeof(attached);
	if (bpf_xdp_query(static_cast<int>(interface.index), 0, &attached) != 0)
		attached.attach_mode = XDP_ATTACHED_NONE;
	return attached;
}

// The kernel does not change the mode of a link. Between the two the port has no program, and this host
// forwards nothing by itself; a mode that the driver refuses leaves the old one in force.
Result<> attach_in_other_mode(const std::string &path, const PortSpec &port, const Interface &interface,
			      const Fd &program)
{
	if (auto detached = detach(path); !detached)
		return detached;
	unlink(path.c_str());
	auto attached = attach_anew(path, port, interface, program);
	if (attached)
		return attached;
	PortSpec before = port;
	before.generic = !port.generic;
	if (auto restored = attach_anew(path, before, interface, program); !restored)
		log::error(restored.error().what);
	return attached;
}

} // namespace

CorridorSpec with_shared_mode(CorridorSpec spec)
{
	const bool is_generic = std::ranges::any_of(spec.ports, &PortSpec::generic);
	for (PortSpec &port : spec.ports)
		port.generic = is_generic;
	return spec;
}

Result<Fd> load_port_program(const std::string &directory, const PinnedMaps &maps,
			     const std::string &interface, std::uint32_t index)
{
	auto object = open_object(maps, index, false);
	if (!object)
		return tl::unexpected(object.error());
	bpf_map *sockets = (*object)->maps.xsks_map;
	const std::string path = directory + "/xsks_" + interface;
	const Fd pinned(bpf_obj_get(path.c_str()));
	if (pinned && bpf_map__reuse_fd(sockets, pinned.get()) != 0)
		return fail(ErrorKind::internal, "cannot reuse " + path + ": " + bpf_error(errno));
	maps.config.as<nw_config>()->port[index].meets_partial = meets_partial_checksums(interface);
	auto program = load(*object);
	if (program && index == 0 && !(*object)->rodata->nw_has_sockets)
		log::warning(
			"this kernel lets no XDP program look for sockets: connections that this host begins "
			"through a data port get no answer");
	if (program && !pinned && bpf_obj_pin(bpf_map__fd(sockets), path.c_str()) != 0)
		return fail(ErrorKind::unavailable, "cannot pin " + path + ": " + bpf_error(errno));
	return program;
}

Result<Fd> load_dry_program(const PinnedMaps &maps, std::uint32_t index)
{
	auto object = open_object(maps, index, true);
	if (!object)
		return tl::unexpected(object.error());
	return load(*object);
}

Result<> check_unoccupied(const std::string &directory, const PortSpec &port, const Interface &interface)
{
	if (auto served = check_mode(port); !served)
		return served;
	const Fd link(bpf_obj_get(link_path(directory, port).c_str()));
	if (link && interface_of_link(link) == interface.index)
		return {};
	const std::string &name = port.interface;
	if (const bpf_xdp_query_opts attached = ask_attached(interface);
	    attached.attach_mode != XDP_ATTACHED_NONE)
		return fail(
			ErrorKind::conflict,
			"interface " + name + ": another XDP program is attached (id " +
				std::to_string(attached.prog_id ? attached.prog_id : attached.skb_prog_id) +
				"): `ip link set dev " + name + " xdp off; ip link set dev " + name +
				" xdpgeneric off`");
	return {};
}

bool remove_default_program(const std::string &directory, const PortSpec &port, const Interface &interface)
{
	const Fd link(bpf_obj_get(link_path(directory, port).c_str()));
	if (!link || interface_of_link(link) == interface.index)
		return false; // a port that never was ours, or that has our program
	const bpf_xdp_query_opts attached = ask_attached(interface);
	const Fd program(bpf_prog_get_fd_by_id(attached.prog_id ? attached.prog_id : attached.skb_prog_id));
	bpf_prog_info info{};
	__u32 bytes = sizeof(info);
	return attached.attach_mode != XDP_ATTACHED_NONE && program &&
	       bpf_obj_get_info_by_fd(program.get(), &info, &bytes) == 0 &&
	       std::string_view(info.name) == "xsk_def_prog" &&
	       bpf_xdp_detach(static_cast<int>(interface.index),
			      attached.attach_mode == XDP_ATTACHED_SKB ? XDP_FLAGS_SKB_MODE
								       : XDP_FLAGS_DRV_MODE,
			      nullptr) == 0;
}

Result<> attach(const std::string &directory, const PortSpec &port, const Interface &interface,
		const Fd &program)
{
	const std::string path = link_path(directory, port);
	const Fd link(bpf_obj_get(path.c_str()));
	Result<> attached;
	const bool is_there = link && interface_of_link(link) == interface.index;
	if (is_there && info_of_link(link).prog_id == id_of_program(program))
		return {};
	if (!is_there) {
		attached = attach_anew(path, port, interface, program);
	} else if (ask_attached(interface).attach_mode ==
		   (port.generic ? XDP_ATTACHED_DRV : XDP_ATTACHED_SKB)) {
		attached = attach_in_other_mode(path, port, interface, program);
	} else if (bpf_link_update(link.get(), program.get(), nullptr) != 0) {
		attached = fail(ErrorKind::unavailable,
				"interface " + port.interface +
					": cannot exchange the XDP program: " + bpf_error(errno));
	}
	if (attached) // only now: some drivers take frames from others only while they have a program
		for (const std::string &loss : find_losses(port, interface))
			log::warning(loss);
	return attached;
}

Result<> detach(const std::string &path)
{
	const Fd link(bpf_obj_get(path.c_str()));
	const bool is_interface_gone = link && interface_of_link(link) == 0;
	if (!link || (!is_interface_gone && bpf_link_detach(link.get()) != 0))
		return fail(bpf_error_kind(errno), "cannot detach " + path + ": " + bpf_error(errno));
	return {};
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
