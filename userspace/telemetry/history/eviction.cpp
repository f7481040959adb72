// Cuts the largest clients down to a common number of records.
#include "telemetry/history/eviction.h"

#include "base/text.h"
#include "telemetry/history/record.h"
#include "telemetry/history/rows.h"

#include <algorithm>
#include <vector>

namespace neuwerk::history {

namespace {

constexpr std::int64_t evicted_min_count = 2 * transaction_row_count, evicted_limit_count = 16'384;

struct Share {
	std::string client;
	std::int64_t count;
};

// `shares` has the largest first. Returns how many records each of them can keep.
std::int64_t level_of(const std::vector<Share> &shares, std::int64_t evicted_count)
{
	std::int64_t sum = 0;
	for (std::size_t cut = 1; cut <= shares.size(); cut++) {
		sum += shares[cut - 1].count;
		const std::int64_t level = (sum - evicted_count) / static_cast<std::int64_t>(cut);
		if (cut == shares.size() || level >= shares[cut].count)
			return std::max<std::int64_t>(level, 0);
	}
	return 0;
}

Result<> cut_to(storage::Database &database, std::vector<Share> &shares, std::int64_t level)
{
	auto erase = NW_TRY(
		database.prepare("DELETE FROM records WHERE client = ?1 AND (time_ms, id) IN (SELECT "
				 "time_ms, id FROM records WHERE client = ?1 ORDER BY time_ms LIMIT ?2)"));
	std::erase_if(shares, [&](const Share &share) { return share.count <= level; });
	Result<> done;
	const auto erase_some = [&] {
		for (std::int64_t room = transaction_row_count; done && room > 0 && !shares.empty();) {
			Share &share = shares.back();
			const std::int64_t count = std::min(room, share.count - level);
			done = erase.bind(1, share.client).bind(2, count).run();
			room -= count;
			share.count -= count;
			if (share.count == level)
				shares.pop_back();
		}
		return done;
	};
	while (done && !shares.empty())
		done = in_transaction(database, erase_some);
	return done;
}

} // namespace

Result<> evict(storage::Database &database, std::int64_t now_ms)
{
	const std::string is_new = text("first_ms > ", now_ms - day_ms);
	std::int64_t count = 0;
	bool takes_only_new = false;
	std::vector<Share> shares;
	const auto read_totals = [&](const storage::Statement &row) {
		count = std::clamp(row.integer(0) / 100, evicted_min_count, evicted_limit_count);
		takes_only_new = row.integer(1) > std::max(row.integer(0) / 4, row.integer(2));
		return false;
	};
	const auto read_share = [&](const storage::Statement &row) {
		shares.push_back({std::string(row.bytes(0)), row.integer(1)});
		return true;
	};
	NW_TRY(for_each_row(
		database.prepare(text("SELECT sum(records), sum(records) FILTER (WHERE ", is_new,
				      "), max(records) FILTER (WHERE NOT ", is_new, ") FROM clients")),
		read_totals));
	NW_TRY(for_each_row(database.prepare(text("SELECT address, records FROM clients WHERE ",
						  takes_only_new ? is_new : "true",
						  " ORDER BY records DESC, last_ms LIMIT ", count)),
			    read_share));
	return cut_to(database, shares, level_of(shares, count));
}

} // namespace neuwerk::history
