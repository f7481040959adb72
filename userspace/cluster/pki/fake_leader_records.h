// Emulates the Store in memory for the enrolment tests.
#pragma once

#include "cluster/pki/leader_records.h"

#include <map>

namespace neuwerk::cluster {

class FakeLeaderRecords final : public LeaderRecords {
public:
	std::map<std::string, state::Record, std::less<>> records;
	std::int64_t now_ms = 0; // the leader's clock
	// Runs once before the next write, to simulate a concurrent writer.
	std::function<void()> before_write;
	std::optional<Error> failing; // every call fails with it
	int write_count = 0;          // that were committed

	[[nodiscard]] Result<std::optional<state::Record>> get(std::string_view key) override
	{
		if (failing)
			return std::unexpected(*failing);
		const auto found = records.find(key);
		return found == records.end() ? std::nullopt : std::optional(found->second);
	}

	[[nodiscard]] Result<std::vector<state::Record>> list(std::string_view prefix) override
	{
		if (failing)
			return std::unexpected(*failing);
		std::vector<state::Record> found;
		for (const auto &[key, record] : records)
			if (key.starts_with(prefix))
				found.push_back(record);
		return found;
	}

	[[nodiscard]] Result<> write(state::Write write) override
	{
		if (before_write)
			std::exchange(before_write, nullptr)();
		if (failing)
			return std::unexpected(*failing);
		for (const auto &operation : write.operations)
			if (operation.kind == state::Operation::Kind::require_revision &&
			    revision_of(operation.key) != operation.revision)
				return fail(ErrorKind::conflict, operation.key);
		for (const auto &operation : write.operations)
			apply(operation);
		write_count++;
		return {};
	}

	[[nodiscard]] std::string value(std::string_view key) const
	{
		const auto found = records.find(key);
		return found == records.end() ? "" : found->second.value;
	}

private:
	[[nodiscard]] std::uint64_t revision_of(const std::string &key) const
	{
		const auto found = records.find(key);
		return found == records.end() ? 0 : found->second.revision;
	}

	void apply(const state::Operation &operation)
	{
		using Kind = state::Operation::Kind;
		if (operation.kind == Kind::put)
			records[operation.key] = {operation.key, operation.value,
						  revision_of(operation.key) + 1, 1, now_ms};
		if (operation.kind == Kind::erase)
			records.erase(operation.key);
		if (operation.kind == Kind::collect)
			std::erase_if(records, [&](const auto &entry) {
				return entry.first.starts_with(operation.key) &&
				       entry.second.changed_ms < operation.cutoff_ms;
			});
	}
};

} // namespace neuwerk::cluster
