// Reads YAML into the tree of a document, and writes a tree as YAML.
//
// Plain scalars are typed by the core schema of YAML 1.2: `no` is text, `443` is a number, `"443"` is text.
#include "policy/document/document.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "policy/document/tree_builder.h"
#include "base/yaml/parser.h"
#include "base/yaml/quoting.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <utility>

namespace neuwerk::policy {

namespace {

bool is_one_of(std::string_view value, std::initializer_list<std::string_view> words)
{
	return std::find(words.begin(), words.end(), value) != words.end();
}

// [-+]?[0-9]+, 0x[0-9a-fA-F]+ or 0o[0-7]+; a number that does not fit 64 bits becomes a real, as in JSON.
std::optional<Node> read_integer(std::string_view value)
{
	int base = 10;
	std::string_view digits = value;
	if (value.starts_with("0x") || value.starts_with("0o")) {
		base = value[1] == 'x' ? 16 : 8;
		digits.remove_prefix(2);
	} else if (value.starts_with('+')) {
		digits.remove_prefix(1);
	}
	if (digits.starts_with('-') && digits.data() != value.data())
		return std::nullopt;
	const auto end = digits.data() + digits.size();
	std::int64_t integer = 0;
	const auto [stop, error] = std::from_chars(digits.data(), end, integer, base);
	if (digits.empty() || stop != end)
		return std::nullopt;
	return error == std::errc{} ? Node::of_integer(integer) : Node::of_real(value);
}

bool is_real(std::string_view value)
{
	if (is_one_of(value, {".inf", ".Inf", ".INF", "-.inf", "-.Inf", "-.INF", ".nan", ".NaN", ".NAN"}))
		return true;
	if (value.find_first_not_of("0123456789+-.eE") != std::string_view::npos || value.starts_with("+-"))
		return false;
	const std::string_view digits = value.substr(value.starts_with('+'));
	double ignored;
	const auto [stop, error] = std::from_chars(digits.data(), digits.data() + digits.size(), ignored);
	return error != std::errc::invalid_argument && stop == digits.data() + digits.size();
}

Node plain_scalar(std::string_view value)
{
	if (yaml::is_null(value))
		return {};
	const char first = value[0];
	if ((first >= '0' && first <= '9') || first == '+' || first == '-' || first == '.') {
		if (auto integer = read_integer(value))
			return std::move(*integer);
		return is_real(value) ? Node::of_real(value) : Node::of_text(value);
	}
	if (is_one_of(value, {"true", "True", "TRUE", "false", "False", "FALSE"}))
		return Node::of_boolean(first == 't' || first == 'T');
	return Node::of_text(value);
}

// Reads one document. A function that returns false has set `problem_`.
class YamlReader {
public:
	explicit YamlReader(std::string_view document) : parser_(document), has_lines_(has_lines(document)) {}

	Result<Node> read()
	{
		for (bool has_document = false;;) {
			const auto event = parser_.next();
			if (!event)
				return std::unexpected(event.error());
			if (event->type == Type::stream_end && has_document)
				return tree_.last();
			if (event->type == Type::stream_end)
				return fail(ErrorKind::invalid_argument,
					    "line 1, column 1: the document is empty");
			if (event->type == Type::document && std::exchange(has_document, true))
				return fail(ErrorKind::invalid_argument,
					    "more than one YAML document in one file");
			if (event->type != Type::document && !take(*event))
				return fail(ErrorKind::invalid_argument, problem_);
		}
	}

private:
	using Type = yaml::Event::Type;
	using Anchored = std::optional<Node>; // empty while the node is being read
	struct Open {
		yaml::Mark mark;
		Anchored *anchored;
	};

	bool take(const yaml::Event &event)
	{
		if (event.type == Type::collection_end)
			return close();
		if (event.type == Type::alias)
			return alias(event);
		Anchored *anchored = nullptr;
		if (!event.anchor.empty()) {
			anchored = &anchors_[std::string(event.anchor)];
			anchored->reset();
			if (anchors_.size() > yaml::anchor_limit_count)
				return refuse(event.mark,
					      text("more than ", yaml::anchor_limit_count, " anchors"));
		}
		return event.type == Type::scalar ? scalar(event, anchored) : open(event, anchored);
	}

