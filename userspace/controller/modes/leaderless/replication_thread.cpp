// Feeds writes, messages and time to the replicator, and publishes its status after each of them.
#include "controller/modes/leaderless/replication_thread.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "store/records/records.h"

#include <boost/asio/ip/host_name.hpp>

namespace neuwerk::daemon {

namespace {

constexpr Duration tick_period = std::chrono::milliseconds(250);
constexpr Duration expiry_period = std::chrono::minutes(1);
constexpr std::size_t write_queue_limit_count = 4096;
constexpr std::size_t message_queue_limit_count = 256; // The sender repeats a dropped message.
constexpr std::string_view compiling = "it is compiling the policy";

} // namespace

ReplicationThread::ReplicationThread(Context &context, PolicyComponent &policy, ClusterNode &cluster,
				     FabricNode &fabric, const PairRole &role,
				     PolicyMerger::Prepare prepare_merge)
    : context_(context), policy_(policy), store_(cluster.store()), links_(fabric.links()), role_(role),
      versions_(store_, cluster.sealing(), *this,
		context.config.gossip.node_name.empty() ? boost::asio::ip::host_name()
							: context.config.gossip.node_name),
      replicator_(*this, versions_, versions_.replica()),
      merger_(versions_, context.clock, std::move(prepare_merge)),
      status_{context.config.gossip.records_fabric}
{
	loop_.every(tick_period, [this] { tick(); });
	loop_.every(expiry_period, [this] { (void)versions_.replica().remove_expired(); });
	thread_ = std::jthread([this] {
		loop_.run();
		loop_.close();
	});
}

ReplicationThread::~ReplicationThread()
{
	stop();
}

// A write after this has no version. The next start imports it.
void ReplicationThread::stop()
{
	if (!thread_.joinable())
		return;
	cancel_waits();
	loop_.stop();
	thread_.join();
	merger_.finish();
	store_.intercept({});
}

Result<> ReplicationThread::mark_joined()
{
	const std::string key(records::key::leaderless_joined);
	if (store_.get(key).value_or(std::nullopt))
		return {};
	return versions_.write({{state::put(key, context_.config.gossip.records_fabric)}, "neuwerkd"})
		.transform([](state::Index) {});
}

Result<> ReplicationThread::join(bool is_merge)
{
	return loop_.call([&]() -> Result<> {
		if (is_joined_)
			return {};
		store_.intercept(std::bind_front(&ReplicationThread::intercept, this));
		auto joined = versions_.load();
		has_shared_defaults_ = is_merge || !versions_.replica().table().empty();
		if (joined && has_shared_defaults_)
			joined = versions_.import_unversioned(is_merge);
		if (joined)
			joined = mark_joined();
		is_joined_ = joined.has_value();
		if (const auto marker = store_.get(records::key::leaderless_joined); marker && *marker)
			joined_ms_ = (*marker)->changed_ms;
		if (!joined)
			store_.intercept({});
		tick();
		return joined;
	});
}

Result<> ReplicationThread::share_defaults()
{
	return loop_.call([this]() -> Result<> {
		if (has_shared_defaults_)
			return {};
		return versions_.import_unversioned(false).transform([this] {
			has_shared_defaults_ = true;
			tick();
		});
	});
}

void ReplicationThread::intercept(state::Write write, const consensus::Done &done)
{
	if (!leaderless::is_shared(write))
		return store_.commit(write, done);
	if (queued_write_count_ >= write_queue_limit_count)
		return done(fail(ErrorKind::resource_exhausted, "write: too many writes are waiting"));
	queued_write_count_++;
	const bool is_queued = loop_.post([this, write = std::move(write), done]() mutable {
		queued_write_count_--;
		if (!is_joined_)
			return store_.commit(write, done);
		const bool changes_roster =
			write.operations.front().key.starts_with(records::key::leaderless_members);
		auto written = versions_.write(std::move(write));
		if (changes_roster)
			refresh_members();
		publish(); // before the answer, which waits for this sequence
		done(std::move(written));
	});
	if (!is_queued)
		done(fail(ErrorKind::unavailable, "neuwerkd is shutting down"));
}

void ReplicationThread::receive(leaderless::Id from, std::string message)
{
	if (queued_message_count_ >= message_queue_limit_count)
		return;
	queued_message_count_++;
	(void)loop_.post([this, from, message = std::move(message)] {
		queued_message_count_--;
		if (!is_joined_)
			return;
		if (!roster_.peers().contains(from))
			refresh_members();
		replicator_.receive(from, message);
		publish();
	});
}

void ReplicationThread::refresh_members()
{
	roster_.refresh(links_.find(context_.config.gossip.records_fabric).value_or(nullptr), store_);
	replicator_.set_peers(roster_.peers());
}

void ReplicationThread::tick()
{
	if (!is_joined_)
		return;
	refresh_members();
	// The next tick repeats what fails here.
	if (auto changes = roster_.registration(!context_.config.gossip.merges_records);
	    versions_.load() && has_shared_defaults_ && !changes.empty())
		(void)versions_.write({std::move(changes), "neuwerkd"});
	if (!policy_fault_.empty())
		check_enforcement();
	publish();
	std::vector<std::string> warnings = status().warnings();
	for (const std::string &warning : warnings)
		if (std::ranges::count(logged_, warning) == 0 && !warning.ends_with(compiling))
			log::warning("records: " + warning);
	logged_ = std::move(warnings);
}

// The member with the lowest id among those that share records writes the merge, once it has all revisions.
void ReplicationThread::merge_policies()
{
	if (!is_joined_ || !versions_.load())
		return;
	const auto comes_first = [this](const RecordsMember &member) {
		return member.peer && (member.id < roster_.own_id() || !member.peer->is_fetched);
	};
	merger_.poll([&] { return std::ranges::none_of(roster_.members(replicator_.peers()), comes_first); });
}

// Lets the controller enforce the stored policy, and gets the outcome for the other members.
void ReplicationThread::check_enforcement()
{
	if (merger_.holds_enforcement() || std::exchange(is_checking_policy_, true))
		return;
	(void)context_.loop.post([this, count = versions_.policy_change_count()] {
		policy_.controller().repository_changed();
		const PolicyStatus policy = policy_.controller().status();
		const std::string error = policy.pending ? policy.pending->last_error : policy.unread;
		(void)loop_.post([this, count, error] {
			is_checking_policy_ = false;
			checked_policy_count_ = count;
			policy_fault_ = error.empty() ? "" : "it does not enforce the policy: " + error;
			publish();
		});
	});
}

void ReplicationThread::publish()
{
	(void)versions_.keep_displaced_policy(); // repeated until it succeeds
	merge_policies();
	const bool is_compiling = checked_policy_count_ != versions_.policy_change_count();
	replicator_.set_fault(is_compiling ? std::string(compiling) : policy_fault_);
	replicator_.tick();
	if (checked_policy_count_ != versions_.policy_change_count())
		check_enforcement();

	const leaderless::Replica &replica = versions_.replica();
	// Only this thread writes status_, so it may read it without the lock.
	auto conflicts = status_.sequence == replica.sequence() ? status_.conflicts : versions_.conflicts();
	std::string merge_obstacle = merger_.obstacle();
	const std::lock_guard lock(mutex_);
	status_.merge_obstacle = std::move(merge_obstacle);
	status_.sequence = replica.sequence();
	status_.digest = replica.digest();
	status_.record_count = replica.table().size();
	status_.members = roster_.members(replicator_.peers());
	status_.conflicts = std::move(conflicts);
	changed_.notify_all();
}

RecordsStatus ReplicationThread::status() const
{
	const std::lock_guard lock(mutex_);
	return status_;
}

RecordsStatus ReplicationThread::await(Duration timeout,
				       const std::function<bool(const RecordsStatus &)> &is_reached) const
{
	std::unique_lock lock(mutex_);
	changed_.wait_for(lock, timeout, [&] { return is_cancelled_ || is_reached(status_); });
	return status_;
}

void ReplicationThread::cancel_waits()
{
	const std::lock_guard lock(mutex_);
	is_cancelled_ = true;
	changed_.notify_all();
}

Instant ReplicationThread::now() const
{
	return context_.clock.now();
}

std::int64_t ReplicationThread::now_ms() const
{
	return context_.now_ms();
}

leaderless::Id ReplicationThread::random_id()
{
	return leaderless::hash_of(crypto::random_bytes(sizeof(leaderless::Id)));
}

Seniority ReplicationThread::seniority() const
{
	const leaderless::Replica &replica = versions_.replica();
	const leaderless::Versions &revisions = replica.versions_of(leaderless::policy_name);
	Seniority own{.id = leaderless::hash_of(roster_.own_id()),
		      .up_count = roster_.recorded_up_count(),
		      .is_serving = role_.is_active,
		      .is_preferred = role_.is_preferred,
		      .is_new = std::chrono::milliseconds(now_ms() - joined_ms_) < Seniority::new_member_time,
		      .joined_ms = joined_ms_,
		      .has_policy = versions_.has_policy(),
		      .has_revisions = !revisions.empty(),
		      .is_competing = std::ranges::any_of(
			      revisions, [](const auto &each) { return each.stamp_ms != 0; })};
	own.members.insert(own.id);
	// The table also has the members that were forgotten.
	const std::string_view prefix = records::key::leaderless_members;
	for (auto each = replica.table().lower_bound(prefix);
	     each != replica.table().end() && each->first.starts_with(prefix); ++each)
		own.members.insert(leaderless::hash_of(std::string_view(each->first).substr(prefix.size())));
	return own;
}

std::string ReplicationThread::introduction() const
{
	return seniority().encode();
}

bool ReplicationThread::admits(leaderless::Id member, const std::string &introduction)
{
	const std::string name = fabric::name_of_node(member);
	switch (decide_meeting(seniority(), leaderless::hash_of(name), Seniority::decode(introduction))) {
	case Meeting::yield_first:
		log::warning(text("records: member ", name,
				  " is in a running cluster, whose policy replaces that of this node; "
				  "`neuwerkctl policy history` keeps both"));
		return versions_.replica().yield_policy().has_value();
	case Meeting::keep_first:
		return versions_.keep_first_policy().has_value();
	case Meeting::wait:
		return false;
	default:
		return true;
	}
}

void ReplicationThread::send(leaderless::Id member, std::string message)
{
	DirectMessages::Message direct;
	direct.set_records(std::move(message));
	(void)links_.call(context_.config.gossip.records_fabric, [&](fabric::Fabric &own) {
		return own.send_direct(member, direct.SerializeAsString());
	});
}

} // namespace neuwerk::daemon
