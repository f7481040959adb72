// Reads and reviews the list `inject`.
#include "policy/injection.h"

#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/model/rule_traits.h"
#include "policy/read.h"
#include "policy/review.h"

#include <algorithm>
#include <map>
#include <set>

namespace neuwerk::policy {

namespace {

constexpr std::string_view injection_code = "E_INJECT";
constexpr std::size_t placeholder_min_bytes = 8, placeholder_limit_bytes = 256;
constexpr std::size_t injection_header_limit_count = 32;
constexpr std::size_t injection_review_limit_count = 1'000'000; // comparisons; the warnings end there

bool is_wildcard_entry(std::string_view entry)
{
	return hosts::domain_of(entry) != entry;
}

// The Public Suffix List changes, so a stored policy does not depend on it.
void read_secret_hosts(Reading &reading, Object &object, std::vector<std::string> &out)
{
	object.each("hosts", [&](const Node &item, const Path &at) {
		const std::string_view written = as_text(reading, item, at);
		const auto entry = reading.writer() == Writer::record ? hosts::parse_entry(written)
								      : parse_secret_host(written);
		if (!entry)
			reading.fail("E_HOST", at, entry.error().what);
		out.push_back(entry.value_or(""));
	});
	if (out.empty() || out.size() > injection_host_limit_count)
		reading.fail(injection_code, object.path("hosts"),
			     text("list 1 to ", injection_host_limit_count, " hosts that get the secret"));
}

void read_secret_headers(Reading &reading, Object &object, std::vector<std::string> &out)
{
	object.each("headers", [&](const Node &item, const Path &at) {
		const std::string &name = out.emplace_back(lower(as_text(reading, item, at)));
		if (!is_plain_word(name))
			reading.fail(injection_code, at, text(quoted(name), " is not the name of a header"));
		else if (std::ranges::count(framing_headers, name) != 0)
			reading.fail(
				injection_code, at,
				text(quoted(name), " frames or routes a request, and cannot carry a secret"));
	});
	if (!object.find("headers"))
		out.assign(std::begin(credential_headers), std::end(credential_headers));
	if (out.empty() || out.size() > injection_header_limit_count)
		reading.fail(injection_code, object.path("headers"),
			     text("list 1 to ", injection_header_limit_count, " headers, or omit the key"));
}

// No error quotes `secret` or `placeholder`, because the author may have pasted the value there.
model::InjectionRule read_injection(Reading &reading, const Node &node, const Path &path)
{
	Object object(reading, node, path, Kind::injection);
	model::InjectionRule rule{.id = std::string(object.required_text("id"))};
	if (is_blank(rule.id))
		reading.fail("E_RULE_ID", object.path("id"), "blank: an injection rule needs a name");
	(void)object.optional_text("description");
	rule.is_disabled = read_disabled(reading, object);
	rule.secret = object.required_text("secret");
	if (!is_plain_name(rule.secret))
		reading.fail(injection_code, object.path("secret"),
			     text("the name of a stored secret has ", plain_name_rule));
	rule.placeholder = object.required_text("placeholder");
	if (rule.placeholder.size() < placeholder_min_bytes ||
	    rule.placeholder.size() > placeholder_limit_bytes || !is_plain_word(rule.placeholder))
		reading.fail(injection_code, object.path("placeholder"),
			     text("a placeholder has ", placeholder_min_bytes, " to ",
				  placeholder_limit_bytes, " letters, digits, '.', '-' and '_'"));
	read_secret_hosts(reading, object, rule.hosts);
	rule.groups = read_texts(reading, object, "groups");
	if (rule.groups.empty() ||
	    std::ranges::any_of(rule.groups, [](const std::string &id) { return is_blank(id); }))
		reading.fail(injection_code, object.path("groups"),
			     "list the source groups whose clients may use the secret");
	read_secret_headers(reading, object, rule.headers);
	return rule;
}

// Finds the injection rules that can never apply.
class InjectionReview {
public:
	InjectionReview(Reading &reading, const model::Policy &policy) : reading_(reading)
	{
		for (const model::SourceGroup &group : policy.source_groups) {
			std::vector<const model::Match *> &matches = intercepting_[group.id];
			for (const model::Rule &rule : group.rules)
				if (intercepts(rule) && is_enabled(rule) && !group.is_disabled)
					matches.push_back(&rule.match);
		}
	}

