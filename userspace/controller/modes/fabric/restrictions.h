// Merges events into restrictions, each of which forbids a subject for a time. The order of events does not
// affect the result.
#pragma once

#include "cluster/fabric/types.h"

#include <limits>
#include <map>

namespace neuwerk::daemon {

inline constexpr std::int64_t never_ms = std::numeric_limits<std::int64_t>::max();
inline constexpr std::int64_t retention_ms = fabric::event_retention / std::chrono::milliseconds(1);

struct Restriction {
	std::string topic, subject;
	std::uint64_t stamp = 0; // of its event; 0: it comes from the store
	std::int64_t since_ms = 0, until_ms = never_ms;
	std::string by = {}, reason = {};
	bool is_stored = false; // The store has a record of it.

	// An expired restriction is kept while an older event, which it overrides, can still arrive.
	[[nodiscard]] std::int64_t kept_until_ms() const
	{
		return std::max(until_ms, since_ms + retention_ms);
	}
};

// Describes how the events of one topic are merged.
struct RestrictionKind {
	std::string_view topic;
	// The topic that ends a restriction early. With one, the latest event wins. Without one, a
	// restriction only grows.
	std::string_view lifted_by = {};
	bool is_short_lived = false;                                     // It lasts at most retention_ms.
	bool grows_with_start = false;                                   // A later since_ms restricts more.
	std::string (*canonical_subject)(const std::string &) = nullptr; // returns "" for an invalid one
};

// Returns the payload of an event or the value of a record, which omit the topic and the subject.
[[nodiscard]] std::string to_payload(const Restriction &restriction);
// Accepts any event. Fields that the payload lacks keep their defaults.
[[nodiscard]] Restriction read_event(const fabric::Event &event);

class Restrictions {
public:
	static constexpr std::size_t limit_count = 65'536; // of each kind

	void add_kind(const RestrictionKind &kind);
	// Applies the maximum lifetime of the restriction's kind.
	[[nodiscard]] Restriction bounded(Restriction restriction) const;

	// Gives an update its canonical topic, subject and end. Returns its kind, or null if it has no
	// effect.
	const RestrictionKind *normalise(Restriction &update, std::int64_t now_ms) const;
	// Returns the merged restriction, or null if nothing changed or the table is full.
	const Restriction *merge(Restriction update, std::int64_t now_ms);
	void forget_old(std::int64_t now_ms);

	// Also finds an expired or lifted restriction.
	[[nodiscard]] const Restriction *find(std::string_view topic, const std::string &subject) const;
	[[nodiscard]] const Restriction *find_active(std::string_view topic, const std::string &subject,
						     std::int64_t now_ms) const;
	[[nodiscard]] std::vector<Restriction> all_active(std::string_view topic, std::int64_t now_ms) const;
	[[nodiscard]] std::size_t count(std::string_view topic) const; // with expired and lifted ones
	[[nodiscard]] bool is_full(std::string_view topic) const
	{
		return count(topic) >= limit_count;
	}

private:
	struct Table {
		RestrictionKind kind;
		std::map<std::string, Restriction> by_subject = {};
	};
	std::vector<Table> tables_;
};

} // namespace neuwerk::daemon
