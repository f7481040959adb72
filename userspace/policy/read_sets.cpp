// Reads named sets and the references to them, and checks that each reference fits its set.
#include "policy/read.h"

#include "base/address.h"
#include "base/networks.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <algorithm>
#include <map>
#include <set>

namespace neuwerk::policy {

namespace {

constexpr std::size_t set_id_limit_bytes = 64;

std::string as_set_id(Reading &reading, const Node &node, const Path &path)
{
	const std::string_view id = as_text(reading, node, path);
	const auto is_allowed = [](unsigned char c) {
		return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
	};
	if (id.empty() || id.size() > set_id_limit_bytes || !std::ranges::all_of(id, is_allowed) ||
	    std::isalnum(static_cast<unsigned char>(id.front())) == 0)
		reading.fail("E_SET", path,
			     text(quoted(id), " is not a name: use up to ", set_id_limit_bytes,
				  " letters, digits, dots, hyphens and underscores"));
	return std::string(id);
}

model::SetEntry as_entry(Reading &reading, const Node &node, const Path &path)
{
	model::SetEntry entry;
	entry.text = node.kind() == Node::Kind::integer ? text(as_number(reading, node, path, UINT16_MAX))
							: std::string(trimmed(as_text(reading, node, path)));
	const std::string_view word = entry.text, before_dash = trimmed(word.substr(0, word.find('-')));
	if (word.find_first_not_of("0123456789- ") == std::string_view::npos) {
		entry.ports = as_port_range(reading, word, path);
	} else if (const auto first = parse_address(before_dash); first && before_dash != word) {
		const auto last = parse_address(trimmed(word.substr(word.find('-') + 1)));
		if (last && last->is_ipv4() == first->is_ipv4() && *first <= *last)
			entry.networks = networks_between(*first, *last);
		else
			reading.fail("E_IP", path,
				     text(quoted(word), " is not a range from one address to a later one"));
	} else if (word.find_first_not_of("0123456789./") == std::string_view::npos ||
		   parse_address(word.substr(0, word.find('/')))) {
		read_prefix(reading, word, path, entry.networks);
	} else {
		entry.text = as_host_entry(reading, node, path);
	}
	return entry;
}

model::SetEntry read_entry(Reading &reading, const Node &node, const Path &path)
{
	if (node.kind() != Node::Kind::object)
		return as_entry(reading, node, path);
	Object object(reading, node, path, Kind::set_entry);
	const Node *value = object.find_required("value");
	model::SetEntry entry = value ? as_entry(reading, *value, object.path("value")) : model::SetEntry();
	entry.expires_s = read_expiry(reading, object);
	(void)object.optional_text("description");
	return entry;
}

bool has_ports(const model::NamedSet &set)
{
	return !set.entries.empty() && set.entries.front().ports;
}

model::NamedSet read_set(Reading &reading, const Node &node, const Path &path)
{
	Object object(reading, node, path, Kind::set);
	model::NamedSet set;
	if (const Node *id = object.find_required("id"))
		set.id = as_set_id(reading, *id, object.path("id"));
	(void)object.optional_text("description");
	set.is_disabled = read_disabled(reading, object);
	set.feeds = read_set_ids(reading, object, "feeds");
	object.each("entries", [&](const Node &item, const Path &at) {
		const bool is_port =
			set.entries.emplace_back(read_entry(reading, item, at)).ports.has_value();
		if (is_port != has_ports(set) || (is_port && !set.feeds.empty()))
			reading.fail("E_SET", at,
				     "a set of ports cannot also have addresses, hostnames or feeds");
	});
	if (set.entries.empty() && set.feeds.empty())
		reading.warn(path, text("set ", quoted(set.id), " is empty, so it matches nothing"));
	return set;
}

class ReferenceCheck {
public:
	enum class Use { sources, destinations, ports };

