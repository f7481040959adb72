// Classifies records by origin. A record counts as a user's unless neuwerkd is known to generate it.
#include "controller/recovery/own_records.h"

#include "base/address.h"
#include "base/text.h"
#include "cluster/pki/pki.h"
#include "store/records/records.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <string_view>
#include <utility>

namespace neuwerk::daemon {

namespace {

class Words {
public:
	void add(std::string_view what)
	{
		words_ += text(words_.empty() ? "" : ", ", what);
	}
	void count(std::size_t count, std::string_view one, std::string_view many)
	{
		if (count != 0)
			add(text(count, ' ', count == 1 ? one : many));
	}
	[[nodiscard]] std::string take()
	{
		return std::move(words_);
	}

private:
	std::string words_;
};

std::string words_for(const std::vector<state::Record> &records, std::size_t other_node_count)
{
	Words words;
	std::map<std::string_view, std::size_t> counts; // by display name
	std::size_t other_count = 0;
	for (const state::Record &record : records) {
		const records::Kind *kind = records::kind_of(record.key);
		if (!kind)
			other_count++;
		else if (kind->key == records::key::policy_version)
			words.add(text("a policy of revision ", record.value));
		else if (kind->key == records::key::signing_keys && record.revision > 1)
			words.add("signing keys that were changed");
		else if (kind->maker == records::Maker::person && kind->key != records::key::signing_keys)
			counts[kind->what]++;
	}
	for (const records::Kind &kind : records::kinds)
		words.count(std::exchange(counts[kind.what], 0), kind.what, text(kind.what, 's'));
	words.count(other_count, "other record", "other records");
	words.count(other_node_count, "other node", "other nodes");
	return words.take();
}

// An unreadable record counts too, because overcounting is safer.
std::size_t count_other_nodes(const std::vector<state::Record> &records)
{
	const auto count = std::ranges::count_if(records, [](const state::Record &record) {
		if (!record.key.starts_with(cluster::key::nodes))
			return false;
		const auto node = cluster::node_record_of(record);
		return !node || node->status != cluster::NodeStatus::removed;
	});
	return count == 0 ? 0 : static_cast<std::size_t>(count) - 1;
}

} // namespace

Result<OwnRecords> read_own_records(const state::Store &store)
{
	const auto records = NW_TRY(store.list(""));
	OwnRecords own;
	for (const state::Record &record : records) {
		if (record.key == cluster::key::cluster_id)
			own.cluster_id = record.value;
		if (record.key == cluster::key::epoch)
			own.epoch = parse_number(record.value, UINT64_MAX).value_or(own.epoch);
	}
	own.made = words_for(records, count_other_nodes(records));
	return own;
}

Result<std::optional<OwnRecords>> inspect_own_records(const state::Options &options)
{
	std::error_code unused;
	if (!std::filesystem::exists(options.directory + "/state.db", unused))
		return std::nullopt;
	const auto store = NW_TRY(state::Store::open(options));
	return read_own_records(*store).transform(
		[](OwnRecords &&own) { return std::optional(std::move(own)); });
}

} // namespace neuwerk::daemon
