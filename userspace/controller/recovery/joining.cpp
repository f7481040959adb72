// Chooses between this node's store and the cluster's, and joins in a staging directory.
#include "controller/recovery/joining.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/raft/member_entry.h"
#include "cluster/pki/pki.h"
#include "controller/recovery/offline.h"
#include "controller/recovery/own_records.h"
#include "controller/recovery/replacement.h"
#include "store/identity/identity.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view aside_infix = ".before-join-";

std::unexpected<Error> ask_for_choice(const std::string &store, const std::string &made)
{
	return fail(ErrorKind::invalid_argument,
		    text("join: this node has records of its own, which cannot be merged into a cluster: ",
			 made, ". `neuwerkctl node take-over cluster` joins and sets them aside as ", store,
			 aside_infix,
			 "<time>; `neuwerkctl node take-over mine` keeps them and creates a cluster from "
			 "them, which the other nodes join. Then start neuwerkd"));
}

// Copies the marker, so that an old policy is not imported a second time.
Result<> keep_marker(Files &files, const std::string &from, const std::string &to)
{
	const auto marker = files.read(from);
	if (!marker)
		return marker.error().kind == ErrorKind::not_found ? Result<>()
								   : std::unexpected(marker.error());
	NW_TRY(make_private_directory(directory_of(to)));
	return write_whole(files, to, *marker);
}

} // namespace

std::string stays_apart_path_of(const ClusterConfig &cluster)
{
	return cluster.data_directory + "/stays-apart";
}

Result<> stay_apart(Files &files, const Config &config)
{
	NW_TRY(write_whole(files, stays_apart_path_of(*config.cluster), ""));
	return forget_take_over(files, config);
}

std::vector<std::string> other_seeds_of(const ClusterConfig &cluster)
{
	const auto seeds = cluster::unfold_seeds(cluster.join_seeds, cluster::look_up_service);
	if (!seeds)
		return {};
	return cluster::without_own(*seeds, join_bind_of(cluster).port, cluster::addresses_of_this_host(),
				    cluster::look_up_host);
}

Joining::Joining(Dependencies deps) : deps_(std::move(deps)) {}

cluster::MemberOptions member_options_of(const ClusterConfig &config)
{
	cluster::MemberOptions options;
	options.data_directory = config.data_directory;
	options.node_id_path = config.node_id_path;
	options.token_path = config.token_path;
	options.bind = config.bind;
	options.join_bind = join_bind_of(config);
	options.advertise = config.advertise;
	options.seeds = config.join_seeds;
	return options;
}

cluster::MemberOptions Joining::options() const
{
	cluster::MemberOptions options = member_options_of(*deps_.config.cluster);
	options.store = deps_.store;
	options.now_ms = deps_.now_ms;
	options.wait = deps_.wait;
	options.on_waiting = deps_.on_waiting;
	return options;
}

Result<ClusterConfig> Joining::settle()
{
	ClusterConfig cluster = *deps_.config.cluster;
	choice_ = NW_TRY(read_take_over(deps_.files, deps_.config));
	if (cluster.join_seeds.empty())
		return cluster;
	const auto self = cluster::load_or_create_node_id(deps_.files, cluster.node_id_path);
	const auto members = cluster::remembered_members(options(), deps_.files);
	if (!self || !members)
		return std::unexpected(self ? members.error() : self.error());
	if (std::ranges::any_of(*members, [&](const auto &member) { return member.node_id != *self; }))
		return cluster;
	const auto own = inspect_own_records(deps_.store);
	if (!own)
		return cluster; // opening the store reports the error and its fix
	if (!*own) {
		if (choice_ == TakeOver::mine)
			cluster.join_seeds.clear();
		return cluster;
	}
	if ((*own)->cluster_id.empty())
		return settle_standalone(std::move(cluster), (*own)->made);
	const bool stays_apart = is_there(stays_apart_path_of(cluster));
	return settle_alone(std::move(cluster), {.cluster_id = (*own)->cluster_id,
						 .epoch = (*own)->epoch,
						 .is_alone = true,
						 .stays_apart = stays_apart,
						 .made = (*own)->made});
}

Result<ClusterConfig> Joining::settle_standalone(ClusterConfig cluster, const std::string &made)
{
	if (choice_ == TakeOver::mine) {
		cluster.join_seeds.clear();
		return cluster;
	}
	if (!made.empty() && choice_ != TakeOver::cluster)
		return ask_for_choice(deps_.store.directory, made);
	return join_instead(std::move(cluster));
}

// Only a reachable seed can reveal another cluster. Until then this node stays in its own.
Result<ClusterConfig> Joining::settle_alone(ClusterConfig cluster, const OwnCluster &own)
{
	const auto foreign_seed = find_foreign_seed(other_seeds_of(cluster), own, deps_.probe);
	const bool is_elsewhere = foreign_seed && foreign_seed->member.cluster_id != own.cluster_id;
	const bool may_leave = choice_ ? choice_ == TakeOver::cluster : own.made.empty() && !own.stays_apart;
	if (is_elsewhere && may_leave)
		return join_instead(std::move(cluster));
	if (choice_ == TakeOver::cluster) {
		log::warning("take-over cluster: no seed of another cluster answers yet: this node keeps "
			     "using its own records until one does");
		choice_.reset(); // for a later start
	}
	return cluster;
}

Result<ClusterConfig> Joining::join_instead(ClusterConfig cluster)
{
	const std::string beside = text(cluster.data_directory, successor_suffix);
	cluster::MemberOptions joining = options();
	joining.data_directory = beside;
	joining.store.directory = beside + "/none";
	// An interrupted attempt may have left a certificate, possibly from another cluster. The node enrols
	// again with the same key.
	auto done = deps_.files.remove(beside + "/tls/node.crt");
	if (!done)
		return std::unexpected(done.error());
	const auto entry = NW_TRY(cluster::enter(joining, deps_.files));
	const Replacement replacement{.aside = text(aside_infix, format_basic_time(deps_.now_ms() / 1000)),
				      .replaced = {cluster.data_directory},
				      .dropped = {deps_.store.directory}};
	const std::string marker = marker_path_of(deps_.config);
	done = keep_marker(deps_.files, marker, beside + marker.substr(cluster.data_directory.size()))
		       .and_then([&] {
			       return replace_together(deps_.files, restoring_path_of(deps_.config),
						       replacement);
		       });
	if (!done)
		return std::unexpected(done.error());
	log::info(text("joined cluster ", entry.identity.cluster_id,
		       "; the previous records are set aside as ", deps_.store.directory, replacement.aside));
	return cluster;
}

void Joining::finish()
{
	if (!choice_)
		return;
	const bool stays = choice_ == TakeOver::mine && !deps_.config.cluster->join_seeds.empty();
	const auto done =
		stays ? stay_apart(deps_.files, deps_.config) : forget_take_over(deps_.files, deps_.config);
	if (!done)
		log::warning(text("take-over: completed, but the saved choice could not be removed: ",
				  done.error().what));
	choice_.reset();
}

void Joining::check_reachability(Instant now)
{
	if (!question_due_)
		question_due_ = now + first_question;
	if (now < *question_due_)
		return;
	const std::string why = cluster::ask_why_unheard(options(), deps_.files);
	if (!why.empty())
		deps_.on_waiting(text("join: ", why,
				      ": correct cluster.advertise, or allow connections to that address "
				      "(on a data port, in dataplane.host_services); then restart neuwerkd"));
	question_due_ = now + question_period;
}

} // namespace neuwerk::daemon
