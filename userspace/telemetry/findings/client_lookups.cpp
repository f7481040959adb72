// Assigns each DNS answer to the next connection of the same client to the same address.
#include "telemetry/findings/client_lookups.h"

#include <algorithm>
#include <utility>

namespace neuwerk::observe {

ClientLookups::Lookups &ClientLookups::lookups_of(const Pair &pair)
{
	recent_.insert(older_.extract(pair));
	if (recent_.size() >= pair_limit_count / 2) {
		older_ = std::exchange(recent_, {});
		recent_.insert(older_.extract(pair));
	}
	return recent_[pair];
}

std::atomic<bool> &ClientLookups::is_watched(const Address &client)
{
	return watched_[std::size_t{client.bytes()[14]} << 8 | client.bytes()[15]];
}

void ClientLookups::watch(const Address &client)
{
	is_watched(client) = true;
}

void ClientLookups::add(const Address &client, const Address &address, std::string_view name, Instant time)
{
	if (!is_watched(client))
		return;
	const std::scoped_lock lock(mutex_);
	std::vector<Answer> &unused = lookups_of({client, address}).unused;
	// Of repeated answers, only the first and the last matter.
	if (unused.size() >= 2 && unused.back().name == name && unused[unused.size() - 2].name == name)
		unused.pop_back();
	if (unused.size() == name_limit_count)
		unused.erase(unused.begin());
	unused.push_back({std::string(name), time});
}

std::vector<std::string> ClientLookups::names_for(const Connection &connection, Instant time)
{
	const std::scoped_lock lock(mutex_);
	Lookups &lookups = lookups_of({connection.client, connection.address});
	// Events arrive with a delay. An answer that is newer than the connection belongs to a later one.
	const auto later = std::ranges::upper_bound(lookups.unused, time, {}, &Answer::time);
	if (later != lookups.unused.begin())
		lookups.current.clear();
	for (auto answer = lookups.unused.begin(); answer != later; ++answer)
		if (std::prev(later)->time - answer->time <= parallel_window) {
			std::erase(lookups.current, answer->name);
			lookups.current.push_back(answer->name);
		}
	lookups.unused.erase(lookups.unused.begin(), later);
	if (lookups.by_service.size() == service_limit_count)
		lookups.by_service.clear();
	if (!lookups.current.empty())
		lookups.by_service[connection.service] = lookups.current.back();
	return lookups.current;
}

std::string ClientLookups::likely_name_for(const Connection &connection, Instant now)
{
	const std::scoped_lock lock(mutex_);
	const Lookups &lookups = lookups_of({connection.client, connection.address});
	if (const auto known = lookups.by_service.find(connection.service); known != lookups.by_service.end())
		return known->second;
	for (const Answer &answer : lookups.unused)
		if (now - answer.time <= parallel_window || &answer == &lookups.unused.back())
			return answer.name;
	return lookups.current.empty() ? "" : lookups.current.back();
}

} // namespace neuwerk::observe
