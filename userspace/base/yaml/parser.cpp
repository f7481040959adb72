// Adapts the event parser of libyaml. This is the only file that includes it.
#include "base/yaml/parser.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/yaml/masked_text.h"

#include <yaml.h>

#include <algorithm>
#include <new>
#include <utility>
#include <vector>

namespace neuwerk::yaml {

namespace {

std::string_view view_of(const yaml_char_t *characters)
{
	return characters ? reinterpret_cast<const char *>(characters) : std::string_view();
}

Mark mark_of(const yaml_mark_t &mark)
{
	return {static_cast<std::uint32_t>(mark.line), static_cast<std::uint32_t>(mark.column)};
}

} // namespace

class Parser::State {
public:
	explicit State(std::string_view original) : original_(original), masked_(original)
	{
		if (!yaml_parser_initialize(&parser_))
			throw std::bad_alloc();
		const std::string_view input = masked_.text().empty() ? "" : masked_.text(); // never nullptr
		yaml_parser_set_encoding(&parser_, YAML_UTF8_ENCODING);
		yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char *>(input.data()),
					     input.size());
	}
	~State()
	{
		yaml_event_delete(&event_);
		yaml_parser_delete(&parser_);
	}
	State(const State &) = delete;
	State &operator=(const State &) = delete;

	Result<Event> next()
	{
		if (!masked_.problem().empty())
			return fail(ErrorKind::invalid_argument, masked_.problem());
		do {
			yaml_event_delete(&event_);
			if (!yaml_parser_parse(&parser_, &event_))
				return fail(ErrorKind::invalid_argument, syntax_error());
		} while (event_.type == YAML_STREAM_START_EVENT || event_.type == YAML_DOCUMENT_END_EVENT);
		NW_TRY(count_towards_limits());
		return translated();
	}

	[[nodiscard]] std::string place(Mark mark) const
	{
		const auto [line, column] = position(mark);
		return text("line ", line, ", column ", column);
	}

	[[nodiscard]] MaskedText::Position position(Mark mark) const
	{
		return masked_.position(mark.line, mark.column);
	}

private:
	struct Open {
		bool is_flow_mapping = false;
		std::size_t node_count = 0;
	};

	Result<> count_towards_limits()
	{
		if (event_.type == YAML_SEQUENCE_END_EVENT || event_.type == YAML_MAPPING_END_EVENT ||
		    open_.empty())
			return {};
		const auto refuse = [&](const auto &...what) {
			return fail(ErrorKind::invalid_argument,
				    text(place(mark_of(event_.start_mark)), ": more than ", what...));
		};
		if (++written_node_count_ > written_node_limit_count)
			return refuse(written_node_limit_count,
				      " keys and values: send so large a document as JSON");
		if (open_.size() > shallow_depth_count && ++deep_node_count_ > deep_node_limit_count)
			return refuse(deep_node_limit_count, " keys and values are nested deeper than ",
				      shallow_depth_count, " levels");
		return {};
	}

	// Counts a node of the innermost collection. Returns whether the node is a key of a flow mapping.
	bool count_node()
	{
		return !open_.empty() && open_.back().node_count++ % 2 == 0 && open_.back().is_flow_mapping;
	}

	Event collection(Event::Type type, const yaml_char_t *anchor, const yaml_char_t *tag,
			 bool is_flow_mapping)
	{
		count_node();
		open_.push_back({is_flow_mapping});
		return {type, mark_of(event_.start_mark), view_of(anchor), view_of(tag)};
	}

	Event scalar()
	{
		const auto &read = event_.data.scalar;
		const bool is_flow_key = count_node(), is_unquoted = read.style == YAML_PLAIN_SCALAR_STYLE;
		using Context = MaskedText::Context;
		const Context context = read.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE ? Context::double_quoted
					: is_unquoted && is_flow_key ? Context::plain_flow_key
								     : Context::other;
		const std::string_view value(reinterpret_cast<const char *>(read.value), read.length);
		return {Event::Type::scalar,
			mark_of(event_.start_mark),
			view_of(read.anchor),
			view_of(read.tag),
			masked_.unmasked(value, context, value_),
			is_unquoted && !read.tag};
	}

	Event translated()
	{
		const auto &data = event_.data;
		switch (event_.type) {
		case YAML_SCALAR_EVENT:
			return scalar();
		case YAML_ALIAS_EVENT:
			count_node();
			return {Event::Type::alias, mark_of(event_.start_mark), view_of(data.alias.anchor)};
		case YAML_SEQUENCE_START_EVENT:
			return collection(Event::Type::sequence, data.sequence_start.anchor,
					  data.sequence_start.tag, false);
		case YAML_MAPPING_START_EVENT:
			return collection(Event::Type::mapping, data.mapping_start.anchor,
					  data.mapping_start.tag,
					  data.mapping_start.style == YAML_FLOW_MAPPING_STYLE);
		case YAML_SEQUENCE_END_EVENT:
		case YAML_MAPPING_END_EVENT:
			open_.pop_back();
			return {Event::Type::collection_end, mark_of(event_.start_mark)};
		case YAML_DOCUMENT_START_EVENT:
			return {Event::Type::document, mark_of(event_.start_mark)};
		default:
			return {Event::Type::stream_end, mark_of(event_.start_mark)};
		}
	}

	// An unclosed bracket or quote is noticed lines later, so the message also names where it began.
	[[nodiscard]] std::string syntax_error() const
	{
		const auto [line, column] = position(mark_of(parser_.problem_mark));
		std::string message = parser_.problem ? parser_.problem : "out of memory";
		if (const std::size_t begin = position(mark_of(parser_.context_mark)).line;
		    parser_.context && begin != line)
			message += text(" (", std::string_view(parser_.context), " from line ", begin, ')');
		return yaml_fault(original_, line, column, message);
	}

	std::string_view original_;
	MaskedText masked_;
	yaml_parser_t parser_{};
	yaml_event_t event_{};
	std::vector<Open> open_;
	std::size_t written_node_count_ = 0;
	std::size_t deep_node_count_ = 0;
	std::string value_; // of the current scalar, if it had to be unmasked
};

Parser::Parser(std::string_view text) : state_(std::make_unique<State>(text)) {}
Parser::~Parser() = default;

Result<Event> Parser::next()
{
	return state_->next();
}

std::string Parser::place(Mark mark) const
{
	return state_->place(mark);
}

std::size_t Parser::column(Mark mark) const
{
	return state_->position(mark).column;
}

bool is_null(std::string_view plain)
{
	return plain.empty() || plain == "~" || plain == "null" || plain == "Null" || plain == "NULL";
}

} // namespace neuwerk::yaml
