// Keeps a bounded number of the values that it sees, for the error message.
#include "policy/sets/formats/selection.h"

#include "base/printable.h"
#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"

namespace neuwerk::feeds {

namespace {

constexpr std::size_t offered_limit_count = 100, offered_limit_bytes = 80;

} // namespace

Result<Selection> Selection::parse(std::span<const std::string> terms)
{
	Selection selection;
	for (const std::string_view term : terms) {
		const std::size_t equals = term.find('=');
		if (equals == std::string_view::npos)
			return fail(ErrorKind::invalid_argument,
				    text("the selection ", quoted(term), " is not KEY=VALUE"));
		selection.wanted_[lower(trimmed(term.substr(0, equals)))].insert(
			lower(trimmed(term.substr(equals + 1))));
	}
	selection.unmatched_ = selection.wanted_;
	return selection;
}

bool Selection::matches(std::span<const Attribute> attributes)
{
	std::set<std::string_view> matched_keys;
	for (const auto &[key, value] : attributes) {
		Values &offered = offered_[std::string(key)];
		if (!value.empty() && offered.size() < offered_limit_count)
			offered.emplace(value.substr(0, offered_limit_bytes));
		if (const auto wanted = wanted_.find(key);
		    wanted != wanted_.end() && wanted->second.contains(lower(value))) {
			unmatched_[wanted->first].erase(lower(value));
			matched_keys.insert(key);
		}
	}
	has_match_ |= matched_keys.size() == wanted_.size();
	return matched_keys.size() == wanted_.size();
}

std::string Selection::offered(const std::string &key) const
{
	const Values &values = offered_.at(key);
	std::string all;
	for (const std::string &value : values)
		all += text(all.empty() ? "" : ", ", printable(value));
	return values.size() < offered_limit_count ? all : all + " and more";
}

Result<> Selection::check() const
{
	const auto refuse = [](std::string what) {
		return fail(ErrorKind::invalid_argument, std::move(what));
	};
	std::string keys;
	for (const auto &[key, values] : offered_)
		keys += text(keys.empty() ? "" : ", ", printable(key));
	for (const auto &[key, values] : unmatched_) {
		if (!offered_.contains(key))
			return refuse(text("cannot select by ", quoted(key), ": this list has ",
					   keys.empty() ? "no keys" : "the keys " + keys));
		if (!values.empty())
			return refuse(text("no record has ", key, ' ', quoted(*values.begin()),
					   ": the list has ", offered(key)));
	}
	if (!wanted_.empty() && !has_match_)
		return refuse("no record matches all keys of the selection together");
	return {};
}

} // namespace neuwerk::feeds
