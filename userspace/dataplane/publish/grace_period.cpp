// RCU grace periods from user space.
#include "dataplane/publish/grace_period.h"

#include "base/fd.h"
#include "dataplane/maps/bpf_error.h"

#include <bpf/bpf.h>
#include <fcntl.h>
#include <linux/membarrier.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

namespace neuwerk::dataplane {

namespace {

// While it lives, the kernel ends RCU grace periods at once (with an interrupt to each CPU) instead of within
// two scheduler ticks: 0.1 ms instead of 8 ms, measured. Where the file cannot be written, it does not
// matter.
class HurriedGracePeriods {
public:
	HurriedGracePeriods() : file_(open("/sys/kernel/rcu_expedited", O_RDWR | O_CLOEXEC))
	{
		char was = 0;
		is_ours_ = file_ && pread(file_.get(), &was, 1, 0) == 1 && was == '0' &&
			   pwrite(file_.get(), "1", 1, 0) == 1;
	}
	~HurriedGracePeriods()
	{
		if (is_ours_ && pwrite(file_.get(), "0", 1, 0) != 1)
			is_ours_ = false; // stays on: costs other writers' interrupts, harms nothing
	}
	HurriedGracePeriods(const HurriedGracePeriods &) = delete;
	HurriedGracePeriods &operator=(const HurriedGracePeriods &) = delete;

private:
	Fd file_;
	bool is_ours_ = false;
};

// Whoever exchanges a map within a map gets back from the kernel when no program can hold the old one any
// more.
Result<> exchange_a_map()
{
	const Fd inner(bpf_map_create(BPF_MAP_TYPE_ARRAY, "nw_grace_inner", 4, 4, 1, nullptr));
	LIBBPF_OPTS(bpf_map_create_opts, options, .inner_map_fd = static_cast<__u32>(inner.get()));
	const Fd outer(bpf_map_create(BPF_MAP_TYPE_ARRAY_OF_MAPS, "nw_grace", 4, 4, 1, &options));
	const std::uint32_t index = 0;
	const int value = inner.get();
	if (!inner || !outer || bpf_map_update_elem(outer.get(), &index, &value, BPF_ANY) != 0)
		return fail(bpf_error_kind(errno),
			    "cannot wait for packets that still read the old policy: " + bpf_error(errno));
	return {};
}

} // namespace

Result<> wait_for_readers()
{
	const HurriedGracePeriods hurried;
	if (syscall(__NR_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0) == 0)
		return {};
	return exchange_a_map(); // with `nohz_full=` the kernel refuses membarrier
}

} // namespace neuwerk::dataplane
