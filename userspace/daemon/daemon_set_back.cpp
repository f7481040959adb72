// A member whose disk was set back to an older state: what the running system knows of it, and the new
// beginning.
//
//   before the records open   does the disk know the newest start since this machine booted? Otherwise it is
//   marked while this process runs   another member, or the leader, may find it out: the mark appears, and
//   neuwerkd begins anew
//
// What a marked member does then: userspace/cluster/member_return.cpp.
#include "base/log.h"
#include "base/text.h"
#include "cluster/set_back.h"
#include "daemon/daemon.h"
#include "daemon/recovery/recovery.h"

#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr Duration look_period = std::chrono::milliseconds(100);
// Members dial those that they do not hear every second.
constexpr Duration witness_patience = std::chrono::seconds(2);

std::string life_path_of(const Config &config)
{
	return config.paths.run + "/life";
}

} // namespace

void Daemon::compare_with_boot()
{
	if (!config_.cluster)
		return;
	const std::string &directory = config_.cluster->data_directory;
	if (const auto compared = cluster::compare_with_boot(files_, directory, life_path_of(config_));
	    !compared)
		log::warning(compared.error().what);
	set_back_ = cluster::load_set_back(files_, directory);
	loop_.every(look_period, [this] { look_for_mark(); });
}

// By its records this node is alone. It may have been set back to when it was: then others know better, and
// nobody may write here before they could say so.
void Daemon::wait_for_witnesses()
{
	if (!membership_ || store_->status().configuration.voters.size() != 1 ||
	    files_.read(life_path_of(config_)))
		return;
	const auto lives = cluster::load_lives(files_, config_.cluster->data_directory);
	if (lives && lives->newest().number > 1) // not the first start of all
		(void)wait(witness_patience);    // look_for_mark() looks meanwhile
}

void Daemon::remember_in_boot()
{
	if (!membership_)
		return;
	const auto kept = cluster::remember_in_boot(files_, config_.cluster->data_directory,
						    life_path_of(config_), membership_->identity().raft_id);
	if (!kept)
		log::warning(kept.error().what);
}

// A mark that this start has found is being looked after.
void Daemon::look_for_mark()
{
	const auto found = cluster::load_set_back(files_, config_.cluster->data_directory);
	if (std::exchange(set_back_, found) == found || !found || is_stopping_)
		return;
	log::warning("the records of this node are older than entries it has acknowledged: neuwerkd "
		     "restarts; forwarding continues under the last policy");
	log::error(begin_anew().what);
}

std::optional<ClusterFacts> Daemon::standing_in_cluster() const
{
	auto facts = cluster_facts();
	if (facts && set_back_ && !is_serving_)
		facts->fault = text("this node was set back to an older state of its disk: ", set_back_->why);
	return facts;
}

} // namespace neuwerk::daemon
