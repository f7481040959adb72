// Compares the disk with the boot record, and polls for the rollback marker.
#include "controller/modes/raft/rollback_monitor.h"

#include "base/log.h"
#include "controller/recovery/recovery.h"

#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr Duration marker_poll_period = std::chrono::milliseconds(100);
constexpr Duration former_peer_timeout = std::chrono::seconds(2); // Members redial every second.

} // namespace

RollbackMonitor::RollbackMonitor(Context &context)
    : context_(context), directory_(context.config.cluster->data_directory),
      boot_record_path_(context.config.paths.run + "/life")
{
	if (const auto compared = cluster::compare_with_boot(context.files, directory_, boot_record_path_);
	    !compared)
		log::warning(compared.error().what);
	marker_ = cluster::load_rollback_marker(context.files, directory_);
	context.loop.every(marker_poll_period, [this] { poll(); });
}

void RollbackMonitor::wait_for_former_peers()
{
	if (context_.files.read(boot_record_path_))
		return;
	const auto history = cluster::load_start_history(context_.files, directory_);
	if (history && history->newest().number > 1)
		(void)context_.startup.wait(former_peer_timeout);
}

void RollbackMonitor::record_start(consensus::NodeId raft_id)
{
	if (const auto saved =
		    cluster::remember_in_boot(context_.files, directory_, boot_record_path_, raft_id);
	    !saved)
		log::warning(saved.error().what);
}

std::optional<cluster::RollbackMarker> RollbackMonitor::marker() const
{
	const std::lock_guard lock(mutex_);
	return marker_;
}

// The recovery already handles a marker that existed at the start.
void RollbackMonitor::poll()
{
	const auto found = cluster::load_rollback_marker(context_.files, directory_);
	const std::lock_guard lock(mutex_);
	if (std::exchange(marker_, found) == found || !found || context_.startup.is_stopping)
		return;
	log::warning("the records of this node are older than entries it has acknowledged: neuwerkd "
		     "restarts; forwarding continues under the last policy");
	log::error(restart_process().what);
}

} // namespace neuwerk::daemon