	bool scalar(const yaml::Event &event, Anchored *anchored)
	{
		if (!is_one_of(event.tag, {"", "!", "tag:yaml.org,2002:str"}))
			return refuse_tag(event);
		const auto typed = [&] {
			return event.is_plain ? plain_scalar(event.value) : Node::of_text(event.value);
		};
		if (anchored)
			*anchored = typed();
		if (!tree_.expects_key())
			return tree_.add(typed(), line_of(event.mark)) || refuse(event.mark, tree_.problem());
		if (event.is_plain && event.value == "<<")
			tree_.merge_next_key();
		tree_.key(event.is_plain && yaml::is_null(event.value) ? "null" : event.value,
			  line_of(event.mark));
		return true;
	}

	bool alias(const yaml::Event &event)
	{
		const auto known = anchors_.find(event.anchor);
		if (known == anchors_.end())
			return refuse(event.mark, "an alias refers to an anchor that is not defined; if this "
						  "is a wildcard, put it in quotes");
		const Anchored &anchored = known->second;
		if (!anchored)
			return refuse(event.mark, "an alias refers to the value that it is part of");
		if (tree_.expects_key())
			return refuse(event.mark, "a key must be text, not an alias");
		return tree_.add(*anchored, line_of(event.mark)) || refuse(event.mark, tree_.problem());
	}

	bool open(const yaml::Event &event, Anchored *anchored)
	{
		if (!is_one_of(event.tag, {"", "!", "tag:yaml.org,2002:seq", "tag:yaml.org,2002:map"}))
			return refuse_tag(event);
		if (tree_.expects_key())
			return refuse(event.mark, "a key must be text, not a list or an object");
		open_.push_back({event.mark, anchored});
		const Node::Kind kind = event.type == Type::mapping ? Node::Kind::object : Node::Kind::array;
		return tree_.open(kind, line_of(event.mark)) || refuse(event.mark, tree_.problem());
	}

	bool close()
	{
		const Open closed = open_.back();
		open_.pop_back();
		if (!tree_.close())
			return refuse(closed.mark, tree_.problem());
		if (closed.anchored && !*closed.anchored) // else a node inside has taken the name
			*closed.anchored = tree_.last();
		return true;
	}

	[[nodiscard]] std::uint32_t line_of(yaml::Mark mark) const
	{
		return has_lines_ ? mark.line + 1 : 0;
	}

	bool refuse_tag(const yaml::Event &event)
	{
		return refuse(event.mark, "the tag " + quoted(event.tag) + " is not supported");
	}

	bool refuse(yaml::Mark mark, std::string_view what)
	{
		problem_ = text(parser_.place(mark), ": ", what);
		return false;
	}

	yaml::Parser parser_;
	TreeBuilder tree_;
	bool has_lines_;
	std::vector<Open> open_;
	std::map<std::string, Anchored, std::less<>> anchors_;
	std::string problem_;
};

// Text that is not read back as text, or that the syntax of YAML could take for its own, is quoted.
std::string yaml_text(std::string_view value)
{
	const bool is_plain = yaml::is_plain_word(value) && plain_scalar(value).kind() == Node::Kind::text;
	return is_plain ? std::string(value) : yaml::double_quoted(value);
}

// Writes the node and a line break. The caller has indented its first line.
void append_yaml(const Node &node, std::size_t indent, std::string &out)
{
	if (node.items().empty()) {
		if (node.kind() == Node::Kind::text)
			out += yaml_text(node.text());
		else if (node.kind() == Node::Kind::real)
			out += yaml::from_json(write_json(node, Layout::compact));
		else
			out += node.kind() == Node::Kind::null ? "~" : write_json(node, Layout::compact);
		out += '\n';
		return;
	}
	const bool is_object = node.kind() == Node::Kind::object;
	for (std::size_t i = 0; i < node.items().size(); i++) {
		const Node &item = node.items()[i];
		out.append(i == 0 ? 0 : indent, ' ');
		out += is_object ? yaml::with_colon(yaml_text(node.keys()[i].text()), indent) : "-";
		if (item.items().empty() || (!is_object && item.kind() == Node::Kind::object))
			out += ' ';
		else
			out.append("\n").append(indent + 2, ' ');
		append_yaml(item, indent + 2, out);
	}
}

} // namespace

std::string write_yaml(const Node &node)
{
	std::string out;
	append_yaml(node, 0, out);
	return out;
}

Result<Node> read_yaml(std::string_view bytes)
{
	std::string converted;
	return utf8_of(bytes, converted).and_then([](std::string_view document) {
		return YamlReader(document).read();
	});
}

} // namespace neuwerk::policy
