// Uses the same steps on all nodes, so that their summaries add up.
#include "telemetry/history/summary.h"

#include "base/address.h"

#include <algorithm>

namespace neuwerk::history {

namespace {

struct List {
	const char *key, *complete_key;
	bool is_allowed;
};
constexpr std::array<List, 2> lists{
	{{"destinations", "destinations_complete", true}, {"denials", "denials_complete", false}}};

// An earlier release does not say whether a full list is cut.
bool is_cut(const boost::json::object &summary, const List &list)
{
	const boost::json::value *is_complete = summary.if_contains(list.complete_key);
	return is_complete ? !is_complete->as_bool()
			   : summary.at(list.key).as_array().size() >= Summary::listed_limit_count;
}

} // namespace

Summary::Summary(std::int64_t since_ms, std::int64_t until_ms)
    : step_s_(60 * std::max<std::int64_t>(1, ((until_ms - since_ms) / minute_ms + step_limit_count - 1) /
						     step_limit_count))
{
}

void Summary::count(const Destination &destination, const Use &use)
{
	if (destinations_.size() == counted_limit_count && !destinations_.contains(destination)) {
		is_truncated_ = true;
		return;
	}
	Use &sum = destinations_[destination];
	sum.amounts += use.amounts;
	sum.last_ms = std::max(sum.last_ms, use.last_ms);
}

void Summary::note_workload(const std::string &name, std::int64_t first_ms, std::int64_t last_ms)
{
	if (workloads_.size() == workload_limit_count && !workloads_.contains(name)) {
		is_truncated_ = true;
		return;
	}
	auto &times = workloads_.try_emplace(name, first_ms, last_ms).first->second;
	times = {std::min(times.first, first_ms), std::max(times.second, last_ms)};
}

boost::json::array Summary::workloads() const
{
	boost::json::array items;
	for (const auto &[name, times] : workloads_)
		items.push_back({{"name", name}, {"first_ms", times.first}, {"last_ms", times.second}});
	std::ranges::stable_sort(items, std::greater(),
				 [](const auto &item) { return item.at("last_ms").as_int64(); });
	return items;
}

// The rankings leave out an allowed query or request, because its connection is there.
void Summary::count(const Record &record)
{
	if (!record.workload.empty())
		note_workload(record.workload, record.position.time_ms,
			      record.position.time_ms + record.span_ms);
	const bool is_connection = record.kind == Kind::connection;
	const Amounts amounts = is_connection ? record.amounts : Amounts{record.amounts.count};
	Step &step = steps_[record.position.time_ms / 1000 / step_s_ * step_s_];
	step.counts.at(static_cast<std::size_t>(record.verdict)) += amounts.count;
	step.bytes += amounts.bytes_out + amounts.bytes_in;
	if (!is_connection && record.verdict == Verdict::allowed)
		return;
	std::string service = record.kind == Kind::dns ? "dns" : format_protocol(record.protocol);
	if (record.port != 0)
		service += '/' + std::to_string(record.port);
	const std::string name = record.hostname.empty() ? format_address(record.address) : record.hostname;
	count({record.is_aggregate ? "" : name, record.is_aggregate ? "" : service, record.is_inbound,
	       record.verdict, std::string(telemetry::source_text(record.hostname, record.hostname_source))},
	      {amounts, record.position.time_ms + record.span_ms});
}

Result<> Summary::add(Database &database, const Filter &filter, const Clock &clock)
{
	const auto take = [this](const Record &record) {
		count(record);
		return true;
	};
	return visit_matches(database, filter, clock, take).transform([this](const auto &stop) {
		is_truncated_ |= stop.has_value();
	});
}

void Summary::add(const boost::json::value &other)
{
	is_truncated_ |= other.at("truncated").as_bool();
	if (const boost::json::value *listed =
		    other.as_object().if_contains("workloads")) // An earlier release has none.
		for (const boost::json::value &item : listed->as_array())
			note_workload(std::string(item.at("name").as_string()),
				      item.at("first_ms").as_int64(), item.at("last_ms").as_int64());
	for (const boost::json::value &item : other.at("timeline").as_array()) {
		Step &step = steps_[item.at("time").as_int64()];
		step.bytes += item.at("bytes").as_int64();
		for (std::size_t verdict = 0; verdict < verdict_names.size(); verdict++)
			step.counts.at(verdict) += item.at(verdict_names.at(verdict)).as_int64();
	}
	for (std::size_t list = 0; list < lists.size(); list++)
		is_cut_.at(list) |= is_cut(other.as_object(), lists.at(list));
	for (const List &list : lists)
		for (const boost::json::value &item : other.at(list.key).as_array()) {
			const auto text_of = [&](const char *key) {
				return std::string(item.at(key).as_string());
			};
			const auto verdict =
				std::ranges::find(verdict_names, std::string_view(text_of("verdict"))) -
				verdict_names.begin();
			count({text_of("name"), text_of("service"), text_of("direction") == "inbound",
			       std::min(static_cast<Verdict>(verdict), Verdict::denied),
			       text_of("name_source")},
			      {{item.at("count").as_int64(), item.at("bytes_out").as_int64(),
				item.at("bytes_in").as_int64()},
			       item.at("last_ms").as_int64()});
		}
}

void Summary::add_ranking(std::size_t list, boost::json::object &body) const
{
	const auto &[key, complete_key, is_allowed] = lists.at(list);
	std::vector<std::pair<Destination, Use>> rows;
	std::ranges::copy_if(destinations_, std::back_inserter(rows), [&](const auto &row) {
		return (std::get<Verdict>(row.first) == Verdict::allowed) == is_allowed;
	});
	std::ranges::stable_sort(rows, std::greater(), [](const auto &row) {
		const Amounts &amounts = row.second.amounts;
		return std::pair(amounts.bytes_out + amounts.bytes_in, amounts.count);
	});
	body[complete_key] = !is_cut_.at(list) && rows.size() <= listed_limit_count;
	rows.resize(std::min(rows.size(), listed_limit_count));
	boost::json::array items;
	for (const auto &[destination, use] : rows) {
		const auto &[name, service, is_inbound, verdict, source] = destination;
		items.push_back({{"name", name},
				 {"name_source", source},
				 {"service", service},
				 {"direction", is_inbound ? "inbound" : "outbound"},
				 {"verdict", verdict_names.at(static_cast<std::size_t>(verdict))},
				 {"count", use.amounts.count},
				 {"bytes_out", use.amounts.bytes_out},
				 {"bytes_in", use.amounts.bytes_in},
				 {"last_ms", use.last_ms}});
	}
	body[key] = std::move(items);
}

boost::json::object Summary::finish() const
{
	boost::json::array timeline;
	for (const auto &[time_s, step] : steps_) {
		boost::json::object item{{"time", time_s}, {"bytes", step.bytes}};
		for (std::size_t verdict = 0; verdict < verdict_names.size(); verdict++)
			item[verdict_names.at(verdict)] = step.counts.at(verdict);
		timeline.push_back(std::move(item));
	}
	boost::json::object body{
		{"step_s", step_s_}, {"timeline", std::move(timeline)}, {"truncated", is_truncated_}};
	body["workloads"] = workloads();
	for (std::size_t list = 0; list < lists.size(); list++)
		add_ranking(list, body);
	return body;
}

} // namespace neuwerk::history