	// A missing group only warns: the rule may be inherited, and must not block the deletion of a group.
	void review(const model::InjectionRule &rule, const Path &path)
	{
		const Path groups(path, "groups"), entries(path, "hosts");
		for (std::size_t i = 0; i < rule.groups.size(); i++)
			if (!intercepting_.contains(rule.groups[i]))
				reading_.warn({groups, i},
					      text("there is no group ", quoted(rule.groups[i])));
		for (std::size_t i = 0; i < rule.hosts.size(); i++) {
			const std::string &entry = rule.hosts[i];
			if (!may_be_intercepted(rule, entry))
				reading_.warn({entries, i},
					      text("no rule of these groups intercepts ", quoted(entry),
						   ", so its server gets the placeholder: add a rule with "
						   "tls.mode: intercept"));
			if (is_wildcard_entry(entry))
				reading_.warn(
					{entries, i},
					text("every server with a name in ", quoted(entry),
					     " can get the secret: list exact names if others run one"));
		}
	}

private:
	bool may_be_intercepted(const model::InjectionRule &rule, const std::string &entry)
	{
		const auto overlaps = [&](const std::string &other) {
			return ++work_count_ > injection_review_limit_count || other == entry ||
			       hosts::covers(other, entry) || hosts::covers(entry, other) ||
			       (is_wildcard_entry(entry) && is_wildcard_entry(other));
		};
		return std::ranges::any_of(rule.groups, [&](const std::string &id) {
			const auto group = intercepting_.find(id);
			return group != intercepting_.end() &&
			       std::ranges::any_of(group->second, [&](const model::Match *match) {
				       return match->hosts.empty() ||
					      std::ranges::any_of(match->hosts, overlaps);
			       });
		});
	}

	Reading &reading_;
	std::map<std::string_view, std::vector<const model::Match *>> intercepting_; // by group
	std::size_t work_count_ = 0;
};

} // namespace

Result<std::string> parse_secret_host(std::string_view written)
{
	auto entry = hosts::parse_entry(written);
	if (!entry || (!is_wildcard_entry(*entry) && *entry != hosts::every_name))
		return entry;
	const auto warning = NW_TRY(hosts::check_scope(*entry));
	if (!warning.empty() || hosts::parent_of(hosts::domain_of(*entry)).empty())
		return fail(ErrorKind::invalid_argument,
			    text(quoted(*entry), " would send the secret to the servers of many owners: list "
						 "their names"));
	return entry;
}

bool covers_host(std::span<const std::string> entries, std::string_view name)
{
	return std::ranges::any_of(entries,
				   [&](const std::string &entry) { return hosts::covers(entry, name); });
}

bool fits_header(std::string_view value)
{
	constexpr unsigned char delete_character = 0x7f;
	return !value.empty() && trimmed(value) == value &&
	       std::ranges::none_of(value, [](unsigned char c) { return c < ' ' || c == delete_character; });
}

void read_injections(Reading &reading, Object &document, std::vector<model::InjectionRule> &out)
{
	if (!document.find("inject"))
		return;
	std::set<std::string> ids;
	document.each("inject", [&](const Node &item, const Path &at) {
		if (out.size() == injection_limit_count)
			return reading.fail(injection_code, at,
					    text("more than ", injection_limit_count, " injection rules"));
		const std::string &id = out.emplace_back(read_injection(reading, item, at)).id;
		if (!ids.insert(id).second)
			reading.fail("E_RULE_ID", {at, "id"},
				     text(quoted(id), " is the name of an earlier injection rule"));
	});
}

void review_injections(Reading &reading, const model::Policy &policy)
{
	if (policy.injections.empty())
		return;
	InjectionReview review(reading, policy);
	const Path top, list(top, "inject");
	for (std::size_t i = 0; i < policy.injections.size(); i++)
		if (!policy.injections[i].is_disabled)
			review.review(policy.injections[i], {list, i});
}

} // namespace neuwerk::policy
