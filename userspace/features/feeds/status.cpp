// Doubles the pause after each failure, up to the interval of the feed.
#include "features/feeds/status.h"

#include "base/json_fields.h"

namespace neuwerk::feeds {

namespace {

constexpr std::int64_t ms_per_s = 1000, doubling_limit_count = 16, clock_tolerance_ms = 60'000;

} // namespace

Status Status::parse(std::string_view json)
{
	json_fields::Reader fields(json, {});
	boost::json::object all = json_fields::object_of(json).value_or(boost::json::object());
	return {fields.number("started_ms"),
		fields.number("finished_ms"),
		fields.number("succeeded_ms"),
		fields.number("not_before_ms"),
		fields.number("requested_ms"),
		all["is_downloading"] == true,
		all["has_new_source"] == true,
		fields.text("node_id"),
		fields.number("failure_count"),
		fields.number("download_count"),
		fields.number("failed_download_count"),
		fields.text("error"),
		{fields.text("etag"), fields.text("last_modified")},
		summary_of(all["enforced"]),
		summary_of(all["held"]),
		fields.text("hold_reason")};
}

std::string Status::json() const
{
	return boost::json::serialize(boost::json::object{{"started_ms", started_ms},
							  {"finished_ms", finished_ms},
							  {"succeeded_ms", succeeded_ms},
							  {"not_before_ms", not_before_ms},
							  {"requested_ms", requested_ms},
							  {"is_downloading", is_downloading},
							  {"has_new_source", has_new_source},
							  {"node_id", node_id},
							  {"failure_count", failure_count},
							  {"download_count", download_count},
							  {"failed_download_count", failed_download_count},
							  {"error", error},
							  {"etag", validators.etag},
							  {"last_modified", validators.last_modified},
							  {"enforced", json_of(enforced)},
							  {"held", json_of(held)},
							  {"hold_reason", hold_reason}});
}

std::int64_t Status::earliest_ms(const Definition &feed, std::int64_t now_ms) const
{
	if (started_ms > now_ms + clock_tolerance_ms)
		return 0;
	return std::max(not_before_ms,
			feed.shortest_pause_s() == 0 ? 0 : started_ms + feed.shortest_pause_s() * ms_per_s);
}

// A download that never finished counts as a failure.
std::int64_t Status::due_ms(const Definition &feed, std::int64_t now_ms) const
{
	if (feed.url.empty())
		return INT64_MAX;
	if ((requested_ms != 0 && !is_downloading) || started_ms > now_ms + clock_tolerance_ms)
		return std::min(requested_ms, now_ms);
	const std::int64_t failures =
		std::min(failure_count + (is_downloading ? 1 : 0), doubling_limit_count);
	const std::int64_t pause_s =
		failures <= 0 ? feed.interval_s : std::min(first_retry_s << (failures - 1), feed.interval_s);
	return std::max(started_ms + pause_s * ms_per_s, earliest_ms(feed, now_ms));
}

} // namespace neuwerk::feeds
