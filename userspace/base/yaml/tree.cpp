// Builds the tree of a small YAML file from parser events, and enforces its limits at each event.
#include "base/yaml/tree.h"

#include "base/text.h"
#include "base/yaml/parser.h"

#include <algorithm>
#include <map>
#include <utility>

namespace neuwerk::yaml {

namespace {

class Composer {
public:
	explicit Composer(Parser &parser) : parser_(parser) {}

	struct Composed {
		ValuePointer value; // nullptr while an anchored collection is still being read
		std::size_t value_count = 1;
		std::size_t height = 0; // levels of collections
	};

	// Reads the node that `first` starts. `depth` collections enclose it.
	Result<Composed> compose(const Event &first, std::size_t depth)
	{
		if (first.type == Event::Type::alias)
			return alias(first, depth);
		const bool is_scalar = first.type == Event::Type::scalar;
		NW_TRY(charge(first.mark, 1, is_scalar ? depth : depth + 1));
		const std::string anchor(first.anchor);
		if (!anchor.empty())
			anchors_[anchor] = {};
		if (anchors_.size() > anchor_limit_count)
			return refuse(first.mark, text("more than ", anchor_limit_count, " anchors"));
		Result<Composed> composed = is_scalar ? scalar(first) : collection(first, depth);
		if (composed && !anchor.empty() &&
		    !anchors_[anchor].value) // else a node inside has taken the name
			anchors_[anchor] = *composed;
		return composed;
	}

private:
	static int line_of(const Event &event)
	{
		return static_cast<int>(event.mark.line) + 1;
	}

	static Composed scalar(const Event &event)
	{
		if (event.is_plain && is_null(event.value))
			return {std::make_shared<Value>(Value{Value::Kind::null, line_of(event)})};
		return {std::make_shared<Value>(
			Value{Value::Kind::scalar, line_of(event), std::string(event.value)})};
	}

	Result<Composed> collection(const Event &first, std::size_t depth)
	{
		const bool is_mapping = first.type == Event::Type::mapping;
		const auto value = std::make_shared<Value>(
			Value{is_mapping ? Value::Kind::mapping : Value::Kind::sequence, line_of(first)});
		Composed whole{value, 1, 1};
		for (;;) {
			const auto event = NW_TRY(parser_.next());
			if (event.type == Event::Type::collection_end)
				return whole;
			auto child = NW_TRY(compose(event, depth + 1));
			whole.value_count += child.value_count;
			whole.height = std::max(whole.height, child.height + 1);
			const bool is_key = is_mapping && value->keys.size() == value->items.size();
			(is_key ? value->keys : value->items).push_back(std::move(child.value));
		}
	}

	Result<Composed> alias(const Event &event, std::size_t depth)
	{
		const auto found = anchors_.find(event.anchor);
		if (found == anchors_.end())
			return refuse(event.mark, "an alias refers to an anchor that is not defined");
		const Composed &anchored = found->second;
		if (!anchored.value)
			return refuse(event.mark, "an alias refers to the value that it is part of");
		return charge(event.mark, anchored.value_count, depth + anchored.height).transform([&] {
			return anchored;
		});
	}

	Result<> charge(Mark mark, std::size_t value_count, std::size_t depth)
	{
		value_count_ += value_count;
		if (value_count_ > tree_value_limit_count)
			return refuse(mark, text("more than ", tree_value_limit_count, " keys and values"));
		if (depth > tree_depth_limit_count)
			return refuse(mark, text("nested deeper than ", tree_depth_limit_count, " levels"));
		return {};
	}

	[[nodiscard]] std::unexpected<Error> refuse(Mark mark, std::string_view what) const
	{
		return fail(ErrorKind::invalid_argument, text(parser_.place(mark), ": ", what));
	}

	Parser &parser_;
	std::map<std::string, Composed, std::less<>> anchors_;
	std::size_t value_count_ = 0;
};

} // namespace

const Value *find(const Value &mapping, std::string_view key)
{
	for (std::size_t i = 0; i < mapping.keys.size(); i++)
		if (mapping.keys[i]->kind == Value::Kind::scalar && mapping.keys[i]->scalar == key)
			return mapping.items[i].get();
	return nullptr;
}

Result<> check_file_size(std::size_t bytes)
{
	if (bytes > file_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("the file has ", bytes, " bytes; the limit is ", file_limit_bytes));
	return {};
}

Result<Tree> read_tree(std::string_view text)
{
	NW_TRY(check_file_size(text.size()));
	Parser parser(text);
	const auto start = NW_TRY(parser.next());
	if (start.type == Event::Type::stream_end)
		return Tree{std::make_shared<Value>()};
	const auto first = NW_TRY(parser.next());
	const auto root = NW_TRY(Composer(parser).compose(first, 0));
	return parser.next().transform([&](const Event &after) {
		return Tree{root.value, after.type == Event::Type::document};
	});
}

} // namespace neuwerk::yaml
