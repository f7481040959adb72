// Bounds the open queries and the size of their answers.
#include "cluster/distribution/query_table.h"

#include <algorithm>

namespace neuwerk::distribution {

bool QueryTable::open(const v1::HistoryQuery &query, Instant now)
{
	if (query.id() == 0 || query.ByteSizeLong() > target_limit_bytes || queries_.contains(query.id()))
		return false;
	if (queries_.size() == limit_count)
		queries_.erase(std::ranges::min_element(queries_, {},
							[](const auto &each) { return each.second.opened; }));
	queries_[query.id()] = {now};
	return true;
}

void QueryTable::add(v1::Observations answer)
{
	const auto found = queries_.find(answer.query_id());
	if (found == queries_.end() ||
	    answer.ByteSizeLong() - answer.answer().json().size() > fleet_node_limit_bytes)
		return;
	Query &query = found->second;
	query.bytes += std::max<std::size_t>(answer.answer().bytes(), answer.answer().json().size());
	if (query.bytes > answers_limit_bytes)
		*answer.mutable_answer() =
			pack_items(fail(ErrorKind::resource_exhausted,
					"the data planes have too many results: add a filter"));
	const std::string node_id = answer.node_id();
	query.answers[node_id] = std::move(answer);
}

std::optional<v1::Observations> QueryTable::take(std::optional<std::uint64_t> id)
{
	for (auto &[each, query] : queries_)
		if (id.value_or(each) == each && !query.answers.empty())
			return std::move(query.answers.extract(query.answers.begin()).mapped());
	return std::nullopt;
}

} // namespace neuwerk::distribution
