// Implements a transaction as an overlay of pending writes on the store.
#include "store/state/session.h"

#include "store/state/records.h"

#include <algorithm>
#include <iterator>

namespace neuwerk::state {

Result<std::optional<Record>> Session::get(std::string_view key) const
{
	return store_.get(key);
}

Result<std::vector<Record>> Session::list(std::string_view prefix) const
{
	return store_.list(prefix);
}

Result<Index> Session::write(std::vector<Operation> operations)
{
	return store_.write({.operations = std::move(operations), .actor = actor_});
}

Result<Index> Transaction::commit(std::vector<Operation> more)
{
	std::ranges::move(more, std::back_inserter(operations_));
	return Session::write(std::move(operations_));
}

Result<std::uint64_t> Transaction::revision_of(const std::string &key) const
{
	const auto record = NW_TRY(get(key));
	return record ? record->revision : 0;
}

// Like apply, this checks all requirements before it makes any change. For a key that the transaction has
// already changed, the commit rechecks the requirement from the first access.
Result<Index> Transaction::write(std::vector<Operation> operations)
{
	std::vector<Operation> added;
	for (const Operation &operation : operations) {
		if (operation.kind == Operation::Kind::collect)
			return fail(ErrorKind::internal,
				    text("write: ", operation.key, ": a collection cannot wait for others"));
		if (operation.kind != Operation::Kind::require_revision)
			continue;
		const auto found = NW_TRY(revision_of(operation.key));
		if (found != operation.revision)
			return std::unexpected(changed_meanwhile(operation.key, operation.revision, found));
		if (!written_.contains(operation.key))
			added.push_back(operation);
	}
	for (Operation &operation : operations) {
		if (operation.kind == Operation::Kind::require_revision)
			continue;
		const auto found = NW_TRY(revision_of(operation.key));
		if (operation.kind == Operation::Kind::put)
			written_[operation.key] = {operation.value, found + 1};
		else
			written_[operation.key] = {std::nullopt, 0};
		added.push_back(std::move(operation));
	}
	std::ranges::move(added, std::back_inserter(operations_));
	return store_.applied_index();
}

std::optional<Record> Transaction::record_of(const std::string &key, const Written &written) const
{
	if (!written.value)
		return std::nullopt;
	return Record{.key = key,
		      .value = *written.value,
		      .revision = written.revision,
		      .changed_index = store_.applied_index() + 1, // at the earliest
		      .changed_ms = 0};
}

Result<std::optional<Record>> Transaction::get(std::string_view key) const
{
	if (const auto found = written_.find(key); found != written_.end())
		return record_of(found->first, found->second);
	return store_.get(key);
}

Result<std::vector<Record>> Transaction::list(std::string_view prefix) const
{
	auto records = NW_TRY(store_.list(prefix));
	for (auto written = written_.lower_bound(prefix);
	     written != written_.end() && written->first.starts_with(prefix); ++written) {
		const auto at = std::ranges::lower_bound(records, written->first, {}, &Record::key);
		const bool is_there = at != records.end() && at->key == written->first;
		auto record = record_of(written->first, written->second);
		if (record && is_there)
			*at = std::move(*record);
		else if (record)
			records.insert(at, std::move(*record));
		else if (is_there)
			records.erase(at);
	}
	return records;
}

} // namespace neuwerk::state
