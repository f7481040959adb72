// Turns local writes into versions, and versions into transactions.
#include "controller/modes/leaderless/store/versioned_store.h"

#include "base/json_fields.h"
#include "cluster/leaderless/history.h"
#include "controller/modes/leaderless/store/reseal.h"
#include "controller/modes/leaderless/store/revisions.h"
#include "controller/modes/leaderless/store/units.h"
#include "store/records/sharing.h"

#include <future>

namespace neuwerk::leaderless {

namespace key = records::key;

namespace {

constexpr std::size_t imported_at_once_count = 64, transit_key_bytes = 32;
constexpr const char *transit_key_part = "transit";

records::Sharing sharing_of(const state::Operation &operation)
{
	return operation.kind == state::Operation::Kind::require_revision
		       ? records::Sharing::local
		       : records::sharing_of(operation.key);
}

} // namespace

bool is_shared(const state::Write &write)
{
	return std::ranges::any_of(write.operations, [](const state::Operation &operation) {
		return sharing_of(operation) != records::Sharing::local;
	});
}

Result<bool> has_own_records(const state::Store &store)
{
	// A node creates its CA when it first opens the API.
	const auto ca = NW_TRY(store.get(key::http_ca_certificate));
	for (const records::Kind &kind : records::kinds) {
		const bool is_policy = kind.key == key::policy_state;
		if (!is_policy && (kind.maker != records::Maker::person || !is_in_unit(kind.key)))
			continue;
		const auto found = NW_TRY(store.list(kind.key));
		for (const state::Record &record : found)
			if (is_policy ? ca || !is_first_policy(record.value)
				      : kind.key != key::signing_keys || record.revision > 1)
				return true;
	}
	return false;
}

VersionedStore::VersionedStore(state::Store &store, crypto::SealingKey sealing, Host &host,
			       std::string node_name)
    : store_(store), sealing_(std::move(sealing)), host_(host), node_name_(std::move(node_name)),
      replica_(host, *this)
{
}

Result<> VersionedStore::load()
{
	if (is_loaded_)
		return {};
	// The store applies writes in order, so this one ends after all that were started before.
	if (is_outcome_unknown_)
		NW_TRY(commit_to_store({{state::erase(std::string(key::leaderless_versions))}, ""}));
	const auto stored = NW_TRY(store_.list(key::leaderless_versions));
	Versions versions;
	for (const state::Record &record : stored) {
		auto version = decode_version(record.value);
		if (!version)
			return fail(ErrorKind::corrupt, "record " + record.key + ": " + version.error().what);
		versions.push_back(std::move(*version));
	}
	replica_.load(std::move(versions));
	is_loaded_ = true;
	is_outcome_unknown_ = false;
	policy_change_count_++;
	return {};
}

Result<> VersionedStore::import_unversioned(bool is_merge)
{
	if (is_merge) { // The node is serving, so writes may be under way.
		is_loaded_ = false;
		is_outcome_unknown_ = true;
	}
	// The records stay as they are until all have a version, so an interrupted import can be repeated.
	is_importing_ = true;
	auto imported = load().and_then([this] { return import_units(); }).and_then([&] {
		return import_policy(is_merge);
	});
	is_importing_ = false;
	return imported.and_then([this] {
		return commit({{}, {}, {{std::string(policy_name), {}}}}, replica_);
	});
}

Result<> VersionedStore::import_units()
{
	auto items = NW_TRY(items_of_unversioned(store_, replica_, host_.now_ms()));
	while (!items.empty()) {
		std::vector<Item> batch;
		for (; !items.empty() && batch.size() < imported_at_once_count; items.pop_back())
			batch.push_back(std::move(items.back()));
		NW_TRY(replica_.write(std::move(batch)));
	}
	return {};
}

Result<> VersionedStore::import_policy(bool is_merge)
{
	const auto history = NW_TRY(store_.list(key::policy_history));
	for (const state::Record &record : history) {
		auto found = NW_TRY(revision_of_unversioned(record, store_, replica_, host_.now_ms()));
		std::optional<Item> &item = found;
		if (!item)
			continue;
		item->content.emplace("node", node_name_);
		if (is_merge && is_first_policy(record.value))
			item->version.stamp_ms = merged_first_policy_ms;
		else if (is_first_policy(record.value))
			item->version = {.name = std::string(first_policy_name),
					 .kind = Kind::provisional,
					 .stamp_ms = item->version.stamp_ms};
		NW_TRY(replica_.write({std::move(*item)}));
	}
	return {};
}

Result<state::Index> VersionedStore::write(state::Write write)
{
	Operations local, policy, shared;
	for (state::Operation &operation : write.operations) {
		const records::Sharing sharing = sharing_of(operation);
		Operations &unless_local = sharing == records::Sharing::policy ? policy : shared;
		(sharing == records::Sharing::local ? local : unless_local).push_back(std::move(operation));
	}
	NW_TRY(load());
	auto items = NW_TRY(items_of_write(shared, store_, replica_, host_.now_ms()));
	if (!policy.empty()) {
		auto revision =
			NW_TRY(revision_of_write(std::move(policy), store_, replica_, host_.now_ms()));
		revision.content.emplace("node", node_name_);
		items.push_back(std::move(revision));
	}
	local_part_ = {std::move(local), std::move(write.actor)};
	const auto written = items.empty() ? commit_to_store(local_part_) : replica_.write(std::move(items));
	local_part_ = {};
	return written.transform([this] { return store_.applied_index(); });
}

Result<> VersionedStore::write_merge(PolicyText merged)
{
	auto revision = NW_TRY(revision_of_merge(std::move(merged), store_, replica_, host_.now_ms()));
	revision.content.emplace("node", node_name_);
	return replica_.write({std::move(revision)});
}

Result<> VersionedStore::keep_displaced_policy()
{
	const Version *first = replica_.find(displaced_policy_);
	const Versions &history = replica_.versions_of(policy_name);
	Result<> kept;
	if (first && !history.empty() && !history.back().follows(*first))
		kept = read(first->id).and_then([&](Content &&content) {
			return replica_.merge({revision_of_first_policy(*first, std::move(content))});
		});
	return kept.transform([this] { displaced_policy_ = 0; });
}

Result<> VersionedStore::keep_first_policy()
{
	const Version *first = winner_of(replica_.versions_of(first_policy_name));
	if (!first || !replica_.versions_of(policy_name).empty())
		return {};
	auto content = NW_TRY(read(first->id));
	return replica_.merge({revision_of_first_policy(*first, std::move(content))});
}

bool VersionedStore::has_policy() const
{
	return !replica_.versions_of(policy_name).empty() || !replica_.versions_of(first_policy_name).empty();
}

Result<> VersionedStore::commit(const Commit &commit, const Replica &after)
{
	if (!is_loaded_)
		return fail(ErrorKind::unavailable, "the disk has not confirmed an earlier write yet");
	Projection projection(store_, commit, local_part_.operations);
	const bool changes_policy = commit.before.contains(std::string(policy_name)) ||
				    commit.before.contains(std::string(first_policy_name));
	if (const auto before = commit.before.find(std::string(policy_name));
	    before != commit.before.end() && before->second.empty() && !commit.added.empty() &&
	    !commit.before.contains(std::string(first_policy_name)))
		for (const Version &first : after.versions_of(first_policy_name))
			displaced_policy_ = first.kind == Kind::initial ? first.id : 0;
	if (!is_importing_) {
		project_units(commit, after, sealing_, projection);
		if (changes_policy)
			project_policy(after, projection);
	}
	auto all = NW_TRY(projection.finish());
	NW_TRY(commit_to_store({std::move(all), local_part_.actor}));
	policy_change_count_ += changes_policy ? 1 : 0;
	return {};
}

Result<> VersionedStore::commit_to_store(const state::Write &write)
{
	if (write.operations.empty())
		return {};
	const auto promise = std::make_shared<std::promise<Result<state::Index>>>();
	auto future = promise->get_future();
	store_.commit(write,
		      [promise](Result<state::Index> result) { promise->set_value(std::move(result)); });
	const auto result = future.get();
	if (!result && result.error().kind == ErrorKind::unavailable) {
		is_loaded_ = false;
		is_outcome_unknown_ = true;
	}
	return result.transform([](state::Index) {});
}

std::vector<Conflict> VersionedStore::conflicts() const
{
	const Versions &history = replica_.versions_of(policy_name);
	const std::vector<std::uint64_t> numbers = numbers_of(history);
	Projection reader(store_, {}, {});
	std::vector<Conflict> found;
	for (const Id id : unacknowledged_conflicts(replica_)) {
		const auto loser = std::ranges::find(
			history, id, [](const Version &version) { return version.revision.id; });
		const auto record = json_fields::object_of(reader.part(loser->id, "record"))
					    .value_or(boost::json::object());
		const auto field = [&](const char *name) {
			return json_fields::text_member(record, name).value_or("");
		};
		found.push_back({id, numbers.at(static_cast<std::size_t>(loser - history.begin())),
				 field("author"), field("time"), field("message"),
				 reader.part(loser->id, "node"), loser->stamp_ms == 0});
	}
	return found;
}

Result<Content> VersionedStore::read(Id version) const
{
	return read_content(store_, version);
}

// Each node has its own sealing key, so nothing on a disk depends on the fabric's key. The fabric encrypts
// the message. The one-time key inside it keeps secrets away from the compression.
void VersionedStore::prepare_to_send(Content &content) const
{
	const crypto::SealingKey transit{transit_key_part, crypto::random_bytes(transit_key_bytes)};
	reseal(content, sealing_, transit);
	content[transit_key_part] = transit.secret;
}

void VersionedStore::prepare_to_store(Content &content) const
{
	if (const auto part = content.extract(transit_key_part);
	    part && part.mapped().size() == transit_key_bytes)
		reseal(content, {transit_key_part, part.mapped()}, sealing_);
}

} // namespace neuwerk::leaderless
