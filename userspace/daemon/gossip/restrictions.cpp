// Of blocks the last word counts; revocations only ever grow.
#include "daemon/gossip/restrictions.h"

#include "base/printable.h"
#include "base/address.h"
#include "base/json_fields.h"

#include <algorithm>

namespace neuwerk::daemon {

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
	Restriction read{event.topic,
			 printable(event.subject),
			 event.stamp,
			 event.emitted_ms,
			 json_fields::integer_member(fields, "until_ms").value_or(never_ms),
			 printable(json_fields::text_member(fields, "by").value_or("")),
			 printable(json_fields::text_member(fields, "text").value_or("")),
			 fields.contains("stored")};
	if (read.topic == topic::block || read.topic == topic::session)
		read.until_ms = std::min(read.until_ms, read.since_ms + retention_ms);
	return read;
}

const Restriction *Restrictions::merge(Restriction heard, std::int64_t now_ms)
{
	if (heard.topic == topic::unblock) {
		heard.topic = topic::block;
		heard.until_ms = 0;
	}
	const bool is_block = heard.topic == topic::block;
	if (is_block)
		heard.subject = parse_ipv4_network(heard.subject).map(format_network).value_or("");
	const auto all = topics_.find(heard.topic);
	if (all == topics_.end() || heard.subject.empty() || heard.kept_until_ms() <= now_ms)
		return nullptr;
	const auto found = all->second.find(heard.subject);
	if (found == all->second.end())
		return is_full(heard.topic) ? nullptr
					    : &all->second.emplace(heard.subject, heard).first->second;
	Restriction &held = found->second;
	if (is_block)
		return std::tie(heard.stamp, heard.until_ms) > std::tie(held.stamp, held.until_ms)
			       ? &(held = heard)
			       : nullptr;
	const auto grows = [](const Restriction &from, const Restriction &to) {
		return to.until_ms > from.until_ms ||
		       (to.topic == topic::user && to.since_ms > from.since_ms);
	};
	const bool is_stored =
		(held.is_stored && !grows(held, heard)) || (heard.is_stored && !grows(heard, held));
	if (!grows(held, heard) && is_stored == held.is_stored)
		return nullptr;
	heard.since_ms = std::max(heard.since_ms, held.since_ms);
	heard.until_ms = std::max(heard.until_ms, held.until_ms);
	heard.is_stored = is_stored;
	return &(held = heard);
}

void Restrictions::forget_old(std::int64_t now_ms)
{
	for (auto &[name, all] : topics_)
		std::erase_if(all, [&](const auto &pair) { return pair.second.kept_until_ms() <= now_ms; });
}

const Restriction *Restrictions::find(std::string_view topic, const std::string &subject) const
{
	const auto &all = topics_.at(topic);
	const auto found = all.find(subject);
	return found == all.end() ? nullptr : &found->second;
}

const Restriction *Restrictions::in_force(std::string_view topic, const std::string &subject,
					  std::int64_t now_ms) const
{
	const Restriction *found = find(topic, subject);
	return found && found->until_ms > now_ms ? found : nullptr;
}

std::vector<Restriction> Restrictions::all_in_force(std::string_view topic, std::int64_t now_ms) const
{
	std::vector<Restriction> found;
	for (const auto &[subject, restriction] : topics_.at(topic))
		if (restriction.until_ms > now_ms)
			found.push_back(restriction);
	return found;
}

bool Restrictions::is_full(std::string_view topic) const
{
	const auto all = topics_.find(topic);
	return all != topics_.end() && all->second.size() >= limit_count;
}

} // namespace neuwerk::daemon
