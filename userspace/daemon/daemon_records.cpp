// The records of this daemon: its own Store, or that of a cluster that it joins first.
#include "daemon/daemon.h"

#include "base/disk_space.h"
#include "base/log.h"
#include "base/text.h"
#include "daemon/dns/dns.h"
#include "base/timestamps.h"
#include "cluster/new_epoch.h"
#include "daemon/daemon_clock.h"
#include "daemon/membership_catch_up.h"
#include "daemon/recovery/joining.h"
#include "daemon/recovery/recovery.h"
#include "daemon/recovery/restore.h"
#include "records/records.h"
#include "storage/storage.h"

#include <sys/stat.h>

#include <algorithm>
#include <future>
#include <utility>

namespace neuwerk::daemon {

namespace {

// Without a leader, before a member answers by what it has; at least an election timeout.
constexpr Duration leader_patience_min = std::chrono::seconds(2);
// How often a start looks whether this node is a member by now.
constexpr Duration entry_period = std::chrono::milliseconds(10);
// What opening the records writes at least: term, vote and an entry, in two WALs.
constexpr std::uint64_t start_room_bytes = 1 << 20;

// Who stands alone over the records of a cluster needs the key to their secrets: without it new ones would be
// sealed by another, and no backup would open either.
Result<> check_key(const state::Store &store, const crypto::SealingKey &sealing)
{
	const auto cluster_id = store.get(cluster::key::cluster_id);
	const auto sealed = store.get(cluster::key::ca_key);
	if (!cluster_id || !sealed)
		return tl::unexpected(cluster_id ? sealed.error() : cluster_id.error());
	const auto root = cluster::RootKey::of(sealing.secret);
	if (!*cluster_id || !*sealed || (root && cluster::open_record(*root, **sealed)))
		return {};
	return fail(ErrorKind::invalid_argument,
		    text("records: they belong to cluster ", (*cluster_id)->value,
			 ", and secret.key cannot decrypt their secrets: put the section `cluster` back into "
			 "the configuration"));
}

// An engine that cannot write ends this process: it is not begun where that is known before. The WALs of a
// node that was killed have room of their own (docs/internals/decisions/0014-preallocated-wal.md).
Result<> check_room(const std::string &directory)
{
	constexpr std::uint64_t block_bytes = 512; // of st_blocks
	const auto free_bytes = free_bytes_of(directory_of(directory));
	const auto has_room = [&](const char *wal) {
		struct stat file {};
		return stat((directory + wal).c_str(), &file) == 0 &&
		       static_cast<std::uint64_t>(file.st_blocks) * block_bytes >= start_room_bytes;
	};
	const bool has_reserve = has_room("/raft.db-wal") && has_room("/state.db-wal");
	if (!free_bytes || *free_bytes >= start_room_bytes || has_reserve)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text(directory, ": ", *free_bytes, " bytes are free: free up space on this disk"));
}

// Files that a power cut left without a byte hold nothing that a backup could bring back together: the node
// begins anew, and takes its policy over from the copy on disk.
Result<> set_hollow_aside(const std::string &directory)
{
	const std::string log = directory + "/raft.db", records = directory + "/state.db";
	struct stat file {};
	if (stat(log.c_str(), &file) != 0)
		return {}; // new, or without a log: the Store knows
	for (const std::string &path : {log, records, log + "-wal", records + "-wal"})
		if (stat(path.c_str(), &file) == 0 && file.st_size != 0)
			return {};
	for (const std::string &path : {log, records}) {
		const auto aside = storage::set_aside(path, unix_ms());
		if (!aside)
			return tl::unexpected(aside.error());
		log::warning(
			text(path, " is empty: set aside as ", *aside, "; starting with an empty store"));
	}
	return {};
}

} // namespace

