// Carries the actor and the transaction of a request to all code that writes records for it.
//
//   Session session(store, actor);    each write() is its own transaction
//   Transaction all(store, actor);    write() adds to it, get() and list() show it, nothing is stored yet
//   all.commit({put(…)});             stores those writes and the given ones atomically
#pragma once

#include "base/text.h"
#include "store/state/state.h"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace neuwerk::state {

// Safe from every thread.
class Session {
public:
	Session(Store &store, std::string actor) : store_(store), actor_(std::move(actor)) {}
	virtual ~Session() = default;
	Session(const Session &) = delete;
	Session &operator=(const Session &) = delete;

	[[nodiscard]] const std::string &actor() const
	{
		return actor_;
	}
	// These behave like the Store's methods.
	[[nodiscard]] virtual Result<std::optional<Record>> get(std::string_view key) const;
	[[nodiscard]] virtual Result<std::vector<Record>> list(std::string_view prefix) const;
	[[nodiscard]] virtual Result<Index> write(std::vector<Operation> operations);

protected:
	Store &store_;
	std::string actor_;
};

// For one thread. write() returns the errors that the Store would, but nothing is durable before commit().
class Transaction final : public Session {
public:
	using Session::Session;

	[[nodiscard]] bool is_empty() const
	{
		return operations_.empty();
	}
	[[nodiscard]] Result<std::optional<Record>> get(std::string_view key) const override;
	[[nodiscard]] Result<std::vector<Record>> list(std::string_view prefix) const override;
	[[nodiscard]] Result<Index> write(std::vector<Operation> operations) override;
	// Call this once, as the last call. Fails with conflict, and writes nothing, if another writer has
	// changed a record that the writes require.
	[[nodiscard]] Result<Index> commit(std::vector<Operation> more);

private:
	struct Written {
		std::optional<std::string> value; // nullopt: erased
		std::uint64_t revision;
	};
	[[nodiscard]] Result<std::uint64_t> revision_of(const std::string &key) const;
	[[nodiscard]] std::optional<Record> record_of(const std::string &key, const Written &written) const;

	std::vector<Operation> operations_;
	std::map<std::string, Written, std::less<>> written_;
};

// A writer that loses to others this many times in a row gives up with conflict.
inline constexpr int attempt_limit_count = 64;

// Retries `attempt` until it returns an answer. An attempt reads, decides and writes. It returns
// Result<std::optional<Answer>>, with nullopt after a write conflict (see unless_lost). `what` names the
// changed object in the error at the retry limit.
template <typename Attempt>
[[nodiscard]] auto optimistically(std::string_view what, const Attempt &attempt)
	-> Result<typename std::invoke_result_t<Attempt>::value_type::value_type>
{
	for (int tried = 0; tried < attempt_limit_count; tried++) {
		auto answer = NW_TRY(attempt());
		if (answer)
			return std::move(*answer);
	}
	return fail(ErrorKind::conflict,
		    text(what, ": others changed it ", attempt_limit_count, " times meanwhile: try again"));
}

template <typename Answer>
[[nodiscard]] Result<std::optional<Answer>> unless_lost(const Result<Index> &written, Answer answer)
{
	if (written)
		return std::optional(std::move(answer));
	if (written.error().kind == ErrorKind::conflict)
		return std::nullopt;
	return std::unexpected(written.error());
}

// For attempts that return no value.
[[nodiscard]] inline Result<> until_done(std::string_view what,
					 const std::function<Result<std::optional<bool>>()> &attempt)
{
	const auto done = optimistically(what, attempt);
	return done ? Result<>() : std::unexpected(done.error());
}

} // namespace neuwerk::state
