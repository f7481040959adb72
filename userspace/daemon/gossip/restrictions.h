// What events forbid for a time: addresses, tokens, users, sessions. Pure; the order of arrival does not
// matter.
#pragma once

#include "fabric/types.h"

#include <limits>
#include <map>

namespace neuwerk::daemon {

namespace topic {

inline constexpr std::string_view block = "block.ip", unblock = "unblock.ip";
inline constexpr std::string_view token = "token.revoked";     // by its jti
inline constexpr std::string_view user = "user.disabled";      // all tokens of a sub until then
inline constexpr std::string_view session = "session.revoked"; // by its key in the map

} // namespace topic

inline constexpr std::int64_t never_ms = std::numeric_limits<std::int64_t>::max();
inline constexpr std::int64_t retention_ms = fabric::event_retention / std::chrono::milliseconds(1);

struct Restriction {
	std::string topic, subject; // an unblock is a block that is over
	std::uint64_t stamp = 0;
	std::int64_t since_ms = 0, until_ms = never_ms;
	std::string by = {}, reason = {};
	bool is_stored = false; // the Store knows of it

	// Until then an older event may come, which it has to outweigh.
	[[nodiscard]] std::int64_t kept_until_ms() const
	{
		return std::max(until_ms, since_ms + retention_ms);
	}
};

// The payload of an event, or a record of the Store: all but topic and subject.
[[nodiscard]] std::string to_payload(const Restriction &restriction);
// Of any event; what its payload does not say has its default.
[[nodiscard]] Restriction read_event(const fabric::Event &event);

class Restrictions {
public:
	static constexpr std::size_t limit_count = 65'536; // of each topic

	// What holds from now on; null: it is no news, restricts nothing, or there is no room.
	const Restriction *merge(Restriction heard, std::int64_t now_ms);
	void forget_old(std::int64_t now_ms);

	// Also one that is over.
	[[nodiscard]] const Restriction *find(std::string_view topic, const std::string &subject) const;
	[[nodiscard]] const Restriction *in_force(std::string_view topic, const std::string &subject,
						  std::int64_t now_ms) const;
	[[nodiscard]] std::vector<Restriction> all_in_force(std::string_view topic,
							    std::int64_t now_ms) const;
	[[nodiscard]] bool remembers_any(std::string_view topic) const
	{
		return !topics_.at(topic).empty();
	}
	[[nodiscard]] bool is_full(std::string_view topic) const;

private:
	std::map<std::string_view, std::map<std::string, Restriction>> topics_{
		{topic::block, {}}, {topic::token, {}}, {topic::user, {}}, {topic::session, {}}};
};

} // namespace neuwerk::daemon
