// JSON text into the neutral tree and back: the only file that sees Boost.JSON.
#include "policy/document/document.h"

#include "base/saved_text.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/document/tree_builder.h"

#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/string_view.hpp>

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

namespace neuwerk::policy {

namespace {

namespace json = boost::json;
using Code = json::error_code;
using Piece = json::string_view;

// Called by json::basic_parser for every token; a false return stops it.
struct Handler {
	static constexpr std::size_t max_object_size = std::numeric_limits<std::size_t>::max();
	static constexpr std::size_t max_array_size = std::numeric_limits<std::size_t>::max();
	static constexpr std::size_t max_key_size = std::numeric_limits<std::size_t>::max();
	static constexpr std::size_t max_string_size = std::numeric_limits<std::size_t>::max();

	TreeBuilder tree;
	std::string_view rest;  // of the document, behind the last token whose place is known
	std::uint32_t line = 0; // where `rest` begins; 0: the document has one line
	std::string parts;      // of a string that arrives in pieces

	// Pieces without an escape lie in the document itself.
	void reach(Piece piece)
	{
		const std::less<> before;
		const char *end = rest.data() + rest.size();
		if (line == 0 || before(piece.data(), rest.data()) || before(end, piece.data()))
			return;
		const auto count = static_cast<std::size_t>(piece.data() - rest.data());
		line += static_cast<std::uint32_t>(std::count(rest.data(), piece.data(), '\n'));
		rest.remove_prefix(count);
	}

	static bool tell(bool is_accepted, Code &code)
	{
		if (!is_accepted)
			code = json::error::extra_data; // any error stops the parser
		return is_accepted;
	}

	bool add(Node node, Code &code)
	{
		parts.clear();
		return tell(tree.add(std::move(node), line), code);
	}

	// Valid until `parts` changes.
	std::string_view whole(Piece tail)
	{
		reach(tail);
		return parts.empty() ? std::string_view(tail.data(), tail.size())
				     : parts.append(tail.data(), tail.size());
	}

	bool part(Piece piece)
	{
		parts.append(piece.data(), piece.size());
		return true;
	}

	bool on_document_begin(Code &)
	{
		return true;
	}
	bool on_document_end(Code &)
	{
		return true;
	}
	bool on_object_begin(Code &code)
	{
		return tell(tree.open(Node::Kind::object, line), code);
	}
	bool on_object_end(std::size_t, Code &code)
	{
		return tell(tree.close(), code);
	}
	bool on_array_begin(Code &code)
	{
		return tell(tree.open(Node::Kind::array, line), code);
	}
	bool on_array_end(std::size_t, Code &code)
	{
		return tell(tree.close(), code);
	}
	bool on_key_part(Piece piece, std::size_t, Code &)
	{
		return part(piece);
	}
	bool on_key(Piece tail, std::size_t, Code &)
	{
		const std::string_view name = whole(tail);
		tree.key(name, line);
		parts.clear();
		return true;
	}
	bool on_string_part(Piece piece, std::size_t, Code &)
	{
		return part(piece);
	}
	bool on_string(Piece tail, std::size_t, Code &code)
	{
		return add(Node::of_text(whole(tail)), code);
	}
	bool on_number_part(Piece piece, Code &)
	{
		return part(piece);
	}
	bool on_int64(std::int64_t value, Piece tail, Code &code)
	{
		reach(tail);
		return add(Node::of_integer(value), code);
	}
	bool on_uint64(std::uint64_t, Piece tail, Code &code)
	{
		return add(Node::of_real(whole(tail)), code);
	}
	bool on_double(double, Piece tail, Code &code)
	{
		return add(Node::of_real(whole(tail)), code);
	}
	bool on_bool(bool value, Code &code)
	{
		return add(Node::of_boolean(value), code);
	}
	bool on_null(Code &code)
	{
		return add(Node(), code);
	}
	bool on_comment_part(Piece, Code &)
	{
		return true;
	}
	bool on_comment(Piece, Code &)
	{
		return true;
	}
};

void write(const Node &node, std::string &out, std::size_t depth, Layout layout)
{
	const bool is_compact = layout == Layout::compact;
	const auto line = [&](std::size_t levels) {
		if (!is_compact)
			out.append("\n").append(levels * 2, ' ');
	};
	switch (node.kind()) {
	case Node::Kind::null:
		out += "null";
		return;
	case Node::Kind::boolean:
		out += node.integer() ? "true" : "false";
		return;
	case Node::Kind::integer:
		out += std::to_string(node.integer());
		return;
	case Node::Kind::real:
		out += node.text();
		return;
	case Node::Kind::text:
		append_json(node.text(), out);
		return;
	case Node::Kind::array:
	case Node::Kind::object:
		break;
	}
	const bool is_object = node.kind() == Node::Kind::object;
	out += is_object ? '{' : '[';
	for (std::size_t i = 0; i < node.items().size(); i++) {
		out += i ? "," : "";
		line(depth + 1);
		if (is_object) {
			append_json(node.keys()[i].text(), out);
			out += is_compact ? ":" : ": ";
		}
		write(node.items()[i], out, depth + 1, layout);
	}
	if (!node.items().empty())
		line(depth);
	out += is_object ? '}' : ']';
}

} // namespace

Result<Node> read_json(std::string_view bytes)
{
	std::string converted;
	const auto decoded = utf8_of(bytes, converted);
	if (!decoded)
		return std::unexpected(decoded.error());
	const std::string_view document = *decoded;
	json::parse_options options;
	options.max_depth = depth_limit;
	json::basic_parser<Handler> parser(options);
	parser.handler().rest = document;
	parser.handler().line = has_lines(document) ? 1 : 0;
	json::error_code error;
	std::size_t consumed = parser.write_some(false, document.data(), document.size(), error);
	while (!error && consumed < document.size() &&
	       std::string_view(" \t\r\n").find(document[consumed]) != std::string_view::npos)
		consumed++;
	if (!error && consumed < document.size())
		error = json::error::extra_data;
	if (!error)
		return parser.handler().tree.last();
	const std::string &problem = parser.handler().tree.problem();
	return fail(ErrorKind::invalid_argument, problem.empty()
							 ? json_fault(document, consumed, error.message())
							 : text(place_of(document, consumed), ": ", problem));
}

void append_json(std::string_view text, std::string &out)
{
	const auto needs_escape = [](unsigned char c) { return c < ' ' || c == '"' || c == '\\'; };
	if (std::ranges::any_of(text, needs_escape)) {
		out += json::serialize(json::string_view(text.data(), text.size()));
		return;
	}
	out += '"';
	out += text;
	out += '"';
}

void append_json(const Node &node, std::string &out)
{
	write(node, out, 0, Layout::compact);
}

std::string write_json(const Node &node, Layout layout)
{
	std::string out;
	write(node, out, 0, layout);
	return layout == Layout::compact ? out : out += '\n';
}

} // namespace neuwerk::policy
