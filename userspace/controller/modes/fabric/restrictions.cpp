// Encodes restrictions as JSON, and merges them by the rules of their kind.
#include "controller/modes/fabric/restrictions.h"

#include "base/printable.h"
#include "base/json_fields.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

auto *table_of(auto &tables, std::string_view topic)
{
	const auto found = std::ranges::find_if(tables, [&](const auto &table) {
		return table.kind.topic == topic || (!topic.empty() && table.kind.lifted_by == topic);
	});
	return found == tables.end() ? nullptr : &*found;
}

} // namespace

std::string to_payload(const Restriction &restriction)
{
	boost::json::object fields{{"by", restriction.by}, {"text", restriction.reason}};
	if (restriction.until_ms != never_ms)
		fields["until_ms"] = restriction.until_ms;
	if (restriction.is_stored)
		fields["stored"] = true;
	return boost::json::serialize(fields);
}

Restriction read_event(const fabric::Event &event)
{
	const auto fields =
		json_fields::object_of(event.payload).value_or(boost::json::object{{"text", event.payload}});
	return {event.topic,
		printable(event.subject),
		event.stamp,
		event.emitted_ms,
		json_fields::integer_member(fields, "until_ms").value_or(never_ms),
		printable(json_fields::text_member(fields, "by").value_or("")),
		printable(json_fields::text_member(fields, "text").value_or("")),
		fields.contains("stored")};
}

void Restrictions::add_kind(const RestrictionKind &kind)
{
	tables_.push_back({kind});
}

Restriction Restrictions::bounded(Restriction restriction) const
{
	if (const Table *table = table_of(tables_, restriction.topic);
	    table && table->kind.is_short_lived && table->kind.topic == restriction.topic)
		restriction.until_ms = std::min(restriction.until_ms, restriction.since_ms + retention_ms);
	return restriction;
}

const RestrictionKind *Restrictions::normalise(Restriction &update, std::int64_t now_ms) const
{
	const Table *table = table_of(tables_, update.topic);
	if (!table)
		return nullptr;
	const RestrictionKind &kind = table->kind;
	update = bounded(std::move(update));
	if (update.topic == kind.lifted_by) {
		update.topic = kind.topic;
		update.until_ms = 0;
	}
	if (kind.canonical_subject)
		update.subject = kind.canonical_subject(update.subject);
	return update.subject.empty() || update.kept_until_ms() <= now_ms ? nullptr : &kind;
}

const Restriction *Restrictions::merge(Restriction update, std::int64_t now_ms)
{
	if (!normalise(update, now_ms))
		return nullptr;
	Table *table = table_of(tables_, update.topic);
	const RestrictionKind &kind = table->kind;
	const auto found = table->by_subject.find(update.subject);
	if (found == table->by_subject.end())
		return is_full(update.topic)
			       ? nullptr
			       : &table->by_subject.emplace(update.subject, update).first->second;
	Restriction &current = found->second;
	if (!kind.lifted_by.empty())
		return std::tie(update.stamp, update.until_ms) > std::tie(current.stamp, current.until_ms)
			       ? &(current = update)
			       : nullptr;
	const auto grows = [&](const Restriction &from, const Restriction &to) {
		return to.until_ms > from.until_ms || (kind.grows_with_start && to.since_ms > from.since_ms);
	};
	const bool is_stored = (current.is_stored && !grows(current, update)) ||
			       (update.is_stored && !grows(update, current));
	if (!grows(current, update) && is_stored == current.is_stored)
		return nullptr;
	update.since_ms = std::max(update.since_ms, current.since_ms);
	update.until_ms = std::max(update.until_ms, current.until_ms);
	update.is_stored = is_stored;
	return &(current = update);
}

void Restrictions::forget_old(std::int64_t now_ms)
{
	for (Table &table : tables_)
		std::erase_if(table.by_subject,
			      [&](const auto &pair) { return pair.second.kept_until_ms() <= now_ms; });
}

const Restriction *Restrictions::find(std::string_view topic, const std::string &subject) const
{
	const Table *table = table_of(tables_, topic);
	if (!table)
		return nullptr;
	const auto found = table->by_subject.find(subject);
	return found == table->by_subject.end() ? nullptr : &found->second;
}

const Restriction *Restrictions::find_active(std::string_view topic, const std::string &subject,
					     std::int64_t now_ms) const
{
	const Restriction *found = find(topic, subject);
	return found && found->until_ms > now_ms ? found : nullptr;
}

std::vector<Restriction> Restrictions::all_active(std::string_view topic, std::int64_t now_ms) const
{
	std::vector<Restriction> found;
	if (const Table *table = table_of(tables_, topic))
		for (const auto &[subject, restriction] : table->by_subject)
			if (restriction.until_ms > now_ms)
				found.push_back(restriction);
	return found;
}

std::size_t Restrictions::count(std::string_view topic) const
{
	const Table *table = table_of(tables_, topic);
	return table ? table->by_subject.size() : 0;
}

} // namespace neuwerk::daemon
