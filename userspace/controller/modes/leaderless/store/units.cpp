// Compares the units before and after a change, and classifies each difference.
#include "controller/modes/leaderless/store/units.h"

#include "store/records/integration_record.h"
#include "base/json_fields.h"
#include "base/text.h"
#include "controller/modes/leaderless/store/list_records.h"
#include "store/records/sharing.h"

namespace neuwerk::leaderless {

namespace json = boost::json;
namespace key = records::key;

namespace {

using Units = std::map<std::string, Content>;

constexpr std::string_view http_ca_unit = "http/ca/";
// With its tombstone it fits one transaction. The rest is collected later.
constexpr std::size_t collected_limit_count = 512;

json::object fields_of(const std::string &value)
{
	return json_fields::object_of(value).value_or(json::object());
}

// Returns the common prefix of a CA's records, or the key itself.
std::string group_of(const std::string &record_key)
{
	for (const std::string_view prefix : {http_ca_unit, key::intercept_ca})
		if (record_key.starts_with(prefix))
			return std::string(prefix);
	return record_key;
}

Units units_of(const Content &all)
{
	Units units;
	for (const auto &[record_key, value] : all) {
		if (const ListRecord *list = list_record_of(record_key)) {
			units.merge(list->split(value));
		} else if (record_key.starts_with(key::integrations)) {
			const std::string name = records::integration_name_key(
				json_fields::text_member(fields_of(value), "name").value_or(""));
			units[name] = {{record_key, value},
				       {name, record_key.substr(key::integrations.size())}};
		} else if (!record_key.starts_with(key::integration_names)) {
			units[group_of(record_key)][record_key] = value;
		}
	}
	return units;
}

Kind kind_of_value(const std::string &name, const Content &content, const Replica &replica)
{
	if (name == http_ca_unit && replica.versions_of(name).empty())
		return Kind::provisional;
	if (name.starts_with(key::revocations))
		return Kind::revoked;
	const bool has_status = name.starts_with(key::accounts) || name.starts_with(key::tokens) ||
				name.starts_with(key::signing_keys);
	return has_status && json_fields::text_member(fields_of(content.begin()->second), "status") !=
				       "active"
		       ? Kind::revoked
		       : Kind::value;
}

Item deletion_of(const std::string &name, const Content &before, std::int64_t now_ms)
{
	bool is_expired = records::sharing_of(name) == records::Sharing::expiring;
	if (name.starts_with(key::tokens) && before.contains(name))
		is_expired = json_fields::integer_member(fields_of(before.at(name)), "expires_s")
				     .value_or(INT64_MAX) < now_ms / 1000;
	return {{.name = name, .kind = is_expired ? Kind::expired : Kind::deleted}, {}};
}

// Returns the records that the operations change or need, as they are before the write.
Result<Content> records_touched_by(const Operations &operations, const state::Store &store)
{
	Content touched;
	for (const state::Operation &operation : operations) {
		const bool collects = operation.kind == state::Operation::Kind::collect;
		const std::string group = group_of(operation.key);
		auto found = NW_TRY(store.list(group));
		for (state::Record &record : found)
			if (collects ? record.changed_ms < operation.cutoff_ms &&
					       touched.size() < collected_limit_count
				     : group_of(record.key) == group)
				touched[record.key] = std::move(record.value);
	}
	return touched;
}

Result<Content> shared_records(const state::Store &store, std::map<std::string, std::int64_t> &changed_ms)
{
	Content all;
	for (const records::Kind &kind : records::kinds) {
		if (!is_in_unit(kind.key))
			continue;
		auto found = NW_TRY(store.list(kind.key));
		for (state::Record &record : found) {
			changed_ms[record.key] = record.changed_ms;
			all[record.key] = std::move(record.value);
		}
	}
	return all;
}

// The keys of one set have the same time, so the signing key needs a later one to stay the signing key.
void rank_signing_key(Version &version, const std::string &key_set, const Replica &replica)
{
	const ListRecord &list = *list_record_of(key::signing_keys);
	if (list.split(key_set).size() == 1 && list.elements(replica).empty())
		version.kind = Kind::provisional;
	if (version.name.ends_with('#' +
				   json_fields::text_member(fields_of(key_set), "active_kid").value_or("")))
		version.stamp_ms++;
}

// Concurrent revocations of one subject add up: the latest start and the latest end count.
std::string widest_revocation(const Versions &versions, const std::string &winner, Projection &projection)
{
	json::object widest = fields_of(winner);
	for (const Version &version : versions) {
		if (version.kind != Kind::revoked)
			continue;
		const json::object other = fields_of(projection.part(version.id, version.name));
		for (const char *field : {"since_ms", "until_ms"}) {
			const auto ours = json_fields::integer_member(widest, field);
			const auto theirs = json_fields::integer_member(other, field);
			if (ours && theirs)
				widest[field] = std::max(*ours, *theirs);
			else
				widest.erase(field); // It never ends.
		}
	}
	return json::serialize(widest);
}

void project_unit(const Versions &before, const Versions &after, Projection &projection)
{
	const Version *winner = winner_of(after);
	Content content = winner ? projection.content(winner->id) : Content();
	if (winner && winner->name.starts_with(key::revocations) && after.size() > 1)
		content[winner->name] = widest_revocation(after, content[winner->name], projection);
	if (const Version *old = winner_of(before))
		for (const auto &[record_key, value] : projection.content(old->id))
			if (!content.contains(record_key) && is_in_unit(record_key))
				projection.set(record_key, std::nullopt);
	for (auto &[record_key, value] : content)
		if (is_in_unit(record_key))
			projection.set(record_key, std::move(value));
}

} // namespace

bool is_in_unit(std::string_view key)
{
	const records::Sharing sharing = records::sharing_of(key);
	return sharing != records::Sharing::local && sharing != records::Sharing::policy &&
	       key != policy_name;
}

Result<std::vector<Item>> items_of_write(const Operations &operations, const state::Store &store,
					 const Replica &replica, std::int64_t now_ms)
{
	auto touched = NW_TRY(records_touched_by(operations, store));
	Units before = units_of(touched);
	for (const state::Operation &operation : operations) {
		if (operation.kind == state::Operation::Kind::put)
			touched[operation.key] = operation.value;
		else if (operation.kind == state::Operation::Kind::collect)
			std::erase_if(touched, [&](const auto &pair) {
				return pair.first.starts_with(operation.key);
			});
		else if (touched.erase(operation.key) == 0)
			before.try_emplace(group_of(operation.key)); // Another member may have it.
	}
	std::vector<Item> items;
	for (auto &[name, content] : units_of(touched)) {
		const auto old = before.extract(name);
		Version version{.name = name, .kind = kind_of_value(name, content, replica)};
		if (const ListRecord *list = list_record_of(name)) {
			if (old && old.mapped() == content)
				continue;
			// A new element comes last, even if this node's clock is behind.
			for (const Version *other : list->elements(replica))
				if (other->kind == Kind::value && other->stamp_ms >= now_ms)
					version.stamp_ms = std::max(version.stamp_ms, other->stamp_ms + 1);
		}
		items.push_back({std::move(version), std::move(content)});
	}
	for (const auto &[name, content] : before)
		items.push_back(deletion_of(name, content, now_ms));
	return items;
}

Result<std::vector<Item>> items_of_unversioned(const state::Store &store, const Replica &replica,
					       std::int64_t now_ms)
{
	std::map<std::string, std::int64_t> changed_ms;
	const auto all = NW_TRY(shared_records(store, changed_ms));
	Units units = units_of(all);
	std::vector<Item> items;
	for (const auto &[name, versions] : replica.table()) {
		const Version *winner = is_in_unit(name) ? winner_of(versions) : nullptr;
		const auto content = NW_TRY(winner ? read_content(store, winner->id) : Content());
		if (content.empty() || !records::kind_of(content.begin()->first))
			continue; // Only a newer release can have changed it.
		if (!units.contains(name))
			items.push_back(deletion_of(name, content, now_ms));
		else if (units[name] == content)
			units.erase(name);
	}
	for (auto &[name, content] : units) {
		const std::string &record_key = content.begin()->first;
		Version version{.name = name,
				.kind = kind_of_value(name, content, replica),
				.stamp_ms = std::min(changed_ms[record_key], now_ms)};
		if (record_key == key::signing_keys)
			rank_signing_key(version, all.at(record_key), replica);
		items.push_back({std::move(version), std::move(content)});
	}
	return items;
}

void project_units(const Commit &commit, const Replica &after, const crypto::SealingKey &sealing,
		   Projection &projection)
{
	std::set<const ListRecord *> lists;
	for (const auto &[name, before] : commit.before)
		if (const ListRecord *list = list_record_of(name))
			lists.insert(list);
		else if (is_in_unit(name))
			project_unit(before, after.versions_of(name), projection);
	for (const ListRecord *list : lists)
		projection.set(list->key, list->join(after, sealing, projection));
}

} // namespace neuwerk::leaderless
