// Records answered DNS queries in a ring, and renders them for the API.
#include "features/status/query_log.h"

#include "base/address.h"
#include "base/text.h"

namespace neuwerk::daemon {

std::string query_type_name(std::uint16_t type)
{
	static const std::map<std::uint16_t, std::string> known{
		{1, "A"},       {2, "NS"},    {5, "CNAME"},  {6, "SOA"},  {12, "PTR"},
		{15, "MX"},     {16, "TXT"},  {28, "AAAA"},  {33, "SRV"}, {43, "DS"},
		{48, "DNSKEY"}, {64, "SVCB"}, {65, "HTTPS"}, {255, "ANY"}};
	return known.contains(type) ? known.at(type) : text("TYPE", type);
}

void QueryLog::add(const telemetry::AnsweredQuery &query, std::int64_t now_ms)
{
	const std::scoped_lock lock(mutex_);
	if (clock_.now() >= read_until_)
		return;
	if (entries_.size() == limit_count)
		entries_.pop_back();
	entries_.push_front({now_ms, query, std::string(query.name), std::string(query.group),
			     std::string(query.rule),
			     std::vector(query.addresses.begin(), query.addresses.end())});
}

void QueryLog::on_audited_traffic()
{
	const std::scoped_lock lock(mutex_);
	audited_until_ = clock_.now() + audit_timeout;
	is_watched = true;
}

void QueryLog::tick()
{
	const std::scoped_lock lock(mutex_);
	is_watched = clock_.now() < std::max(read_until_, audited_until_);
}

boost::json::array QueryLog::read(const Filter &filter)
{
	std::unique_lock lock(mutex_);
	read_until_ = clock_.now() + reader_timeout;
	is_watched = true;
	std::vector<Entry> wanted;
	for (const Entry &entry : entries_)
		if (wanted.size() < filter.limit && entry.name.contains(filter.name_part) &&
		    (!filter.clients || filter.clients->contains(entry.query.client)))
			wanted.push_back(entry);
	lock.unlock();
	boost::json::array items;
	for (const Entry &entry : wanted) {
		boost::json::array addresses;
		for (const Address &address : entry.addresses)
			addresses.emplace_back(format_address(address));
		items.push_back({{"time_ms", entry.time_ms},
				 {"source_address", format_address(entry.query.client)},
				 {"hostname", entry.name.empty() ? "." : entry.name},
				 {"query_type", query_type_name(entry.query.type)},
				 {"response", names::rcode_name(entry.query.rcode)},
				 {"reason", entry.query.reason},
				 {"allowed", entry.query.is_allowed},
				 {"audited", entry.query.is_audited},
				 {"group_name", entry.group},
				 {"rule_name", entry.rule},
				 {"generation", entry.query.generation},
				 {"addresses", std::move(addresses)}});
	}
	return items;
}

} // namespace neuwerk::daemon
