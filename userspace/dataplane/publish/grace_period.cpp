// Waits for an RCU grace period from user space.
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

// Expedites RCU grace periods during its lifetime. The kernel then interrupts each CPU instead of waiting two
// scheduler ticks, which takes 0.1 ms instead of 8 ms. A failure to write the setting is ignored.
class ExpeditedGracePeriods {
public:
	ExpeditedGracePeriods() : file_(open("/sys/kernel/rcu_expedited", O_RDWR | O_CLOEXEC))
	{
		char was = 0;
		is_ours_ = file_ && pread(file_.get(), &was, 1, 0) == 1 && was == '0' &&
			   pwrite(file_.get(), "1", 1, 0) == 1;
	}
	~ExpeditedGracePeriods()
	{
		if (is_ours_ && pwrite(file_.get(), "0", 1, 0) != 1)
			is_ours_ = false; // It stays on, which only costs interrupts.
	}
	ExpeditedGracePeriods(const ExpeditedGracePeriods &) = delete;
	ExpeditedGracePeriods &operator=(const ExpeditedGracePeriods &) = delete;

private:
	Fd file_;
	bool is_ours_ = false;
};

// An update of a map-in-map returns only when no program can still hold the old inner map.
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
	const ExpeditedGracePeriods expedited;
	if (syscall(__NR_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0) == 0)
		return {};
	return exchange_a_map(); // with `nohz_full=` the kernel refuses membarrier
}

} // namespace neuwerk::dataplane
