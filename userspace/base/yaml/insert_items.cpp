// Inserts list items and keys into a YAML text, in the style and at the indentation of their neighbours.
#include "base/yaml/paths.h"

#include "base/text.h"

#include <algorithm>
#include <map>
#include <optional>

namespace neuwerk::yaml {

namespace {

using Items = std::vector<std::string>;

class TextEditor {
public:
	explicit TextEditor(std::string_view original)
	    : newline_(!original.contains("\r\n") ? "\n" : "\r\n"),
	      text_(text(original, original.ends_with('\n') ? "" : newline_)), parser_(text_)
	{
		for (std::size_t at = 0; at < text_.size(); at = text_.find('\n', at) + 1)
			line_starts_.push_back(at);
		line_starts_.push_back(text_.size());
	}

	Result<std::string> run(const std::vector<Insertion> &insertions)
	{
		for (const Insertion &insertion : insertions)
			for (const std::string &path :
			     {insertion.owner, list_path(insertion), item_path(insertion)})
				nodes_[path];
		NW_TRY(find_nodes(path_depth_count));
		// Where a nested list ends together with its parent, its items must come first.
		std::vector<Insertion> ordered = insertions;
		std::ranges::stable_sort(ordered, std::greater(),
					 [](const Insertion &each) { return each.owner.size(); });
		for (const Insertion &insertion : ordered)
			if (!insertion.items.empty() && !insert(insertion))
				return fail(ErrorKind::conflict,
					    list_path(insertion) + " comes from an alias");
		return edited_text();
	}

	Result<std::string> run(const std::vector<KeyEdit> &edits)
	{
		const auto path_of = [](const KeyEdit &edit) {
			return text(edit.owner, edit.owner.empty() || edit.old_key.empty() ? "" : ".",
				    edit.old_key);
		};
		for (const KeyEdit &edit : edits)
			nodes_[path_of(edit)];
		NW_TRY(find_nodes(shallow_depth_count));
		for (const KeyEdit &edit : edits) {
			const auto &node = nodes_[path_of(edit)];
			if (!node || (edit.old_key.empty() && node->type != Event::Type::mapping))
				return fail(ErrorKind::conflict, path_of(edit) + " comes from an alias");
			if (edit.old_key.empty())
				add_key(*node, text(edit.key, ": ", edit.value));
			else if (edit.key.empty())
				remove_key(*node);
			else
				edits_[text_.find(edit.old_key, offset_of(node->key))] = {
					edit.key, edit.old_key.size()};
		}
		return edited_text();
	}

private:
	static constexpr std::size_t path_depth_count = 4;

	Result<> find_nodes(std::size_t depth)
	{
		return visit_paths(parser_, depth, [this](const PathNode &node) {
			if (const auto wanted = nodes_.find(node.path); wanted != nodes_.end())
				wanted->second = node;
		});
	}

	// The first key of a block mapping is the only place that no value or comment reaches into.
	void add_key(const PathNode &owner, const std::string &entry)
	{
		const bool is_flow = text_[offset_of(owner.end)] == '}';
		edits_[offset_of(owner.first_child)].added +=
			is_flow ? entry + ", "
				: text(entry, newline_, std::string(owner.first_child.column, ' '));
	}

	// A key that has its own line takes the line with it. Otherwise the next token moves to its place.
	void remove_key(const PathNode &node)
	{
		std::size_t start = offset_of(node.key),
			    end = text_.find_first_not_of(" ,", offset_of(node.start) + node.size);
		const std::size_t indent = start - node.key.column;
		if (text_.compare(end, newline_.size(), newline_) == 0) {
			const bool has_line = text_.find_first_not_of(' ', indent) == start;
			start = has_line ? indent : start;
			end = has_line ? end + newline_.size() : text_.find_first_not_of(" \r\n", end);
		}
		edits_[start].removed_bytes = std::min(end, text_.size()) - start;
	}

	[[nodiscard]] std::string edited_text() const
	{
		std::string result;
		std::size_t copied = 0;
		for (const auto &[offset, edit] : edits_) {
			result.append(text_, copied, offset - copied).append(edit.added);
			copied = offset + edit.removed_bytes;
		}
		return result + text_.substr(copied);
	}

	struct Edit {
		std::string added;
		std::size_t removed_bytes = 0;
	};

	static std::string list_path(const Insertion &insertion)
	{
		return text(insertion.owner, insertion.owner.empty() ? "" : ".", insertion.key);
	}
	static std::string item_path(const Insertion &insertion)
	{
		return text(list_path(insertion), '[', insertion.before, ']');
	}
	static std::string joined(const Items &items, std::string_view separator = ", ")
	{
		std::string all;
		for (const std::string &item : items)
			all.append(all.empty() ? "" : separator).append(item);
		return all;
	}

