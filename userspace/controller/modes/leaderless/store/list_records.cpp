// Splits and joins list records. The unit of an element is named KEY#ID.
#include "controller/modes/leaderless/store/list_records.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/keyset.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::leaderless {

namespace json = boost::json;

namespace {

constexpr std::array list_records = {ListRecord{records::key::signing_keys, "keys", "kid"},
				     ListRecord{records::key::threat_silences, "items", "id"}};

// A retirement can arrive before the key that replaces it. A key set needs a signing key meanwhile.
void add_temporary_key(json::object &key_set, const crypto::SealingKey &sealing)
{
	const identity::Key key = identity::create_key(sealing, format_time(0));
	const json::value alone = json::parse(to_json(identity::KeySet{key.kid, {key}}));
	key_set["active_kid"] = key.kid;
	key_set["keys"].as_array().push_back(alone.at("keys").at(0));
}

} // namespace

const ListRecord *list_record_of(std::string_view name)
{
	const auto *found = std::ranges::find(list_records, name.substr(0, name.find('#')), &ListRecord::key);
	return found == list_records.end() ? nullptr : found;
}

std::map<std::string, Content> ListRecord::split(const std::string &record) const
{
	std::map<std::string, Content> units;
	json::object fields = json_fields::object_of(record).value_or(json::object());
	if (const json::array *list = fields[array].if_array())
		for (const json::value &element : *list)
			if (const json::object *object = element.if_object())
				units[text(key, '#', json_fields::text_member(*object, id).value_or(""))] = {
					{std::string(key), json::serialize(element)}};
	return units;
}

std::vector<const Version *> ListRecord::elements(const Replica &replica) const
{
	std::vector<const Version *> found;
	const std::string prefix = text(key, '#');
	for (auto unit = replica.table().lower_bound(prefix);
	     unit != replica.table().end() && unit->first.starts_with(prefix); ++unit)
		if (const Version *winner = winner_of(unit->second))
			found.push_back(winner);
	std::ranges::stable_sort(found, {}, &Version::created_ms);
	return found;
}

std::string ListRecord::join(const Replica &replica, const crypto::SealingKey &sealing,
			     Projection &projection) const
{
	json::array list;
	const Version *signing = nullptr; // the last key that was rotated in, or else the first default
	for (const Version *version : elements(replica)) {
		auto element = json_fields::object_of(projection.part(version->id, std::string(key)));
		if (!element)
			continue;
		list.emplace_back(std::move(*element));
		if (version->kind != Kind::revoked && (!signing || outranks(*version, *signing)))
			signing = version;
	}
	json::object record;
	record[array] = std::move(list);
	if (key == records::key::signing_keys && signing)
		record["active_kid"] = signing->name.substr(key.size() + 1);
	else if (key == records::key::signing_keys)
		add_temporary_key(record, sealing);
	return json::serialize(record);
}

} // namespace neuwerk::leaderless
