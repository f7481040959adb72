// Applies each change in memory, and undoes it if the disk refuses it.
#include "cluster/leaderless/replica.h"

#include "base/text.h"
#include "cluster/leaderless/history.h"

#include <algorithm>
#include <utility>

namespace neuwerk::leaderless {

namespace {

constexpr std::size_t expired_at_once_count = 1000;
constexpr std::int64_t earliest_write_ms = 1000; // Lower stamps are left for default policies.

bool has_id(const Versions &versions, Id id)
{
	return std::ranges::find(versions, id, &Version::id) != versions.end();
}

} // namespace

Replica::Replica(Host &host, Storage &storage) : host_(host), storage_(storage), writer_(host.random_id()) {}

void Replica::load(Versions stored)
{
	Table loaded;
	for (const auto &[name, versions] : table_)
		loaded[name] = {};
	for (Version &version : stored) {
		Versions &versions = loaded[version.name];
		versions.push_back(std::move(version));
	}
	sort_and_trim_history(loaded[std::string(policy_name)]);
	for (auto &[name, versions] : loaded)
		replace(name, std::move(versions));
	for (auto &[id, known] : known_)
		known.since.reset();
	sequence_++;
}

void Replica::replace(const std::string &name, Versions versions)
{
	Bucket &bucket = buckets_.at(hash_of(name) % bucket_count);
	digest_ ^= bucket.digest;
	for (const Version &old : versions_of(name))
		if (!has_id(versions, old.id)) {
			bucket.ids.erase(old.id);
			bucket.digest ^= old.id;
			known_.erase(old.id);
			provisional_.erase(old.id);
		}
	for (const Version &version : versions)
		if (bucket.ids.insert(version.id).second) {
			bucket.digest ^= version.id;
			known_[version.id] = {name, host_.now()};
			if (version.kind == Kind::provisional)
				provisional_.insert(version.id);
		}
	digest_ ^= bucket.digest;
	if (versions.empty())
		table_.erase(name);
	else
		table_[name] = std::move(versions);
}

Result<> Replica::apply(Table changed, std::vector<Item> items)
{
	Commit commit;
	for (auto &[name, versions] : changed) {
		remove_obsolete(versions, host_.now_ms());
		for (const Version &old : commit.before[name] = versions_of(name))
			if (!has_id(versions, old.id))
				commit.removed.push_back(old.id);
		replace(name, std::move(versions));
	}
	std::erase_if(items, [&](const Item &item) { return !known_.contains(item.version.id); });
	commit.added = std::move(items);
	auto stored = storage_.commit(commit, *this);
	if (stored)
		sequence_++;
	else
		for (auto &[name, versions] : commit.before)
			replace(name, std::move(versions));
	return stored;
}

Result<> Replica::write(std::vector<Item> items)
{
	const std::int64_t now_ms = std::max<std::int64_t>(host_.now_ms(), 1);
	for (auto &[version, content] : items) {
		if (version.kind == Kind::value && table_.size() >= name_limit_count &&
		    !table_.contains(version.name))
			return fail(ErrorKind::resource_exhausted,
				    text("the cluster has reached its limit of ", name_limit_count,
					 " current and deleted records"));
		version.id = host_.random_id();
		version.writer = writer_;
		// A process that resumes from a memory snapshot must not repeat a counter.
		version.counter = counter_ = std::max(counter_ + 1, static_cast<std::uint64_t>(now_ms));
		if (version.name == policy_name && version.revision.id == 0)
			version.revision.id = version.id;
		make_successor(version, versions_of(version.name), now_ms);
	}
	return merge(std::move(items));
}

Result<> Replica::merge(std::vector<Item> items)
{
	Table changed;
	std::set<Id> ids;
	std::erase_if(items, [&](const Item &item) {
		return known_.contains(item.version.id) || !ids.insert(item.version.id).second;
	});
	for (const auto &[version, content] : items)
		changed.try_emplace(version.name, versions_of(version.name)).first->second.push_back(version);
	return items.empty() ? Result<>() : apply(std::move(changed), std::move(items));
}

std::vector<Id> Replica::wanted(const Versions &offered) const
{
	Versions all = versions_of(offered.at(0).name);
	all.insert(all.end(), offered.begin(), offered.end());
	remove_obsolete(all, host_.now_ms());
	// A deletion or revocation must arrive no later than the values that it overrides.
	std::ranges::stable_sort(all, {}, &Version::kind);
	std::vector<Id> ids;
	for (const Version &version : all)
		if (!known_.contains(version.id))
			ids.insert(ids.begin(), version.id);
	return ids;
}

// The new id depends only on the change, so that members that make the same change agree.
Result<> Replica::reissue(Version changed)
{
	auto content = NW_TRY(storage_.read(changed.id));
	changed.id = hash_of(encode(changed));
	return merge({{std::move(changed), std::move(content)}});
}

Result<> Replica::promote_defaults()
{
	for (const Id id : std::set(provisional_)) {
		Version promoted = *find(id);
		promoted.kind = Kind::initial;
		NW_TRY(reissue(std::move(promoted)));
	}
	return {};
}

Result<> Replica::correct_timestamps(const std::string &name)
{
	for (Version &version : Versions(versions_of(name))) {
		if (!version.is_in_future(host_.now_ms()) || !known_.contains(version.id))
			continue;
		version.stamp_ms = earliest_write_ms;
		if (const auto since = known_.at(version.id).since)
			version.stamp_ms = std::max<std::int64_t>(
				earliest_write_ms,
				host_.now_ms() - (host_.now() - *since) / std::chrono::milliseconds(1));
		NW_TRY(reissue(std::move(version)));
	}
	return {};
}

Result<> Replica::yield_policy()
{
	for (Version &version : Versions(versions_of(policy_name))) {
		if (std::exchange(version.stamp_ms, 0) == 0 || !known_.contains(version.id))
			continue;
		NW_TRY(reissue(std::move(version)));
	}
	return {};
}

Result<> Replica::remove_expired()
{
	Table changed;
	for (const auto &[name, versions] : table_) {
		if (std::ranges::count(versions, Kind::expired, &Version::kind) == 0)
			continue;
		Versions rest = versions;
		remove_obsolete(rest, host_.now_ms());
		if (rest.size() != versions.size() && changed.size() < expired_at_once_count)
			changed[name] = std::move(rest);
	}
	return changed.empty() ? Result<>() : apply(std::move(changed), {});
}

const Versions &Replica::versions_of(std::string_view name) const
{
	static const Versions none;
	const auto found = table_.find(name);
	return found == table_.end() ? none : found->second;
}

const Version *Replica::find(Id id) const
{
	const auto found = known_.find(id);
	return found == known_.end() ? nullptr
				     : &*std::ranges::find(versions_of(found->second.name), id, &Version::id);
}

std::uint64_t Replica::digest() const
{
	return digest_;
}

} // namespace neuwerk::leaderless
