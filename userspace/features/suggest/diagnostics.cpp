// Reads the place that a validation message names, and looks it up in the document.
//
// The released forms are "E_CODE: path: … (line 9)", "E_JSON: line 3, column 14: …", "path: …",
// "group 'a', rule 'b': …" and "policy test 'name' fails: …". Any other message gets no position.
#include "features/suggest/diagnostics.h"

#include "base/saved_text.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/policy.h"
#include "base/yaml/paths.h"

#include <charconv>
#include <map>
#include <optional>

namespace neuwerk::suggest {

namespace {

std::size_t number_after(std::string_view message, std::string_view label)
{
	std::size_t number = 0;
	if (const std::size_t at = message.rfind(label); at != std::string_view::npos)
		std::from_chars(message.data() + at + label.size(), message.data() + message.size(), number);
	return number;
}

std::string rule_path(std::size_t group, std::size_t rule)
{
	return text("source_groups[", group, "].rules[", rule, ']');
}

constexpr std::string_view group_prefix = "group ", test_prefix = "policy test '";

std::string path_by_names(const model::Policy &policy, std::string_view message)
{
	for (std::size_t test = 0; test < policy.tests.size(); test++) {
		std::string path = text("tests[", test, ']');
		if (const std::string &name = policy.tests[test].name;
		    message.starts_with(text(test_prefix, name.empty() ? path : name, "' fails")))
			return path;
	}
	for (std::size_t index = 0; index < policy.source_groups.size(); index++) {
		const model::SourceGroup &group = policy.source_groups[index];
		const std::string start = text(group_prefix, neuwerk::quoted(group.id));
		if (!message.starts_with(start))
			continue;
		for (std::size_t rule = 0; rule < group.rules.size(); rule++)
			if (message.starts_with(
				    text(start, ", rule ", neuwerk::quoted(group.rules[rule].id))))
				return rule_path(index, rule);
		return text("source_groups[", index, ']');
	}
	return {};
}

void read_place(Diagnostic &diagnostic)
{
	std::string_view head = diagnostic.message;
	if (head.starts_with("E_"))
		head.remove_prefix(head.find(' ') + 1);
	head = head.substr(0, head.find(": "));
	if (head.starts_with("line ")) {
		diagnostic.line = number_after(head, "line ");
		diagnostic.column = number_after(head, "column ");
		return;
	}
	diagnostic.line = number_after(diagnostic.message, " (line ");
	if (!head.contains(' '))
		diagnostic.path = head;
}

std::string_view parent_path(std::string_view path)
{
	const std::size_t last = path.find_last_of(".[");
	return path.substr(0, last == std::string_view::npos ? 0 : last);
}

} // namespace

void locate(std::string_view document, std::vector<Diagnostic> &diagnostics)
{
	std::optional<model::Policy> parsed;
	std::map<std::string_view, std::optional<yaml::Mark>> marks;
	for (Diagnostic &diagnostic : diagnostics) {
		read_place(diagnostic);
		if (diagnostic.path.empty() && diagnostic.line == 0 &&
		    (diagnostic.message.starts_with(group_prefix) ||
		     diagnostic.message.starts_with(test_prefix))) {
			if (!parsed)
				parsed = policy::parse(document, policy::syntax_of(document))
						 .value_or(model::Policy());
			diagnostic.path = path_by_names(*parsed, diagnostic.message);
		}
		for (std::string_view path = diagnostic.path; !path.empty(); path = parent_path(path))
			marks[path];
	}
	if (marks.empty())
		return;
	std::string converted;
	yaml::Parser parser(utf8_of(document, converted).value_or(""));
	(void)yaml::visit_paths(parser, yaml::shallow_depth_count, [&](const yaml::PathNode &node) {
		if (const auto wanted = marks.find(node.path); wanted != marks.end())
			wanted->second = node.key;
	}); // The nodes before a syntax error still have their positions.
	for (Diagnostic &diagnostic : diagnostics) {
		std::string_view path = diagnostic.path;
		while (!path.empty() && !marks[path])
			path = parent_path(path);
		if (const auto mark = marks[path];
		    mark && (diagnostic.line == 0 || diagnostic.line == mark->line + 1)) {
			diagnostic.line = mark->line + 1;
			diagnostic.column = parser.column(*mark);
		}
	}
}

RuleLines::RuleLines(std::string_view document)
{
	constexpr std::size_t rule_depth = 4;
	yaml::Parser parser(document);
	(void)yaml::visit_paths(parser, rule_depth, [this](const yaml::PathNode &node) {
		if ((node.path.starts_with("source_groups[") || node.path.starts_with("inbound[")) &&
		    node.path.ends_with(']'))
			by_path_.emplace(node.path, node.start.line + 1);
	});
}

std::size_t RuleLines::of(std::size_t group, std::size_t rule) const
{
	auto found = by_path_.find(rule_path(group, rule));
	if (found == by_path_.end())
		found = by_path_.find(text("source_groups[", group, ']'));
	return found == by_path_.end() ? 0 : found->second;
}

std::size_t RuleLines::of_inbound(std::size_t rule) const
{
	const auto found = by_path_.find(text("inbound[", rule, ']'));
	return found == by_path_.end() ? 0 : found->second;
}

} // namespace neuwerk::suggest
