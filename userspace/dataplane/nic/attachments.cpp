// Implements attachments.h with libbpf.
#include "dataplane/nic/attachments.h"

#include "base/fd.h"
#include "base/text.h"
#include "dataplane/nic/link_properties.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/if_link.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t filter_priority = 1;              // before all other filters
constexpr std::uint32_t filter_handle = 0x6e77;           // "nw"
constexpr std::uint32_t spare_handle = filter_handle + 1; // serves the port while the filter moves

bpf_tc_hook ingress_of(std::uint32_t ifindex)
{
	// libbpf would print every refusal of the kernel, also that a filter does not exist.
	[[maybe_unused]] static const auto former_printer = libbpf_set_print(nullptr);
	bpf_tc_hook hook;
	std::memset(&hook, 0, sizeof(hook)); // libbpf checks the padding too.
	hook.sz = sizeof(hook);
	hook.ifindex = static_cast<int>(ifindex);
	hook.attach_point = BPF_TC_INGRESS;
	return hook;
}

std::unexpected<Error> tc_failure(const char *action, int error)
{
	const bool is_unknown = error == ENOENT || error == EOPNOTSUPP;
	const char *hint = is_unknown ? ": the kernel needs the modules sch_ingress and cls_bpf" : "";
	return fail(error == EPERM ? ErrorKind::forbidden : ErrorKind::unavailable,
		    text("cannot ", action, " the tc filter: ", std::strerror(error), hint));
}

Result<> add_filter(const bpf_tc_hook &hook, std::uint32_t handle, int program_fd)
{
	LIBBPF_OPTS(bpf_tc_opts, filter, .prog_fd = program_fd, .flags = BPF_TC_F_REPLACE, .handle = handle,
		    .priority = filter_priority);
	if (const int error = -bpf_tc_attach(&hook, &filter); error != 0)
		return tc_failure("add", error);
	return {};
}

Result<> remove_filter(const bpf_tc_hook &hook, std::uint32_t handle)
{
	LIBBPF_OPTS(bpf_tc_opts, filter, .handle = handle, .priority = filter_priority);
	if (const int error = -bpf_tc_detach(&hook, &filter); error != 0 && error != ENOENT)
		return tc_failure("remove", error);
	return {};
}

} // namespace

XdpAttachment xdp_attachment(std::uint32_t ifindex)
{
	LIBBPF_OPTS(bpf_xdp_query_opts, attached);
	if (bpf_xdp_query(static_cast<int>(ifindex), 0, &attached) != 0 ||
	    attached.attach_mode == XDP_ATTACHED_NONE)
		return {};
	XdpAttachment found{.program_id = attached.prog_id ? attached.prog_id : attached.hw_prog_id,
			    .is_native = attached.attach_mode == XDP_ATTACHED_DRV};
	const Fd program(bpf_prog_get_fd_by_id(found.program_id));
	bpf_prog_info info{};
	__u32 bytes = sizeof(info);
	found.may_be_ours = !program || bpf_obj_get_info_by_fd(program.get(), &info, &bytes) != 0 ||
			    std::string_view(info.name) == "xsk_def_prog";
	return found;
}

std::uint32_t tc_program_id(std::uint32_t ifindex)
{
	const bpf_tc_hook hook = ingress_of(ifindex);
	LIBBPF_OPTS(bpf_tc_opts, filter, .handle = filter_handle, .priority = filter_priority);
	return bpf_tc_query(&hook, &filter) == 0 ? filter.prog_id : 0;
}

Result<> check_tc_priority(std::uint32_t ifindex)
{
	// The kernel allows only one kind of filter for each priority.
	const auto is_in_the_way = [](const TcFilter &filter) {
		return filter.is_ingress && filter.priority == filter_priority &&
		       !filter.is_bpf_for_all_protocols;
	};
	if (std::ranges::none_of(tc_filters(ifindex), is_in_the_way))
		return {};
	return fail(ErrorKind::invalid_argument, "generic mode needs priority 1 of the tc ingress filters: "
						 "give the other filter a higher number");
}

bool is_tc_filter_first(std::uint32_t ifindex)
{
	const std::vector<TcFilter> filters = tc_filters(ifindex);
	const auto first = std::ranges::find_if(
		filters, [](const TcFilter &filter) { return filter.is_ingress && filter.handle != 0; });
	return first == filters.end() || first->handle == filter_handle;
}

std::string tcx_warning(const std::string &interface, std::uint32_t ifindex)
{
	constexpr __u32 tcx_ingress = 46;       // since Linux 6.6, so Debian 12's headers lack it
	constexpr std::size_t query_bytes = 64; // The kernel writes fields that these headers lack, too.
	union {
		std::array<char, query_bytes> bytes;
		bpf_attr attributes;
	} request{};
	request.attributes.query.target_fd = ifindex;
	request.attributes.query.attach_type = tcx_ingress;
	if (syscall(SYS_bpf, BPF_PROG_QUERY, &request, query_bytes) != 0 ||
	    request.attributes.query.prog_cnt == 0)
		return {};
	return text("interface ", interface,
		    ": a tcx program runs before Neuwerk's filter, and can divert packets from it: see "
		    "`bpftool net`");
}

Result<> attach_tc_program(std::uint32_t ifindex, int program_fd)
{
	NW_TRY(check_tc_priority(ifindex));
	bpf_tc_hook hook = ingress_of(ifindex);
	if (const int error = -bpf_tc_hook_create(&hook); error != 0 && error != EEXIST)
		return tc_failure("add", error);
	if (auto added = add_filter(hook, filter_handle, program_fd); !added || is_tc_filter_first(ifindex))
		return added.and_then([&] { return remove_filter(hook, spare_handle); });
	NW_TRY(add_filter(hook, spare_handle, program_fd));
	NW_TRY(remove_filter(hook, filter_handle));
	NW_TRY(add_filter(hook, filter_handle, program_fd));
	return remove_filter(hook, spare_handle);
}

Result<> detach_tc_program(std::uint32_t ifindex)
{
	if (tc_program_id(ifindex) == 0)
		return {};
	bpf_tc_hook hook = ingress_of(ifindex);
	for (const std::uint32_t handle : {spare_handle, filter_handle})
		NW_TRY(remove_filter(hook, handle));
	if (tc_filters(ifindex).empty()) {
		hook.attach_point = static_cast<bpf_tc_attach_point>(BPF_TC_INGRESS | BPF_TC_EGRESS);
		(void)bpf_tc_hook_destroy(&hook);
	}
	return {};
}

} // namespace neuwerk::dataplane