// What was revoked while this node was off is refused from its first answer on (spec/cluster.md F35). Without
// a leader it answers by what it has.
void Daemon::catch_up()
{
	if (!membership_)
		return;
	const auto ask = [this] {
		if (catching_up_.joinable())
			catching_up_.join(); // it has answered
		std::promise<bool> promise;
		auto answer = promise.get_future();
		catching_up_ = std::thread([this, promise = std::move(promise)]() mutable {
			promise.set_value(store_->read_barrier().has_value());
		});
		return answer;
	};
	daemon::catch_up(
		{.ask = ask,
		 .knows_leader = [this] { return store_->status().leader != 0; },
		 .wait =
			 [this](Duration time) {
				 compare_with_members(); // what is late is so when /ready first tells
				 return wait(time);
			 },
		 .leader_patience =
			 std::max(leader_patience_min, timing_of(config_.cluster->profile).election)});
}

// Joining and opening may block for long: signals, the poller and /ready are looked after meanwhile.
Result<std::unique_ptr<Membership>> Daemon::enter_cluster(state::Options options)
{
	std::promise<void> stop;
	const auto stopped = stop.get_future().share();
	const auto goes_on = [stopped](std::chrono::milliseconds time) {
		return stopped.wait_for(time) == std::future_status::timeout;
	};
	// A member may have to ask the seeds later, too: then it is no start that is unfinished.
	const auto is_entering = std::make_shared<std::atomic<bool>>(true);
	const auto on_waiting = [this, is_entering](std::string_view line) {
		if (*is_entering)
			(void)unfinished_.failed("cluster", std::string(line));
		else
			log::warning(line);
	};
	auto entered = std::async(std::launch::async, [&]() -> Result<std::unique_ptr<Membership>> {
		Joining joining({.files = files_,
				 .config = config_,
				 .store = options,
				 .now_ms = unix_ms,
				 .wait = goes_on,
				 .on_waiting = on_waiting});
		const auto cluster = joining.settle();
		if (!cluster)
			return tl::unexpected(cluster.error());
		auto membership = Membership::open(
			{.files = files_,
			 .config = *cluster,
			 .store = std::move(options),
			 .sealing = sealing_,
			 .now_ms = unix_ms,
			 .wait =
				 [&](std::chrono::milliseconds time) {
					 joining.ask_whether_heard(clock_.now());
					 return goes_on(time);
				 },
			 .on_damage =
				 [this](const Error &error) {
					 const std::lock_guard lock(damage_mutex_);
					 damage_ = text(error.what,
							"; set aside, this node rejoins the cluster");
				 },
			 .on_waiting = on_waiting});
		if (membership)
			joining.finish();
		return membership;
	});
	bool is_told = false;
	while (entered.wait_for(Duration::zero()) != std::future_status::ready)
		if (!wait(entry_period) && !std::exchange(is_told, true))
			stop.set_value();
	auto membership = entered.get();
	*is_entering = false;
	if (membership)
		unfinished_.done("cluster");
	return membership;
}

Result<> Daemon::open_store()
{
	consensus::Limits limits;
	limits.free_bytes_min = std::uint64_t{config_.free_space_min_mib} << 20;
	limits.wal_reserve_bytes = limits.free_bytes_min / 8; // twice: a quarter of what stays free
	state::Options options{.directory = config_.paths.state + "/store",
			       .limits = limits,
			       .now_ms = [this] { return agreed_ms(); }};
	if (auto has_room = check_room(options.directory); !has_room)
		return has_room;
	if (!config_.cluster) {
		if (auto swept = set_hollow_aside(options.directory); !swept)
			return swept;
		auto opening = std::async(std::launch::async, [&] { return state::Store::open(options); });
		while (opening.wait_for(Duration::zero()) != std::future_status::ready)
			(void)loop_.run_for(entry_period); // it may have much to read
		auto store = opening.get();
		if (!store && store.error().kind == ErrorKind::corrupt)
			return fail(ErrorKind::corrupt, text(store.error().what, "; ", cluster::way_out));
		if (!store)
			return tl::unexpected(store.error());
		if (auto opens = check_key(**store, sealing_); !opens)
			return opens;
		own_store_ = std::move(*store);
		store_ = own_store_.get();
		return {};
	}
	if (auto provided = provide_token(); !provided)
		return provided;
	auto membership = enter_cluster(std::move(options));
	if (!membership)
		return tl::unexpected(membership.error());
	membership_ = std::move(*membership);
	store_ = &membership_->store();
	sealing_ = membership_->sealing();
	log::info(text("member of cluster ", membership_->identity().cluster_id, " as node ",
		       membership_->identity().node_id));
	return {};
}

