// Writes fingerprints as JSON with sorted keys.
#include "policy/merge/values.h"

#include "policy/document/document.h"

#include <algorithm>

namespace neuwerk::policy::merging {

namespace {

void append_fingerprint(const Node &value, const KeyFilter &omits, std::string &out)
{
	if (is_absent(value))
		return;
	if (value.kind() == Node::Kind::array) {
		for (const Node &item : value.items())
			append_fingerprint(item, {}, out += &item == value.items().data() ? '[' : ',');
		out += ']';
		return;
	}
	if (value.kind() != Node::Kind::object)
		return append_json(value, out);
	std::vector<std::pair<std::string_view, const Node *>> members;
	for (std::size_t index = 0; const Node &key : value.keys())
		if (const Node &item = value.items()[index++];
		    !is_absent(item) && !(omits && omits(key.text())))
			members.emplace_back(key.text(), &item);
	std::ranges::sort(members);
	out += '{';
	for (const auto &[key, item] : members) {
		append_json(key, out);
		append_fingerprint(*item, {}, out += ':');
		out += ',';
	}
	out += '}';
}

} // namespace

bool is_absent(const Node &value)
{
	return value.kind() == Node::Kind::null ||
	       (value.kind() == Node::Kind::array && value.items().empty());
}

Node value_at(const Node &object, std::string_view key)
{
	const Node *found = member(object, key);
	return found ? *found : Node();
}

std::span<const Node> items_of(const Node &list)
{
	return list.kind() == Node::Kind::array ? list.items() : std::span<const Node>();
}

Node with_value(const Node &object, std::string_view key, const Node &value)
{
	if (!is_absent(value))
		return with_member(object, key, value);
	return is_absent(value_at(object, key)) ? object : without_member(object, key);
}

std::string fingerprint(const Node &value, const KeyFilter &omits)
{
	std::string out;
	append_fingerprint(value, omits, out);
	return out;
}

std::string content_of(const Node &item)
{
	return fingerprint(item, [](std::string_view key) { return key == "priority"; });
}

std::string text_of(const Node &scalar)
{
	return scalar.kind() == Node::Kind::integer ? std::to_string(scalar.integer())
						    : std::string(scalar.text());
}

std::string_view name_key_of(Kind kind)
{
	switch (kind) {
	case Kind::none:
	case Kind::kubernetes:
		return "";
	case Kind::set_entry:
		return "value";
	case Kind::test:
		return "name";
	default:
		return "id";
	}
}

std::string name_of(const Node &item, Kind kind)
{
	return text_of(item.kind() == Node::Kind::object ? value_at(item, name_key_of(kind)) : item);
}

} // namespace neuwerk::policy::merging
