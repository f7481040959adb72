// Stores the latest administrative changes and logins of this node in changes.db.
#pragma once

#include "telemetry/history/search.h"

#include <mutex>

namespace neuwerk::daemon {

inline constexpr int changes_format = 1;

// Safe from every thread.
class ChangeTable {
public:
	// Each kind has its own limit, so that logins and refusals displace no change.
	// A copy is a change of another member, which outlasts that member here. It is listed as a change.
	enum class Kind : std::uint8_t { change, login, refusal, copy };
	static constexpr std::array<std::string_view, 3> kind_names{"change", "login", "refusal"};
	static constexpr std::array<std::int64_t, 4> limit_counts{50'000, 10'000, 10'000, 50'000};
	static constexpr std::size_t copy_batch_count = 500;

	explicit ChangeTable(std::string path) : path_(std::move(path)) {}
	// Adds the members `time`, `time_ms`, `id` and `kind`.
	[[nodiscard]] Result<> add(Kind kind, std::int64_t time_ms, boost::json::object entry);
	// Uses the times and the word of the filter. Returns one more than `limit`, for history::Page.
	[[nodiscard]] Result<boost::json::array> list(const history::Filter &filter, std::optional<Kind> kind,
						      std::size_t limit);

	// Returns the oldest changes of this node whose number exceeds `number`, each with the member
	// `number`.
	[[nodiscard]] Result<boost::json::array> list_after(std::int64_t number);
	// Stores an entry of another member unless it is there already.
	[[nodiscard]] Result<> add_copy(const boost::json::object &entry);

private:
	[[nodiscard]] Result<> insert(Kind kind, history::Position position, const std::string &json);
	[[nodiscard]] Result<storage::Statement> prepare(std::string_view sql);

	const std::string path_;
	std::mutex mutex_;
	std::unique_ptr<storage::Database> database_;
};

} // namespace neuwerk::daemon
