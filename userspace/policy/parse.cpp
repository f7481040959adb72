// From text to a policy: picks the syntax, reads the tree, reports the first problem.
#include "policy/policy.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "policy/conversion_steps.h"
#include "policy/document/document.h"
#include "policy/document/to_json.h"
#include "policy/materialise.h"
#include "policy/read.h"
#include "policy/review.h"
#include "policy/transfer.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

Result<Node> read_tree(std::string_view document, Syntax syntax, Writer writer)
{
	const std::size_t limit_bytes = writer == Writer::person ? document_limit_bytes : stored_limit_bytes;
	if (document.size() > limit_bytes)
		return fail(ErrorKind::invalid_argument, text("E_JSON: the document has ", document.size(),
							      " bytes; the limit is ", limit_bytes));
	Result<Node> tree = syntax == Syntax::json ? read_json(document) : read_yaml(document);
	if (!tree)
		return fail(tree.error().kind, text("E_JSON: ", tree.error().what));
	// A short rule takes far more memory as a model than as a tree, so this limit is checked in between.
	// A record gets twice the limit, because the release that stored it may have had fewer optional keys.
	const std::size_t value_count = stored_value_count(*tree, Kind::document);
	if (value_count > (writer == Writer::record ? 2 * node_limit : node_limit))
		return fail(ErrorKind::invalid_argument,
			    text("E_JSON: with every optional key, as it is stored, the document has ",
				 value_count, " values; the limit is ", node_limit,
				 ": merge groups or rules that differ in one list only"));
	return tree;
}

// A no-break space looks like a blank and is part of the word beside it.
Error with_lookalike(Error error, std::string_view bytes, std::uint32_t line)
{
	std::string converted;
	const auto document = utf8_of(bytes, converted);
	const std::string hint = document ? lookalike_in(*document, std::max(line, 1u)) : std::string();
	if (!hint.empty())
		error.what += "; " + hint;
	return error;
}

// Returns whether the tree must be read again.
bool convert(Node &tree, const Terms &terms, Accepted &accepted)
{
	KeyEdits edits;
	if (terms.conversion == Conversion::disable_misleading)
		edits = disable_misleading_rules(tree, accepted.policy);
	else if (terms.conversion >= Conversion::from_language_1)
		edits = convert_from_language_1(tree, accepted.policy);
	accepted.is_converted = !edits.empty();
	const bool has_old_order =
		!terms.binds_strictly && !keep_first_group_order(tree, accepted.policy).empty();
	return drop_outdated_order(tree, accepted.policy) || accepted.is_converted || has_old_order;
}

} // namespace

Result<DocumentTree> read_document(std::string_view document, Syntax syntax, Writer writer)
{
	auto tree = read_tree(document, syntax, writer);
	if (!tree)
		return std::unexpected(tree.error());
	const Node *language = member(*tree, "language");
	if (!language)
		return DocumentTree{std::move(*tree)};
	if (language->integer() != language_version)
		return fail(ErrorKind::invalid_argument,
			    text("E_KEY: language: this release reads version ", language_version, ", not ",
				 write_json(*language, Layout::compact)));
	return DocumentTree{without_member(*tree, "language"), true};
}

Result<model::Policy> parse(std::string_view document, Syntax syntax, model::Action default_if_absent,
			    Writer writer)
{
	const auto tree = read_document(document, syntax, writer);
	if (!tree)
		return std::unexpected(tree.error());
	Reading reading(tree->root, writer);
	model::Policy policy = read_policy(reading, tree->root, default_if_absent);
	if (reading.failed())
		return std::unexpected(with_lookalike(reading.error(), document, reading.line()));
	return policy;
}

Result<Accepted> accept(std::string_view document, Syntax syntax, const Terms &terms)
{
	auto read = read_document(document, syntax, terms.writer);
	if (!read)
		return std::unexpected(read.error());
	Node &tree = read->root;
	if (!terms.group_mode.empty())
		insert_group_mode(tree, terms.group_mode);
	if (terms.conversion == Conversion::from_strict_language_1)
		insert_strict_defaults(tree);
	else if (!terms.binds_strictly && terms.conversion != Conversion::from_language_1)
		insert_loose_binding(tree);
	Reading reading(tree, terms.writer);
	Accepted accepted{.has_new_keys = read->names_language};
	accepted.policy = read_policy(reading, tree, terms.default_if_absent);
	if (reading.failed())
		return std::unexpected(with_lookalike(reading.error(), document, reading.line()));
	note_new_keys(tree, accepted);
	if (convert(tree, terms, accepted)) {
		reading.clear_warnings();
		accepted.policy = read_policy(reading, tree, terms.default_if_absent);
	}
	if (terms.conversion == Conversion::refuse_misleading && terms.writer != Writer::record)
		refuse_misleading_rules(reading, tree, accepted.policy);
	review_policy(accepted.policy, reading);
	if (reading.failed())
		return std::unexpected(reading.error());
	accepted.warnings = reading.take_warnings();
	auto [stored, value_count] = materialised(std::move(tree), accepted.policy, document.size());
	if (stored.size() > stored_limit_bytes || value_count > node_limit) // nobody could read it again
		return fail(ErrorKind::invalid_argument,
			    text("E_JSON: with every optional key, as it is stored, the document has ",
				 stored.size(), " bytes and ", value_count, " values; the limits are ",
				 stored_limit_bytes, " and ", node_limit,
				 ": merge groups or rules that differ in one list only"));
	accepted.stored = std::move(stored);
	return accepted;
}

Stripped strip(std::string_view document, Syntax syntax, std::span<const std::string_view> keys)
{
	Stripped stripped;
	auto tree = read_tree(document, syntax, Writer::person);
	if (!tree) {
		stripped.problem = tree.error().what;
		return stripped;
	}
	for (const std::string_view key : keys)
		if (member(*tree, key)) {
			*tree = without_member(*tree, key);
			stripped.keys.emplace_back(key);
		}
	if (!stripped.keys.empty())
		stripped.json = write_json(*tree, Layout::compact);
	const Node rest = member(*tree, "language") ? without_member(*tree, "language") : *tree;
	Reading reading(rest, Writer::person);
	(void)read_policy(reading, rest, model::Action::deny);
	if (reading.failed())
		stripped.problem = with_lookalike(reading.error(), document, reading.line()).what;
	return stripped;
}

std::string to_json(const model::Policy &policy)
{
	return write_json(document_of(policy));
}

Result<std::string> to_yaml(std::string_view json)
{
	const auto tree = read_json(json);
	if (!tree)
		return std::unexpected(tree.error());
	return write_yaml(*tree);
}

Syntax syntax_of(std::string_view document)
{
	return looks_like_json(document) ? Syntax::json : Syntax::yaml;
}

} // namespace neuwerk::policy
