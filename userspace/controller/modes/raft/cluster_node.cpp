// Opens the records, and passes their changes to the policy controller and the settings.
#include "controller/modes/raft/cluster_node.h"

#include "api/members/raft_peers.h"
#include "base/disk_space.h"
#include "base/text.h"
#include "controller/modes/raft/catch_up.h"
#include "controller/modes/raft/cluster_routes.h"
#include "controller/modes/raft/legacy_import.h"
#include "controller/modes/raft/member_labels.h"
#include "controller/modes/raft/open_store.h"
#include "controller/modes/raft/rollback_monitor.h"
#include "controller/modes/raft/root_key_rotation.h"
#include "controller/modes/raft/seed_monitor.h"
#include "controller/diagnosis/metrics.h"
#include "controller/recovery/recovery.h"
#include "controller/recovery/restore.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration write_retry_period = std::chrono::milliseconds(200);
constexpr Duration leader_timeout_min = std::chrono::seconds(2);

} // namespace

ClusterNode::ClusterNode(Context &context, PolicyComponent &policy) : context_(context), policy_(policy) {}

ClusterNode::~ClusterNode() = default;

Result<> ClusterNode::start(Phase phase)
{
	if (phase == Phase::restore && context_.config.cluster)
		rollback_ = std::make_unique<RollbackMonitor>(context_);
	if (phase == Phase::records)
		return open_records();
	if (phase == Phase::catch_up && membership_) {
		catch_up();
		return context_.startup.check_running();
	}
	if (phase == Phase::serve)
		start_timers();
	return {};
}

void ClusterNode::drain()
{
	if (membership_)
		membership_->hand_over();
}

void ClusterNode::stop()
{
	if (membership_)
		membership_->stop();
	read_barrier_ = {};
}

void ClusterNode::add_routes(api::Routes &routes, api::Services &services)
{
	if (services.cluster)
		services.peers.push_back(std::make_shared<api::RaftPeers>(*services.cluster));
	api::add_cluster_routes(routes, services);
	routes.push_back(root_key_route(std::bind_front(&ClusterNode::replace_root_key, this)));
	const auto &gossip = context_.config.gossip;
	routes.push_back(
		api::member_labels_route(services, {gossip.node_name, gossip.zone, context_.version}));
}

const crypto::SealingKey &ClusterNode::sealing() const
{
	return root_keys_->sealing();
}

Result<RootKeyRotation> ClusterNode::replace_root_key(const std::string &actor)
{
	const std::scoped_lock lock(rotation_mutex_);
	if (!membership_)
		return rotate_root_key(store(), *root_keys_, std::nullopt, actor);
	const auto tokens =
		cluster::load_bootstrap_tokens(context_.files, context_.config.cluster->token_path);
	if (!tokens && tokens.error().kind != ErrorKind::not_found)
		return std::unexpected(tokens.error());
	return rotate_root_key(store(), *root_keys_, tokens.value_or(cluster::BootstrapTokens()), actor);
}

Result<> ClusterNode::open_store()
{
	NW_TRY(check_restored(context_.config));
	const std::string path = context_.config.paths.state + "/secret.key";
	const auto file = NW_TRY(crypto::load_or_create_sealing_key(path));
	if (!context_.config.cluster) {
		auto store = NW_TRY(open_standalone_store(context_));
		auto keys = std::make_unique<RootKeys>(
			RootKeys::Dependencies{*store, context_.files, path, file});
		NW_TRY(check_key(*store, keys->sealing()));
		standalone_store_ = std::move(store);
		root_keys_ = std::move(keys);
		return {};
	}
	membership_ = NW_TRY(open_membership(context_, file, [this](const Error &error) {
		set_damage(text(error.what, "; set aside, this node rejoins the cluster"));
	}));
	root_keys_ = std::make_unique<RootKeys>(RootKeys::Dependencies{
		store(), context_.files, path, file, [this] { return membership_->root_key(); }});
	log::info(text("member of cluster ", membership_->identity().cluster_id, " as node ",
		       membership_->identity().node_id));
	return {};
}

Result<> ClusterNode::open_records()
{
	if (auto opened = membership_ || standalone_store_ ? Result<>() : open_store(); !opened) {
		if (opened.error().kind == ErrorKind::corrupt) {
			set_damage(opened.error().what);
			context_.startup.is_quarantined = true;
		}
		return opened;
	}
	node_id_ = NW_TRY(membership_ ? Result<std::string>(membership_->identity().node_id)
				      : load_or_generate_node_id(context_.files,
								 context_.config.paths.state + "/node_id"));
	NW_TRY(import_legacy_state(context_, *this, policy_.controller()));
	auto identity = NW_TRY(retry_write(
		[this] { return identity::Identity::open(store(), sealing(), context_.now_ms); }));
	identity_ = std::move(identity);
	watch_records();
	if (context_.config.subscription)
		return {}; // The store of a data plane holds tokens and settings, but no policy.
	return policy_
		.open_records(store(), [this] { return !membership_ || membership_->raft_view().leads; })
		.transform([this] { compare_with_members(); });
}

