// Reading a tree field by field: where we are, what went wrong first, and which keys nobody knows.
//
// The first problem is kept and reading goes on with empty values, so that readers need no error paths of
// their own; whoever started the reading looks at `failed()` once, at the end.
#pragma once

#include "base/spelling.h"
#include "policy/document/document.h"
#include "policy/language/language.h"
#include "policy/policy.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// "source_groups[2].rules[0].match": a chain on the stack; the text is made only when somebody needs it.
class Path {
public:
	Path() = default;
	Path(const Path &parent, std::string_view key) : parent_(&parent), key_(key) {}
	Path(const Path &parent, std::size_t index) : parent_(&parent), index_(index) {}

	[[nodiscard]] std::string text() const;
	// The node there, or the nearest one around it.
	[[nodiscard]] const Node &find(const Node &root) const;

private:
	const Path *parent_ = nullptr;
	std::string_view key_;
	std::size_t index_ = 0;
};

class Reading {
public:
	// The document must outlive the reading.
	Reading(const Node &document, Writer writer) : document_(document), writer_(writer) {}

	[[nodiscard]] Writer writer() const
	{
		return writer_;
	}

	// `code` is a condition of spec/dataplane §1.3. Only the first problem counts.
	void fail(std::string_view code, const Path &path, std::string_view what);
	void warn(const Path &path, std::string what);
	// Instead of a problem that was found already: a misspelt key explains the one that is missing.
	void explain(std::string_view code, const Path &path, std::string_view what);

	[[nodiscard]] bool failed() const
	{
		return !problem_.empty();
	}
	[[nodiscard]] Error error() const
	{
		return {ErrorKind::invalid_argument, problem_};
	}
	[[nodiscard]] std::vector<Warning> take_warnings();
	void clear_warnings() // before the document is read again
	{
		warnings_.clear();
		any_destination_.clear();
	}

	// An allow rule with an empty list of destinations.
	void note_any_destination(std::string_view rule_id)
	{
		any_destination_.emplace_back(rule_id);
	}

	// Of the last problem; 0: unknown.
	[[nodiscard]] std::uint32_t line() const
	{
		return line_;
	}

private:
	[[nodiscard]] std::string place_words(const Path &path);

	const Node &document_;
	Writer writer_;
	std::uint32_t line_ = 0;
	std::string problem_;
	std::vector<Warning> warnings_;
	std::vector<std::string> any_destination_;
};

// Text that must be there; "" and E_JSON when the node is something else.
[[nodiscard]] std::string_view as_text(Reading &reading, const Node &node, const Path &path);
// E_JSON unless the node is a whole number from 0 to max.
[[nodiscard]] std::uint32_t as_number(Reading &reading, const Node &node, const Path &path,
				      std::uint32_t max);

// Whether the object has every key that a stored document has.
[[nodiscard]] bool is_normal_form(const Node &object, std::span<const Key> keys);

// One object of the document. When it goes out of scope, keys that the language does not know there are a
// problem (E_KEY), unless they begin with x- or the document is a record: a newer member may have written
// that.
class Object {
public:
	// `path` must outlive the object.
	Object(Reading &reading, const Node &node, const Path &path, Kind kind);
	~Object();
	Object(const Object &) = delete;
	Object &operator=(const Object &) = delete;

	// Absent and null are the same: nullptr. The second form makes them E_JSON.
	[[nodiscard]] const Node *find(std::string_view key);
	[[nodiscard]] const Node *find_required(std::string_view key);
	[[nodiscard]] std::optional<std::string_view> optional_text(std::string_view key);
	[[nodiscard]] std::string_view required_text(std::string_view key);
	[[nodiscard]] Path path(std::string_view key) const
	{
		return {path_, key};
	}

	// Calls `visit` for each item of a list; the list may be absent, but not null.
	using Visit = std::function<void(const Node &item, const Path &path)>;
	void each(std::string_view key, const Visit &visit);
	// The same for an object that maps names of the author's choice; null is absent.
	using VisitEntry = std::function<void(std::string_view name, const Node &item, const Path &path)>;
	void each_entry(std::string_view key, const VisitEntry &visit);

	// For objects whose keys are selectors: one that is there and empty selects everything, which nobody
	// means who lists addresses. `filled`: those that may be empty. Where every selector is there the
	// document is in its normal form, and empty means any. True when there is an empty one all the same.
	bool check_empty(std::span<const std::string_view> filled = {});

private:
	[[nodiscard]] const Node *member(std::string_view key) const;

	Reading &reading_;
	const Node &node_;
	MemberFinder members_{node_};
	const Path &path_;
	std::span<const Key> known_;
	bool has_failed_before_;
};

} // namespace neuwerk::policy
