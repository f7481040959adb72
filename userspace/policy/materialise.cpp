// Completes the tree of a document by the table of the language.
#include "policy/materialise.h"

#include "policy/hosts/syntax/presets.h"
#include "policy/language/language.h"
#include "policy/language/unknown_key.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace neuwerk::policy {

namespace {

// The unused capacity of a text this large is never touched, so it takes no memory. A copy would.
constexpr std::size_t mapped_text_bytes = 1 << 20;
constexpr std::size_t growth_limit = 3; // of a usual document; a text that outgrows it is copied

std::size_t count_of(const Node &node)
{
	std::size_t count = 1;
	for (const Node &item : node.items())
		count += count_of(item);
	return count;
}

void copy(const Node &node, Materialised &out)
{
	out.value_count += count_of(node);
	append_json(node, out.json);
}

// Returns null for a hostname, and for an unknown preset.
const hosts::Preset *preset_of(const Node &entry)
{
	return hosts::looks_like_preset(entry.text()) ? hosts::parse_preset(entry.text()).value_or(nullptr)
						      : nullptr;
}

// A stored document has the hosts of each preset in its place, so a release without that preset can read it.
Node with_presets_expanded(const Node &list)
{
	if (std::ranges::none_of(list.items(), preset_of))
		return list;
	std::vector<Node> entries;
	for (const Node &entry : list.items())
		if (const hosts::Preset *preset = preset_of(entry))
			std::ranges::transform(preset->hosts, std::back_inserter(entries), Node::of_text);
		else
			entries.push_back(entry);
	return Node::of_items(entries);
}

std::size_t values_added_by_presets(const Node &list)
{
	std::size_t count = 0;
	for (const Node &entry : list.items())
		if (const hosts::Preset *preset = preset_of(entry))
			count += preset->hosts.size() - 1;
	return count;
}

void complete(const Node &node, Kind kind, Materialised &out);

// An alternative spelling (a bare text, a list of texts) stays what it is.
void complete_value(const Node &value, Kind inside, Materialised &out)
{
	if (inside != Kind::none && value.kind() == Node::Kind::object)
		return complete(value, inside, out);
	if (inside == Kind::none || value.kind() != Node::Kind::array)
		return copy(value, out);
	out.value_count++;
	out.json += '[';
	for (const Node &item : value.items()) {
		out.json += &item == value.items().data() ? "" : ",";
		complete_value(item, inside, out);
	}
	out.json += ']';
}

// As text at once: a tree with every optional key would be three times that of the document.
void complete(const Node &node, Kind kind, Materialised &out)
{
	out.value_count++;
	out.json += '{';
	bool is_first = true;
	const auto separate = [&] {
		if (!std::exchange(is_first, false))
			out.json += ',';
	};
	const MemberFinder members(node);
	for (const Key &key : keys_of(kind)) {
		const Node *written = members.find(key.name);
		const bool is_absent = !written || written->kind() == Node::Kind::null;
		if (is_absent && (key.absent == Absent::stays || key.absent == Absent::gone))
			continue;
		separate();
		out.json += '"'; // No key of the language needs an escape.
		out.json += key.name;
		out.json += "\":";
		out.value_count += is_absent;
		if (is_absent)
			out.json += key.absent == Absent::list     ? "[]"
				    : key.absent == Absent::object ? "{}"
								   : "null";
		else if (key.value == Value::hosts)
			copy(with_presets_expanded(*written), out);
		else
			complete_value(*written, key.inside, out);
	}
	for (std::size_t i = 0; i < node.keys().size(); i++)
		if (node.keys()[i].text().starts_with(note_prefix)) {
			separate();
			append_json(node.keys()[i].text(), out.json);
			out.json += ':';
			copy(node.items()[i], out);
		}
	out.json += '}';
}

void set_if_absent(Node &object, std::string_view key, std::string_view text)
{
	const Node *written = member(object, key);
	if (!written || written->kind() == Node::Kind::null)
		object = with_member(object, key, Node::of_text(text));
}

} // namespace

void insert_strict_defaults(Node &document)
{
	if (document.keys().empty()) // An empty document must stay recognisable.
		return;
	set_if_absent(document, "match_dns_binding", "strict");
	set_if_absent(document, "dns_order", "packet");
}

void insert_loose_binding(Node &document)
{
	if (!document.keys().empty())
		set_if_absent(document, "match_dns_binding", "loose");
}

void insert_group_mode(Node &tree, std::string_view mode)
{
	const Node *written = member(tree, "source_groups");
	if (!written || written->kind() != Node::Kind::array)
		return;
	std::vector<Node> groups(written->items().begin(), written->items().end());
	// Reading ends at the first group without an id, so the groups after it need no mode.
	for (Node &group : groups)
		if (group.kind() == Node::Kind::object) {
			set_if_absent(group, "mode", mode);
			if (!member(group, "id"))
				break;
		}
	tree = with_member(tree, "source_groups", Node::of_items(groups));
}

std::size_t stored_value_count(const Node &node, Kind kind)
{
	if (kind == Kind::none || (node.kind() != Node::Kind::object && node.kind() != Node::Kind::array))
		return count_of(node);
	std::size_t count = 1;
	if (node.kind() == Node::Kind::array) {
		for (const Node &item : node.items())
			count += stored_value_count(item, kind);
		return count;
	}
	const MemberFinder members(node);
	for (const Key &key : keys_of(kind)) {
		const Node *written = members.find(key.name);
		if (written && written->kind() != Node::Kind::null)
			count += stored_value_count(*written, key.inside) +
				 (key.value == Value::hosts ? values_added_by_presets(*written) : 0);
		else
			count += key.absent != Absent::stays && key.absent != Absent::gone;
	}
	return count;
}

std::string materialised_rule(const Node &rule)
{
	Materialised out;
	complete(rule, Kind::rule, out);
	return out.json;
}

Materialised materialised(Node tree, const model::Policy &policy, std::size_t written_bytes)
{
	set_if_absent(tree, "default_policy",
		      policy.default_policy == model::Action::allow ? "allow" : "deny");
	Materialised out;
	if (written_bytes >= mapped_text_bytes)
		out.json.reserve(growth_limit * written_bytes);
	complete(tree, Kind::document, out);
	if (out.json.size() < mapped_text_bytes)
		out.json.shrink_to_fit();
	return out;
}

} // namespace neuwerk::policy
