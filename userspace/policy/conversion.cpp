// Reads and writes the stored forms of a document.
#include "policy/conversion.h"

#include "base/text.h"
#include "policy/conversion_steps.h"
#include "policy/materialise.h"
#include "policy/read.h"

namespace neuwerk::policy {

namespace {

// The key comes first, so a large document is not parsed to find it.
std::string language_prefix()
{
	return text(R"({"language":)", language_version, ',');
}

Result<model::Policy> read_record(const Node &tree, model::Action default_if_absent = model::Action::deny)
{
	Reading reading(tree, Writer::record);
	model::Policy policy = read_policy(reading, tree, default_if_absent);
	if (reading.failed())
		return std::unexpected(reading.error());
	return policy;
}

} // namespace

std::string from_stored(std::string stored)
{
	if (const std::string prefix = language_prefix(); stored.starts_with(prefix))
		return std::move(stored.erase(1, prefix.size() - 1));
	const Syntax syntax = syntax_of(stored);
	auto tree = read_document(stored, syntax, Writer::record);
	if (tree && tree->names_language)
		return write_json(tree->root, Layout::compact);
	const auto policy = tree.and_then([](const DocumentTree &read) { return read_record(read.root); });
	if (!policy)
		return stored;
	if (!convert_from_language_1(tree->root, *policy).empty())
		return materialised(std::move(tree->root), *policy, stored.size()).json;
	return syntax == Syntax::json ? std::move(stored) : write_json(tree->root, Layout::compact);
}

std::string to_stored(std::string_view document, std::uint32_t language)
{
	if (language == language_version)
		return document.starts_with('{') ? text(language_prefix(), document.substr(1))
						 : std::string(document);
	auto tree = read_json(document);
	if (!tree)
		return std::string(document);
	insert_strict_defaults(*tree);
	(void)remove_newer_keys(*tree);
	return write_json(*tree, Layout::compact);
}

std::string yaml_in_language_1(const std::string &yaml)
{
	auto tree = read_document(yaml, Syntax::yaml, Writer::record);
	if (!tree)
		return {};
	KeyEdits edits = remove_newer_keys(tree->root);
	if (tree->names_language)
		edits.push_back({.old_key = "language"});
	std::string edited = yaml::edit_keys(yaml, edits).value_or("");
	const auto is_expected = [&](const DocumentTree &read) {
		return write_json(read.root, Layout::compact) == write_json(tree->root, Layout::compact);
	};
	return read_document(edited, Syntax::yaml, Writer::record).transform(is_expected).value_or(false)
		       ? edited
		       : "";
}

bool has_conversions(std::string_view document)
{
	return document.contains(text('"', conversion_note, R"(":)"));
}

// The text may lack defaults that the node's configuration has added to the document. The conversion whose
// result means the same as the document is the one that was applied to it.
std::string yaml_with_conversions(const std::string &yaml, std::string_view document)
{
	if (yaml.empty() || !has_conversions(document))
		return yaml;
	const auto expected = parse(document, Syntax::json);
	const auto tree = read_document(yaml, Syntax::yaml, Writer::record);
	if (!expected || !tree)
		return {};
	const auto means_the_same = [&](const std::string &edited) {
		const auto meant = parse(edited, Syntax::yaml, expected->default_policy);
		return meant && *meant == *expected;
	};
	for (const auto convert : {convert_from_language_1, disable_misleading_rules})
		for (const bool is_strict : {false, true}) {
			Node root = tree->root;
			if (is_strict)
				insert_strict_defaults(root);
			const auto edited =
				read_record(root, expected->default_policy)
					.and_then([&](const model::Policy &policy) {
						return yaml::edit_keys(yaml, convert(root, policy));
					});
			if (edited && means_the_same(*edited))
				return *edited;
		}
	return {};
}

} // namespace neuwerk::policy