void ClusterNode::watch_records()
{
	if (membership_)
		policy_watch_ = store().watch(std::string(records::key::policy), [this](const auto &) {
			(void)context_.loop.post([this] {
				policy_.controller().repository_changed();
				compare_with_members();
				// A local write enforces its revision after the commit, so compare again.
				policy_.policies().writer().post([this] { compare_with_members(); });
			});
		});
	follow_settings(settings_.emplace(store()), context_.now_ms);
	settings_watch_ = store().watch(std::string(records::key::settings), [this](const auto &) {
		(void)context_.loop.post([this] { settings_->look(); });
	});
	settings_->look();
}

void ClusterNode::follow_setting(std::string_view key, SettingsFollower::Handler apply)
{
	settings_->follow(key, std::move(apply));
	settings_->look();
}

// A token that was revoked while this node was down must be refused from the first request.
void ClusterNode::catch_up()
{
	if (store().status().configuration.voters.size() == 1)
		rollback_->wait_for_former_peers();
	const auto start_read_barrier = [this] {
		std::packaged_task<bool()> barrier([this] { return store().read_barrier().has_value(); });
		auto result = barrier.get_future();
		read_barrier_ = std::jthread(std::move(barrier));
		return result;
	};
	const auto wait = [this](Duration time) {
		compare_with_members(); // The first answer of /ready then reports an overdue policy.
		return context_.startup.wait(time);
	};
	daemon::catch_up({.ask = start_read_barrier,
			  .knows_leader = [this] { return store().status().leader != 0; },
			  .wait = wait,
			  .now = [this] { return context_.clock.now(); },
			  .leader_timeout = std::max(leader_timeout_min,
						     timing_of(context_.config.cluster->profile).election)});
}

void ClusterNode::start_timers()
{
	context_.loop.every(control_period, [this] { compare_with_members(); });
	context_.loop.every(SettingsFollower::period, [this] { settings_->look(); });
	if (!membership_)
		return;
	rollback_->record_start(membership_->identity().raft_id);
	if (!context_.config.cluster->join_seeds.empty())
		seeds_ = std::make_unique<SeedMonitor>(context_, *membership_);
}

void ClusterNode::compare_with_members()
{
	if (!membership_)
		return;
	context_.clock_correction_ms = membership_->clock().correction_ms;
	const api::RaftView raft = membership_->raft_view();
	if (const auto entry =
		    leader_log_.update(raft.leader, raft.leads, store().status().term, context_.clock.now()))
		log::write(entry->level, entry->line);
	const PolicyStatus status = policy_.controller().status();
	membership_->report_policy({.enforced = status.enforced_revision,
				    .known = status.revision,
				    .fault = status.pending ? status.pending->last_error : status.unread,
				    .version = context_.version});
}

bool ClusterNode::wait_for_retry(const Error &error)
{
	return membership_ && (error.kind == ErrorKind::unavailable || error.kind == ErrorKind::conflict) &&
	       context_.startup.wait(write_retry_period);
}

void ClusterNode::set_damage(std::string damage)
{
	const std::lock_guard lock(damage_mutex_);
	damage_ = std::move(damage);
}

std::optional<ClusterHealth> ClusterNode::cluster_health() const
{
	if (!rollback_)
		return std::nullopt;
	if (context_.startup.is_serving)
		return membership_->health();
	const auto marker = rollback_->marker();
	return ClusterHealth{
		.fault = marker ? text("this node was set back to an older state of its disk: ", marker->why)
				: "the records of the cluster have not been received yet"};
}

StorageHealth ClusterNode::storage_health() const
{
	StorageHealth health{.free_bytes_min = std::uint64_t{context_.config.free_space_min_mib} << 20,
			     .is_open = context_.startup.is_serving,
			     .pending_tasks = context_.startup.pending.summary()};
	if (const auto space = disk_space_of(context_.config.paths.state)) {
		health.free_bytes = space->free_bytes;
		health.total_bytes = space->total_bytes;
	}
	if (health.is_open) {
		health.is_slow = store().status().disk.is_slow;
		return health;
	}
	if (!context_.startup.is_quarantined && health.pending_tasks.empty())
		health.pending_tasks = "the records are being opened";
	const std::lock_guard lock(damage_mutex_);
	health.damage = damage_;
	return health;
}

void ClusterNode::add_numbers(Numbers &numbers) const
{
	if (!context_.startup.is_serving)
		return;
	const consensus::Status status = store().status();
	const state::Store::Size size = store().size();
	numbers.store = {.is_leader = status.role == consensus::Role::leader,
			 .accepts_writes = status.accepts_writes,
			 .term = status.term,
			 .last_log_index = status.last_index,
			 .applied_index = status.applied_index,
			 .log_bytes = size.log_bytes,
			 .state_bytes = size.state_bytes,
			 .record_count = size.record_count,
			 .leader_changes = status.leader_change_count,
			 .stalls = status.stall_count,
			 .writes = status.disk.writes};
	if (membership_)
		numbers.cluster = membership_->numbers();
}

} // namespace neuwerk::daemon
