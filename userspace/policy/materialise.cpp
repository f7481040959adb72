// Completes the tree of a document by the table of the language.
#include "policy/materialise.h"

#include "policy/language.h"
#include "policy/unknown_key.h"

#include <algorithm>
#include <string>
#include <utility>

namespace neuwerk::policy {

namespace {

std::size_t count_of(const Node &node)
{
	std::size_t count = 1;
	for (const Node &item : node.items)
		count += count_of(item);
	return count;
}

void copy(const Node &node, Materialised &out)
{
	out.value_count += count_of(node);
	append_json(node, out.json);
}

void complete(const Node &node, Kind kind, Materialised &out);

// An alternative spelling (a bare text, a list of texts) stays what it is.
void complete_value(const Node &value, Kind inside, Materialised &out)
{
	if (inside != Kind::none && value.kind == Node::Kind::object)
		return complete(value, inside, out);
	if (inside == Kind::none || value.kind != Node::Kind::array)
		return copy(value, out);
	out.value_count++;
	out.json += '[';
	for (const Node &item : value.items) {
		out.json += &item == value.items.data() ? "" : ",";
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
	const auto add_key = [&](std::string_view name) {
		out.json += std::exchange(is_first, false) ? "" : ",";
		append_json(name, out.json);
		out.json += ':';
	};
	for (const Key &key : keys_of(kind)) {
		const Node *written = member(node, key.name);
		const bool is_absent = !written || written->kind == Node::Kind::null;
		if (is_absent && (key.absent == Absent::stays || key.absent == Absent::gone))
			continue;
		add_key(key.name);
		out.value_count += is_absent;
		if (is_absent)
			out.json += key.absent == Absent::list     ? "[]"
				    : key.absent == Absent::object ? "{}"
								   : "null";
		else
			complete_value(*written, key.inside, out);
	}
	for (std::size_t i = 0; i < node.keys.size(); i++)
		if (node.keys[i].starts_with(note_prefix)) {
			add_key(node.keys[i]);
			copy(node.items[i], out);
		}
	out.json += '}';
}

Node text_node(std::string_view text)
{
	Node node;
	node.kind = Node::Kind::text;
	node.text = text;
	return node;
}

void set_if_absent(Node &object, std::string_view key, std::string_view text)
{
	Node *written = member(object, key);
	if (written && written->kind == Node::Kind::null) {
		*written = text_node(text);
	} else if (!written) {
		object.keys.emplace_back(key);
		object.items.push_back(text_node(text));
	}
}

} // namespace

void insert_group_mode(Node &tree, std::string_view mode)
{
	Node *groups = member(tree, "source_groups");
	if (!groups || groups->kind != Node::Kind::array)
		return;
	for (Node &item : groups->items)
		if (item.kind == Node::Kind::object)
			set_if_absent(item, "mode", mode);
}

std::string materialised_rule(const Node &rule)
{
	Materialised out;
	complete(rule, Kind::rule, out);
	return out.json;
}

Materialised materialised(Node tree, const model::Policy &policy)
{
	set_if_absent(tree, "default_policy",
		      policy.default_policy == model::Action::allow ? "allow" : "deny");
	Materialised out;
	complete(tree, Kind::document, out);
	out.json.shrink_to_fit();
	return out;
}

} // namespace neuwerk::policy
