// Tests that a preset in a document is the same as its hosts, and that no stored document contains one.
#include "base/text.h"
#include "policy/edit.h"

#include <doctest/doctest.h>

namespace neuwerk::policy {

namespace {

std::string document_with_hosts(std::string_view entries)
{
	return text(
		"source_groups:\n- id: ci\n  mode: enforce\n  sources: {cidrs: [10.0.0.0/24]}\n  rules:\n",
		"  - {id: web, action: allow, x-why: {hosts: ['@npm']}, match: {hosts: [", entries, "]}}\n");
}

Result<Accepted> accept_hosts(std::string_view entries)
{
	return accept(document_with_hosts(entries), Syntax::yaml, {});
}

} // namespace

TEST_CASE("a preset is stored and evaluated as its hosts, and a note keeps its text")
{
	const Accepted named = accept_hosts("a.test, ' @PyPI', b.test").value();
	const Accepted listed = accept_hosts("a.test, pypi.org, files.pythonhosted.org, b.test").value();
	CHECK(named.stored == listed.stored);
	CHECK(named.stored.contains(R"("x-why":{"hosts":["@npm"]})"));
	CHECK(named.policy == listed.policy);
	CHECK(named.warnings.empty());
	CHECK(parse(document_with_hosts("a.test, '@pypi', b.test"), Syntax::yaml) == listed.policy);
}

TEST_CASE("a single rule is stored with the hosts of its preset")
{
	const RuleRequest request{"ci", "js", R"({"action": "deny", "match": {"hosts": ["@npm"]}})"};
	const std::string rule = accept_edit(accept_hosts("a.test")->policy, request).value().edit.rule;
	CHECK(rule.contains(R"("hosts":["registry.npmjs.org","registry.yarnpkg.com"])"));
}

TEST_CASE("errors and warnings about presets name the entry as it was written")
{
	const std::pair<std::string, std::string> rows[] = {
		{document_with_hosts("'@apt', '@pip'"),
		 "match.hosts[1]: '@pip' is not a preset: the presets are @apt,"},
		{document_with_hosts("'@apt', 'a.test:443'"), "match.hosts[1]: 'a.test:443' has a port"},
		{document_with_hosts("@pypi"), "a value that starts with '@' needs quotes"},
		{"sets: [{id: s, entries: ['@pypi']}]\nsource_groups: []",
		 "a preset belongs in the hosts of a rule"}};
	for (const auto &row : rows) {
		const auto accepted = accept(row.first, Syntax::yaml, {});
		REQUIRE(!accepted);
		CHECK_MESSAGE(accepted.error().what.contains(row.second), accepted.error().what);
	}
	const std::vector<Warning> warnings = accept_hosts("'@apt-2', '@go'").value().warnings;
	REQUIRE(warnings.size() == 1);
	CHECK(warnings[0].path == "source_groups[0].rules[0].match.hosts[1]");
	CHECK(warnings[0].what.starts_with("@go includes storage.googleapis.com"));
	CHECK(accept_hosts("'@apt'").value().warnings.at(0).what.starts_with(
		"@apt-2 replaces @apt: it adds cdn-aws."));
}

} // namespace neuwerk::policy
