// Finds the first field in which the records are not what the directory says.
#include "controller/migration/plan.h"

#include "base/text.h"
#include "store/identity/account_records.h"
#include "store/records/records.h"

#include <set>

namespace neuwerk::migration {

namespace {

std::unexpected<Error> differs(std::string_view file, std::string_view what)
{
	return fail(
		ErrorKind::invalid_argument,
		text("cluster.migrate_verify: ", file, ": ", what,
		     ": if that is meant, remove the key; cluster.migrate_force: true puts the directory's "
		     "records back"));
}

// The sealed secret itself: no two envelopes are the same.
std::string opened(const json::value &envelope, const crypto::SealingKey &sealing)
{
	const std::string sealed =
		envelope.is_string() ? std::string(envelope.get_string()) : json::serialize(envelope);
	return crypto::unseal(sealing, sealed).value_or("");
}

bool is_secret(std::string_view member)
{
	return member == "private_key" || member.ends_with("_envelope");
}

// "keys[0].status: "active" there, "retired" in the records"; empty: none.
std::string difference(const std::string &path, const json::value &old, const json::value &now,
		       const crypto::SealingKey &sealing)
{
	if (old.is_object() && now.is_object()) {
		for (const json::key_value_pair &entry : old.get_object()) {
			const std::string member(entry.key().data(), entry.key().size());
			const json::value &value = entry.value();
			const json::value *other = now.get_object().if_contains(member);
			const std::string place = path.empty() ? member : text(path, '.', member);
			if (!other)
				return text(place, " is not in the records");
			if (member == "sequence")
				continue;
			if (is_secret(member) && !value.is_null() && !other->is_null()) {
				if (opened(value, sealing) != opened(*other, sealing))
					return text(place, " is another secret in the records");
				continue;
			}
			if (std::string found = difference(place, value, *other, sealing); !found.empty())
				return found;
		}
		return {};
	}
	if (old.is_array() && now.is_array() && old.get_array().size() == now.get_array().size()) {
		for (std::size_t i = 0; i < old.get_array().size(); i++)
			if (std::string found = difference(text(path, '[', i, ']'), old.get_array()[i],
							   now.get_array()[i], sealing);
			    !found.empty())
				return found;
		return {};
	}
	if (old == now)
		return {};
	return text(path, " is ", json::serialize(old), " there, and ", json::serialize(now),
		    " in the records");
}

Result<> compare_item(const Item &item, const state::Store &store, const crypto::SealingKey &sealing)
{
	const auto record = store.get(item.key);
	if (!record)
		return std::unexpected(record.error());
	if (!*record)
		return differs(item.file, text("there is no record ", item.key));
	if ((*record)->value == item.value)
		return {};
	boost::system::error_code error;
	const json::value old = json::parse(item.value, error);
	const json::value now = error ? json::value() : json::parse((*record)->value, error);
	if (error || !old.is_object())
		return differs(item.file, text("record ", item.key, " says something else"));
	if (const std::string found = difference("", old, now, sealing); !found.empty())
		return differs(item.file, found);
	return {};
}

// Its id, whether it is active, what it says.
Result<> compare_policy(const Plan &plan, const PolicyParts &parts)
{
	if (!plan.policy)
		return {};
	const auto standing = parts.standing();
	if (!standing)
		return std::unexpected(standing.error());
	const api::PolicyRecord &old = *plan.policy;
	const auto field = [&](std::string_view name, const std::string &there, const std::string &here) {
		return there == here
			       ? Result<>{}
			       : differs(plan.policy_file, text("the policy's ", name, " is ", there,
								" there, and ", here, " in the records"));
	};
	return field("id", old.id, standing->id)
		.and_then([&] { return field("mode", old.mode, standing->mode); })
		.and_then([&] { return field("name", old.name.value_or(""), standing->name.value_or("")); })
		.and_then([&]() -> Result<> {
			if (json::parse(old.document) == json::parse(standing->document))
				return {};
			return differs(plan.policy_file,
				       text("the content of the policy is not that of revision ",
					    standing->revision, ", by ", standing->author));
		});
}

// What the records have and the directory has not.
Result<> compare_extent(const Plan &plan, const std::string &directory, const state::Store &store)
{
	std::set<std::string_view> known;
	for (const Item &item : plan.items)
		known.insert(item.key);
	for (const records::Kind &kind : records::kinds) {
		if (!kind.is_migrated)
			continue;
		const auto records = store.list(kind.key);
		if (!records)
			return std::unexpected(records.error());
		for (const state::Record &record : *records)
			if (!record.key.starts_with(records::key::token_uses) && !known.contains(record.key))
				return differs(directory, text("it has nothing for record ", record.key));
	}
	return {};
}

} // namespace

Result<> compare(const Plan &plan, const Order &order, const state::Store &store,
		 const crypto::SealingKey &sealing)
{
	if (const auto same = compare_policy(plan, order.policy); !same)
		return same;
	for (const Item &item : plan.items)
		if (item.is_compared)
			if (const auto same = compare_item(item, store, sealing); !same)
				return same;
	return compare_extent(plan, order.source.state, store);
}

} // namespace neuwerk::migration