Result<> Daemon::open_records()
{
	const std::string &state = config_.paths.state;
	if (auto whole = check_restored(config_); !whole)
		return whole;
	auto sealing = crypto::load_or_create_sealing_key(state + "/secret.key");
	if (!sealing)
		return tl::unexpected(sealing.error());
	if (!membership_)
		sealing_ = std::move(*sealing);
	if (!store_)
		if (auto opened = open_store(); !opened)
			return opened;
	auto node_id = membership_ ? Result<std::string>(membership_->identity().node_id)
				   : load_or_draw_node_id(files_, config_.paths.state + "/node_id");
	if (!node_id)
		return tl::unexpected(node_id.error());
	node_id_ = std::move(*node_id);
	records_.emplace(*store_);
	if (auto migrated = migrate(); !migrated)
		return migrated;
	auto identity = patiently(
		[&] { return identity::Identity::open(*store_, sealing_, [this] { return agreed_ms(); }); });
	if (!identity)
		return tl::unexpected(identity.error());
	identity_ = std::move(*identity);
	if (membership_)
		policy_watch_ = store_->watch(std::string(records::key::policy), [this](const auto &) {
			(void)loop_.post([this] {
				control_.repository_changed();
				compare_with_members();
				// Once an order has enforced what it committed.
				policies_.writer().post([this] { compare_with_members(); });
			});
		});
	follow_settings();
	if (config_.subscription)
		return {}; // its records hold tokens and settings of its own, and no policy
	if (auto opened = control_.open_repository(*records_); !opened)
		return opened;
	policies_.open(*records_);
	compare_with_members(); // they see at once what this node enforces
	return {};
}

// From here on a change counts here a moment after its commit, whoever made it.
void Daemon::follow_settings()
{
	settings_.emplace(*store_);
	daemon::follow_settings(*settings_, [this] { return agreed_ms(); });
	settings_watch_ = store_->watch(std::string(records::key::settings), [this](const auto &) {
		(void)loop_.post([this] { settings_->look(); });
	});
	settings_->look();
}

void Daemon::open_observer()
{
	observer_ = observe::Observer::open(
		{.directory = config_.paths.state,
		 .node_id = node_id_,
		 .now_ms = unix_ms,
		 .policy_of =
			 [this](std::uint32_t generation) {
				 PolicyOrigin origin = generations_.origin(generation);
				 return std::tuple(origin.revision, std::move(origin.policy_id),
						   origin.since_ms == 0 ? "" : format_time(origin.since_ms));
			 },
		 .name_of = [this](const Address &address) { return name_of(address); }});
	settings_->follow(records::key::performance_mode,
			  [this](const auto &value) { observer_->record_findings(value != "0"); });
	settings_->look();
	observation_.emplace(Observation::Parts{.observer = *observer_,
						.enforcer = *enforcer_,
						.generations = generations_,
						.poller = poller_,
						.on_denied = std::bind_front(&Dns::on_denied_packet, dns_)});
	appliance_.emplace(NodeAppliance::Parts{.node = node_,
						.observer = *observer_,
						.clock = clock_,
						.sysdump = [this] { return sysdump(); },
						.backup = [this](bool as_it_is) { return backup(as_it_is); },
						.dns = dns_.get()});
}

} // namespace neuwerk::daemon
