// Implements optimistic read-modify-write on the store.
#include "api/handling/records.h"

#include "base/text.h"

#include <utility>

namespace neuwerk::api {

Result<> rewrite(state::Session &session, const std::string &key, const Change &change)
{
	const auto attempt = [&]() -> Result<std::optional<bool>> {
		const auto current = NW_TRY(session.get(key));
		const std::uint64_t revision = current ? current->revision : 0;
		auto next = NW_TRY(change(current ? std::optional(current->value) : std::nullopt));
		return state::unless_lost(
			session.write({state::require(key, revision), state::put(key, std::move(next))}),
			true);
	};
	return state::until_done(text("record ", key), attempt);
}

Document::Document(state::Store &store, std::string key) : store_(store), key_(std::move(key)) {}

Result<std::optional<std::string>> Document::read() const
{
	auto record = NW_TRY(store_.get(key_));
	if (!record)
		return std::optional<std::string>();
	return std::optional(std::move(record->value));
}

Result<> Document::change(state::Session &session, const Change &change)
{
	const std::lock_guard turn(turn_);
	return rewrite(session, key_, change);
}

} // namespace neuwerk::api
