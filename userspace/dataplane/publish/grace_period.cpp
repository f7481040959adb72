// Waits for an RCU grace period from user space.
#include "dataplane/publish/grace_period.h"

#include "base/fd.h"
#include "base/helper/helper.h"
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
	ExpeditedGracePeriods()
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
	static const Fd &shared_file()
	{
		static const Fd file = open_rcu_switch();
		return file;
	}

	const Fd &file_ = shared_file();
	bool is_ours_ = false;
};

// An update of a map-in-map returns only when no program can still hold the old inner map.
// The first segment of the flow table replaces itself.
Result<> exchange_a_map(const PinnedMaps &maps)
{
	const std::uint32_t index = 0;
	const int segment = maps.flow_table.fd();
	if (bpf_map_update_elem(maps.flow_segments.fd(), &index, &segment, BPF_ANY) != 0)
		return fail(bpf_error_kind(errno),
			    "cannot wait for packets that still read the old policy: " + bpf_error(errno));
	return {};
}

} // namespace

Fd open_rcu_switch()
{
	return helper::is_connected() ? helper::call(helper::OpenRcuSwitch{}).value_or(Fd())
				      : Fd(open("/sys/kernel/rcu_expedited", O_RDWR | O_CLOEXEC));
}

Result<> wait_for_readers(const PinnedMaps &maps)
{
	const ExpeditedGracePeriods expedited;
	if (syscall(__NR_membarrier, MEMBARRIER_CMD_GLOBAL, 0, 0) == 0)
		return {};
	return exchange_a_map(maps); // with `nohz_full=` the kernel refuses membarrier
}

} // namespace neuwerk::dataplane