	bool insert(const Insertion &insertion)
	{
		const auto &owner = nodes_[insertion.owner], &list = nodes_[list_path(insertion)];
		if (!owner || owner->type != Event::Type::mapping ||
		    (list && list->type == Event::Type::alias))
			return false;
		const bool is_flow_owner = text_[offset_of(owner->end)] == '}';
		const std::size_t indent = owner->first_child.column;
		const auto &next = nodes_[item_path(insertion)];
		if (!list && is_flow_owner)
			append_flow(*owner, text(insertion.key, ": [", joined(insertion.items), ']'));
		else if (!list)
			edits_[above_comments(owner->end.line, indent)].added +=
				text(std::string(indent, ' '), insertion.key, ':', newline_,
				     block(insertion.items, indent + 2));
		else if (list->type == Event::Type::scalar ||
			 text_.compare(offset_of(list->start), 2, "[]") == 0)
			replace_empty(*list, insertion.items, is_flow_owner);
		else if (text_[offset_of(list->end)] != ']')
			insert_block(*list, next, insertion.items);
		else if (next)
			edits_[offset_of(next->start)].added +=
				joined(insertion.items, separator_of(*list)) + separator_of(*list);
		else
			append_flow(*list, joined(insertion.items, separator_of(*list)));
		return true;
	}

	// Replaces null or [].
	void replace_empty(const PathNode &list, const Items &items, bool is_flow_owner)
	{
		const std::size_t start = offset_of(list.start);
		const std::size_t blanks = text_[start - 1] == ' ' ? 1 : 0;
		edits_[start - blanks] = {is_flow_owner ? text(" [", joined(items), ']') : "",
					  blanks + (list.type == Event::Type::scalar ? list.size : 2)};
		if (!is_flow_owner)
			edits_[line_starts_[list.start.line + 1]].added += block(items, list.key.column + 2);
	}

	void insert_block(const PathNode &list, const std::optional<PathNode> &next, const Items &items)
	{
		const std::size_t indent = indent_of(dash_line(list.first_child.line));
		edits_[above_comments(next ? dash_line(next->start.line) : list.end.line, indent)].added +=
			block(items, indent);
	}

	// Writes after the last entry, which may be followed by a comma and by comments.
	void append_flow(const PathNode &collection, const std::string &entries)
	{
		std::size_t line = collection.end.line;
		std::string_view content =
			line_text(line).substr(0, offset_of(collection.end) - line_starts_[line]);
		while (content.find_first_not_of(" \t\r\n") == std::string_view::npos) {
			content = line_text(--line);
			content = content.substr(0, content.starts_with('#') ? 0 : content.find(" #"));
		}
		const std::size_t last = content.find_last_not_of(" \t\r\n");
		const bool needs_comma = collection.size != 0 && content[last] != ',';
		edits_[line_starts_[line] + last + 1].added +=
			separator_of(collection).substr(needs_comma ? 0 : 1) + entries;
	}

	[[nodiscard]] std::string separator_of(const PathNode &flow) const
	{
		return flow.size == 0 || flow.first_child.line == flow.start.line
			       ? ", "
			       : text(',', newline_, std::string(indent_of(flow.first_child.line), ' '));
	}
	[[nodiscard]] std::string block(const Items &items, std::size_t indent) const
	{
		const std::string dash = std::string(indent, ' ') + "- ";
		return text(dash, joined(items, text(newline_, dash)), newline_);
	}

	// A comment belongs to what follows it. A line with more indentation may be part of a block scalar.
	[[nodiscard]] std::size_t above_comments(std::size_t line, std::size_t indent) const
	{
		for (; line > 0; line--) {
			const char first = line_text(line - 1)[indent_of(line - 1)];
			if (first != '\n' && (first != '#' || indent_of(line - 1) > indent))
				break;
		}
		return line_starts_[line];
	}
	[[nodiscard]] std::size_t dash_line(std::size_t line) const
	{
		while (line > 0 && line_text(line)[indent_of(line)] != '-')
			line--;
		return line;
	}
	[[nodiscard]] std::string_view line_text(std::size_t line) const
	{
		return std::string_view(text_).substr(line_starts_[line],
						      line_starts_[line + 1] - line_starts_[line]);
	}
	[[nodiscard]] std::size_t indent_of(std::size_t line) const
	{
		return line_text(line).find_first_not_of(" \t\r");
	}
	[[nodiscard]] std::size_t offset_of(Mark mark) const
	{
		return std::min(line_starts_[mark.line] + parser_.column(mark) - 1, text_.size());
	}

	std::string_view newline_;
	std::string text_; // ends with a line break
	Parser parser_;
	std::vector<std::size_t> line_starts_;
	std::map<std::string, std::optional<PathNode>, std::less<>> nodes_;
	std::map<std::size_t, Edit> edits_; // by offset
};

} // namespace

Result<std::string> insert_items(std::string_view text, const std::vector<Insertion> &insertions)
{
	return TextEditor(text).run(insertions);
}

Result<std::string> edit_keys(std::string_view text, const std::vector<KeyEdit> &edits)
{
	return edits.empty() ? std::string(text) : TextEditor(text).run(edits);
}

} // namespace neuwerk::yaml
