// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Sends frames of many flows, round robin, as fast as the device takes them and without system calls.
//
//   wheel ── rim      A veth pair. Frames sent on `rim` arrive at `wheel`, where this program runs.
//     │               A few frames circulate, and each round sends a copy of each to the device.
//     └── copies ──▶ the device under test
//
// The device gets redirected XDP frames (ndo_xdp_xmit), because converting socket buffers would cost more
// than the measured work. At most NW_BENCH_BACKLOG frames are in flight, so the device is always busy and
// never refuses one.
#include "frame.h"

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct nw_bench_settings);
} settings SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_DEVMAP);
	__uint(max_entries, 2);
	__type(key, __u32);
	__type(value, __u32);
} ways SEC(".maps"); // by enum nw_bench_way: interface indices

static struct nw_bench_settings *nw_settings(void)
{
	__u32 zero = 0;
	return bpf_map_lookup_elem(&settings, &zero);
}

// Runs after each poll of the kernel: arguments are the NAPI instance, the frames it handled, and its budget.
SEC("raw_tp/napi_poll")
int count_taken(struct bpf_raw_tracepoint_args *context)
{
	struct nw_bench_settings *set = nw_settings();
	if (set && (__u32)bpf_get_current_pid_tgid() == set->device_task)
		set->taken += (__u32)context->args[1];
	return 0;
}

// Only one core runs this function.
static bool is_time_to_send(struct nw_bench_settings *set)
{
	static __u64 next_ns;
	static __u32 refused;
	if (!set->device_task) {
		__u64 now_ns = bpf_ktime_get_ns();
		if (now_ns < next_ns)
			return false;
		next_ns = now_ns + NW_BENCH_GENTLE_PAUSE_NS;
		return true;
	}
	const volatile __u64 *taken = &set->taken;
	if ((__s64)(set->sent - *taken) < NW_BENCH_BACKLOG) {
		refused = 0;
		return true;
	}
	if (!set->is_once && ++refused == NW_BENCH_PATIENCE) {
		set->sent = *taken; // frames were lost, or the device has stalled
		refused = 0;
	}
	return false;
}

SEC("xdp")
int generate(struct xdp_md *context)
{
	struct nw_bench_frame *frame = (void *)(long)context->data;
	if ((void *)(frame + 1) > (void *)(long)context->data_end)
		return XDP_DROP;
	struct nw_bench_settings *set = nw_settings();
	if (!set)
		return XDP_DROP;
	if (set->turn == set->flows || !is_time_to_send(set))
		return bpf_redirect_map(&ways, NW_BENCH_WAY_RIM, 0);
	set->sent++;
	nw_bench_next(frame, set);
	return bpf_redirect_map(&ways, 0, BPF_F_BROADCAST);
}

char _license[] SEC("license") = "Dual BSD/GPL";