	ReferenceCheck(Reading &reading, std::span<const model::NamedSet> sets) : reading_(reading)
	{
		for (const model::NamedSet &set : sets)
			sets_[set.id] = {&set,
					 std::ranges::any_of(set.entries, &model::SetEntry::is_hostname)};
	}

	void check(const Path &list, std::span<const std::string> ids, Use use)
	{
		for (std::size_t i = 0; i < ids.size() && !reading_.failed(); i++)
			if (const std::string problem = problem_of(ids[i], use); !problem.empty())
				reading_.fail("E_SET", {list, i}, problem);
	}

private:
	[[nodiscard]] std::string problem_of(const std::string &id, Use use) const
	{
		const auto found = sets_.find(id);
		if (found == sets_.end())
			return text(quoted(id),
				    " is not the id of a set: define it under the top-level key sets");
		const auto [set, has_hostnames] = found->second;
		if (use == Use::sources && has_hostnames)
			return text("set ", quoted(id), " has hostnames, which cannot be sources");
		if (has_ports(*set) == (use == Use::ports) || (set->entries.empty() && set->feeds.empty()))
			return {};
		return text("set ", quoted(id),
			    has_ports(*set) ? " has ports: use dst_port_sets" : " has no ports");
	}

	Reading &reading_;
	std::map<std::string_view, std::pair<const model::NamedSet *, bool>> sets_;
};

} // namespace

std::int64_t read_expiry(Reading &reading, Object &object)
{
	const auto word = object.optional_text("expires");
	if (!word)
		return model::never_s;
	auto time_ms = parse_time_ms(*word);
	if (!time_ms)
		time_ms = parse_time_ms(text(*word, "T00:00:00Z"));
	if (!time_ms)
		reading.fail("E_TIME", object.path("expires"),
			     text(quoted(*word),
				  " is neither a date such as 2030-01-31 nor a time with a zone, such as "
				  "2030-01-31T18:00:00Z"));
	return time_ms.value_or(0) / 1000;
}

std::vector<std::string> read_set_ids(Reading &reading, Object &object, std::string_view key)
{
	std::vector<std::string> ids;
	object.each(key, [&](const Node &item, const Path &path) {
		ids.push_back(as_set_id(reading, item, path));
	});
	if (ids.empty() && object.find(key))
		reading.fail("E_EMPTY", object.path(key), "the list is empty: list a name, or omit the key");
	return ids;
}

void read_sets(Reading &reading, Object &document, model::Policy &policy)
{
	std::set<std::string> ids;
	if (document.find("sets"))
		document.each("sets", [&](const Node &item, const Path &at) {
			const std::string &id = policy.sets.emplace_back(read_set(reading, item, at)).id;
			if (!ids.insert(id).second)
				reading.fail("E_SET", {at, "id"},
					     text(quoted(id), " is the name of an earlier set"));
		});
	using enum ReferenceCheck::Use;
	ReferenceCheck references(reading, policy.sets);
	const Path inbound = document.path("inbound");
	for (std::size_t i = 0; i < policy.inbound.size(); i++) {
		const Path rule(inbound, i);
		references.check({rule, "from_sets"}, policy.inbound[i].source_sets, sources);
	}
	const Path groups = document.path("source_groups");
	for (std::size_t g = 0; g < policy.source_groups.size(); g++) {
		const model::SourceGroup &group = policy.source_groups[g];
		const Path at(groups, g), of_sources(at, "sources"), rules(at, "rules");
		references.check({of_sources, "sets"}, group.sources.sets, sources);
		for (std::size_t r = 0; r < group.rules.size(); r++) {
			const Path rule(rules, r), match(rule, "match");
			if (const auto &used = group.rules[r].match.sets) {
				references.check({match, "dst_sets"}, used->destinations, destinations);
				references.check({match, "src_port_sets"}, used->source_ports, ports);
				references.check({match, "dst_port_sets"}, used->destination_ports, ports);
			}
		}
	}
}

} // namespace neuwerk::policy
