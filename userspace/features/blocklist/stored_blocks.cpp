// Merges the records into the event log, and writes the log's newer blocks.
#include "features/blocklist/stored_blocks.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "features/blocklist/block_table.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr int block_record_format = 1;
constexpr std::size_t written_at_once_count = 64;

} // namespace

StoredBlocks::StoredBlocks(EventLog &log, state::Store &store)
    : log_(log), store_(store), watch_(store.watch(std::string(records::key::blocks),
						   [this](const std::vector<state::Change> &changes) {
							   for (const state::Change &change : changes)
								   on_record(change.key, change.value);
						   }))
{
	for (const state::Record &record :
	     store.list(records::key::blocks).value_or(std::vector<state::Record>()))
		on_record(record.key, record.value);
}

void StoredBlocks::on_record(const std::string &key, const std::optional<std::string> &value)
{
	const std::string network = key.substr(records::key::blocks.size());
	const auto fields = json_fields::object_of(value.value_or(""));
	if (!fields || json_fields::integer_member(*fields, "format") != block_record_format) {
		const std::lock_guard lock(mutex_);
		stamps_.erase(network);
		return;
	}
	Restriction block = read_event({std::string(topic::block), network, value.value_or("")});
	block.since_ms = json_fields::integer_member(*fields, "since_ms").value_or(0);
	block.stamp = static_cast<std::uint64_t>(json_fields::integer_member(*fields, "stamp").value_or(0));
	log_.merge(block);
	const std::lock_guard lock(mutex_);
	stamps_[network] = std::max(stamps_[network], block.stamp);
	changed_.notify_all();
}

bool StoredBlocks::is_stored(const Restriction &block) const
{
	const auto found = stamps_.find(block.subject);
	return found != stamps_.end() && found->second >= block.stamp;
}

// This node's records may be stale. The precondition keeps it from replacing a newer event.
void StoredBlocks::write(const Restriction &block)
{
	const std::string key = text(records::key::blocks, block.subject);
	const auto record = store_.get(key).value_or(std::nullopt);
	if (record)
		on_record(key, record->value);
	if (const std::lock_guard lock(mutex_); is_stored(block))
		return;
	auto fields = json_fields::object_of(to_payload(block)).value_or(boost::json::object());
	fields.insert(
		{{"format", block_record_format}, {"since_ms", block.since_ms}, {"stamp", block.stamp}});
	store_.write(
		{{state::require(key, record ? record->revision : 0),
		  state::collect(std::string(records::key::blocks), log_.safe_now_ms() - 2 * retention_ms),
		  state::put(key, boost::json::serialize(fields))},
		 "neuwerkd"},
		[](const auto &) {});
}

void StoredBlocks::write_missing()
{
	const std::int64_t now_ms = log_.now_ms();
	auto blocks = log_.read(
		[](const Restrictions &all) { return all.all_active(topic::block, -1); }); // also lifted ones
	{
		const std::lock_guard lock(mutex_);
		std::erase_if(blocks, [&](const Restriction &each) {
			return each.kept_until_ms() <= now_ms || is_stored(each);
		});
	}
	if (store_.status().leader == 0)
		return;
	for (const Restriction &block :
	     std::span(blocks).first(std::min(blocks.size(), written_at_once_count)))
		write(block);
}

bool StoredBlocks::commit(const std::string &network)
{
	const auto block = log_.read([&](const Restrictions &all) {
		const Restriction *found = all.find(topic::block, network);
		return found ? std::optional(*found) : std::nullopt;
	});
	if (!block || store_.status().leader == 0)
		return false;
	write(*block);
	std::unique_lock lock(mutex_);
	return changed_.wait_for(lock, EventLog::flush_timeout, [&] { return is_stored(*block); });
}

} // namespace neuwerk::daemon
