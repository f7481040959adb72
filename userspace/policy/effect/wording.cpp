// Words the warning about a cancelled item, and chooses its fixes.
#include "policy/effect/cancelled.h"

#include "base/syntax_fault.h"
#include "base/text.h"

#include <algorithm>
#include <set>

namespace neuwerk::policy::effect {

namespace {

constexpr std::string_view unreached_words = "no packet reaches ",
			   overridden_words = " is overridden: ", undeciding_words = " never decides: ";

// by Remainder
constexpr std::array remainder_texts{
	"",
	"; it may still affect which names resolve",
	"; it may still apply to its names at other addresses, or through an alias",
	"; it may still apply to IPv6 clients from a feed or Kubernetes",
	"; audit mode may still report its denials",
	"; it may still apply to internal traffic",
	"; it may still apply to ESP and GRE",
	"; it still gives the policy the packet order of DNS",
	"; the configuration still gives it external addresses"};

class Wording {
public:
	Wording(const model::Policy &policy, const Cancelled &found)
	    : policy_(policy), found_(found), item_(found.item),
	      first_(**std::ranges::min_element(found.by, {}, &Item::rank)),
	      remainder_(remainder_texts.at(static_cast<std::size_t>(found.remainder)))
	{
	}

	[[nodiscard]] FixableWarning of_group() const
	{
		const bool is_whole = found_.kind == Cancelled::Kind::group;
		const std::string name = text("group ", quoted(item_.group->id)),
				  path = group_path(item_.group_index);
		std::set<const model::SourceGroup *> groups;
		for (const Item *earlier : found_.by)
			groups.insert(earlier->group);
		return with_fixes(
			{is_whole ? path : path + ".sources",
			 text(name,
			      is_whole ? text(undeciding_words)
				       : text(" never decides for ", found_.part, ": "),
			      "the earlier group ", quoted(first_.group->id),
			      groups.size() > 1 ? " and others decide" : " decides", " all traffic of ",
			      is_whole ? "its" : "these", " clients", remainder_)},
			path, name);
	}

	[[nodiscard]] FixableWarning of_default() const
	{
		const std::string path = group_path(item_.group_index) + ".default_action",
				  rule = text("rule ", quoted(first_.rule->id));
		FixableWarning warning{
			{path, text("the default_action of group ", quoted(item_.group->id),
				    " never applies: ", rule, " matches all traffic", remainder_)}};
		warning.fixes.push_back(deletion(path_of(first_), rule));
		warning.fixes.back().changes_traffic = true;
		if (found_.is_deletable)
			warning.fixes.push_back(deletion(path, "the default action"));
		return warning;
	}

	[[nodiscard]] FixableWarning of_rule() const
	{
		const std::string name = text("rule ", quoted(id_of(item_))), path = path_of(item_);
		const std::string cause = text(earlier_name(),
					       std::ranges::count(found_.by, &first_) == std::ssize(found_.by)
						       ? " matches"
						       : " and others match",
					       " all of its traffic", remainder_);
		if (found_.kind == Cancelled::Kind::destination_set)
			return with_fixes(
				{path + ".match.dst_sets",
				 text("set ", quoted(found_.part), " is overridden in ", name, ": ", cause)},
				path, name);
		const bool is_reached =
			found_.remainder == Remainder::other_addresses || found_.remainder == Remainder::ipv6;
		return with_fixes({path, is_reached ? text(name, overridden_words, cause)
						    : text(unreached_words, name, ": ", cause)},
				  path, name);
	}

private:
	[[nodiscard]] const std::string &id_of(const Item &item) const
	{
		return item.rule ? item.rule->id : policy_.inbound[item.index].id;
	}

	static std::string path_of(const Item &item)
	{
		return item.rule ? rule_path(item.group_index, item.index)
				 : text("inbound[", item.index, ']');
	}

	[[nodiscard]] std::string earlier_name() const
	{
		if (first_.group == item_.group)
			return text("the earlier rule ", quoted(id_of(first_)));
		return text(first_.rule ? text("rule ", quoted(id_of(first_))) : "the default_action",
			    " of the earlier group ", quoted(first_.group->id));
	}

	[[nodiscard]] FixableWarning with_fixes(Warning warning, const std::string &path,
						std::string_view name) const
	{
		FixableWarning out{std::move(warning)};
		if (found_.is_conflict && first_.group == item_.group)
			out.fixes.push_back(move_before(path, id_of(item_), path_of(first_), id_of(first_)));
		else if (found_.is_conflict)
			out.fixes.push_back(move_before(group_path(item_.group_index), item_.group->id,
							group_path(first_.group_index), first_.group->id));
		if (found_.is_deletable)
			out.fixes.push_back(deletion(path, name));
		return out;
	}

	const model::Policy &policy_;
	const Cancelled &found_;
	const Item &item_, &first_;
	std::string_view remainder_;
};

} // namespace

bool says_cancelled(std::string_view what)
{
	return std::ranges::any_of(std::array{unreached_words, overridden_words, undeciding_words},
				   [&](std::string_view words) { return what.contains(words); });
}

FixableWarning warning_of(const model::Policy &policy, const Cancelled &cancelled)
{
	const Wording wording(policy, cancelled);
	if (cancelled.kind == Cancelled::Kind::group || cancelled.kind == Cancelled::Kind::source)
		return wording.of_group();
	return cancelled.kind == Cancelled::Kind::default_action ? wording.of_default() : wording.of_rule();
}

} // namespace neuwerk::policy::effect
