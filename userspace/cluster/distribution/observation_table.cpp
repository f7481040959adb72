// Enforces the size limits on what data planes observe.
#include "cluster/distribution/observation_table.h"

#include "base/compression.h"
#include "base/printable.h"
#include "base/text.h"
#include "cluster/distribution/bundle.h"

#include <utility>

namespace neuwerk::distribution {

namespace {

constexpr std::size_t gap_limit_bytes = 200;

} // namespace

std::uint32_t finding_limit_for(std::size_t node_count)
{
	constexpr std::pair<std::size_t, std::uint32_t> steps[] = {{100, 500}, {1000, 50}};
	constexpr std::uint32_t finding_limit_min = 5;
	for (const auto &[nodes, findings] : steps)
		if (node_count <= nodes)
			return findings;
	return finding_limit_min;
}

v1::PackedItems pack_items(const Result<std::string> &json)
{
	v1::PackedItems items;
	if (!json) {
		items.set_gap(printable_ascii(json.error().what.substr(0, gap_limit_bytes)));
	} else if (json->size() > items_limit_bytes) {
		items.set_gap(text("its items exceed ", items_limit_bytes, " bytes"));
	} else {
		items.set_json(packed(*json));
		items.set_bytes(json->size());
	}
	return items;
}

Result<std::string> unpack_items(const v1::PackedItems &items)
{
	if (items.json().empty())
		return "[]";
	return zstd::decompress(items.json(), std::min<std::size_t>(items.bytes(), items_limit_bytes));
}

v1::Observations ObservationTable::Row::at(Instant now) const
{
	v1::Observations aged = observations;
	aged.set_age_ms(in_ms(now - sent));
	return aged;
}

void ObservationTable::put(v1::Observations observations, Instant now)
{
	const std::size_t list_bytes =
		observations.findings().json().size() + observations.group_hits().json().size() +
		observations.threats().json().size() + observations.rule_hits().json().size();
	if (observations.ByteSizeLong() - list_bytes > fleet_node_limit_bytes ||
	    std::cmp_greater(observations.age_ms(), in_ms(FleetTable::memory)))
		return;
	Row &row = rows_[observations.node_id()];
	bytes_ -= std::exchange(row.bytes, 0);
	for (v1::PackedItems *items : {observations.mutable_group_hits(), observations.mutable_threats(),
				       observations.mutable_findings(), observations.mutable_rule_hits()}) {
		const std::size_t bytes = std::max<std::size_t>(items->bytes(), items->json().size());
		if (bytes > items_limit_bytes || bytes_ + row.bytes + bytes > observations_limit_bytes)
			*items = pack_items(fail(ErrorKind::resource_exhausted,
						 "its items exceed the memory limit of its parent"));
		else
			row.bytes += bytes;
	}
	bytes_ += row.bytes;
	row.sent = now - std::chrono::milliseconds(observations.age_ms());
	row.observations = std::move(observations);
	enqueue(row);
}

void ObservationTable::enqueue(Row &row)
{
	if (!std::exchange(row.is_queued, true))
		updates_.push_back(row.observations.node_id());
}

void ObservationTable::keep_only(const FleetTable &fleet)
{
	const auto erased_count = std::erase_if(rows_, [&](const auto &entry) {
		const bool is_gone = !fleet.contains(entry.first);
		bytes_ -= is_gone ? entry.second.bytes : 0;
		return is_gone;
	});
	if (erased_count != 0)
		std::erase_if(updates_, [&](const std::string &id) { return !rows_.contains(id); });
}

void ObservationTable::copy_to(v1::Fleet &fleet, ObservedPart part, Instant now) const
{
	for (const auto &[id, row] : rows_) {
		v1::Observations &copy = *fleet.add_observations() = row.at(now);
		if (part != ObservedPart::findings)
			copy.clear_findings();
		if (part != ObservedPart::group_hits)
			copy.clear_group_hits();
		if (part != ObservedPart::threats)
			copy.clear_threats();
		if (part != ObservedPart::rule_hits)
			copy.clear_rule_hits();
	}
}

std::optional<v1::Observations> ObservationTable::take_update(Instant now)
{
	if (updates_.empty())
		return std::nullopt;
	Row &row = rows_.at(updates_.front());
	updates_.pop_front();
	row.is_queued = false;
	return row.at(now);
}

void ObservationTable::mark_all_updated()
{
	for (auto &[id, row] : rows_)
		enqueue(row);
}

} // namespace neuwerk::distribution
