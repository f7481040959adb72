// Tests that released presets keep their hosts, and the report about rules that use a replaced preset.
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/preset_report.h"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <fstream>
#include <map>

namespace neuwerk::hosts {

namespace {

std::vector<Preset> presets_of_a_later_release()
{
	return {{.name = "a", .hosts = {"a.test", "old.test"}, .replaced_by = "a-2"},
		{.name = "a-2", .hosts = {"a.test", "new.test"}},
		{.name = "b", .hosts = {"b.test"}, .replaced_by = "b-2"},
		{.name = "b-2", .hosts = {"b.test", "cdn.b.test"}}};
}

} // namespace

// Never edit a row. Other hosts need a new name, because files and stored YAML texts contain these names.
TEST_CASE("a released preset keeps its hosts")
{
	const std::map<std::string_view, std::vector<std::string_view>> released{
		{"apt",
		 {"deb.debian.org", "security.debian.org", "archive.ubuntu.com", "security.ubuntu.com",
		  "ports.ubuntu.com", "azure.archive.ubuntu.com", "*.ec2.archive.ubuntu.com",
		  "*.clouds.archive.ubuntu.com"}},
		{"apt-2",
		 {"deb.debian.org", "security.debian.org", "cdn-aws.deb.debian.org", "azure.deb.debian.cloud",
		  "archive.ubuntu.com", "security.ubuntu.com", "ports.ubuntu.com", "azure.archive.ubuntu.com",
		  "azure.ports.ubuntu.com", "*.ec2.archive.ubuntu.com", "*.ec2.ports.ubuntu.com",
		  "*.gce.archive.ubuntu.com", "*.gce.ports.ubuntu.com", "*.clouds.archive.ubuntu.com",
		  "*.clouds.ports.ubuntu.com"}},
		{"cargo", {"index.crates.io", "static.crates.io"}},
		{"github",
		 {"github.com", "api.github.com", "codeload.github.com", "raw.githubusercontent.com",
		  "objects.githubusercontent.com", "release-assets.githubusercontent.com"}},
		{"go", {"proxy.golang.org", "sum.golang.org", "storage.googleapis.com"}},
		{"maven", {"repo.maven.apache.org", "repo1.maven.org"}},
		{"npm", {"registry.npmjs.org", "registry.yarnpkg.com"}},
		{"pypi", {"pypi.org", "files.pythonhosted.org"}}};
	REQUIRE(presets().size() == released.size());
	for (const Preset &preset : presets())
		CHECK(preset.hosts == released.at(preset.name));
}

TEST_CASE("each host is a valid entry of one owner, and belongs to one current preset")
{
	CHECK(std::ranges::is_sorted(presets(), {}, &Preset::name));
	for (const Preset &preset : presets()) {
		if (!preset.replaced_by.empty()) {
			CHECK(find_preset(preset.replaced_by).value()->replaced_by.empty());
			continue;
		}
		for (const std::string_view host : preset.hosts) {
			CAPTURE(host);
			CHECK(parse_entry(host) == std::string(host));
			CHECK(check_scope(std::string(host)) == std::string());
			CHECK(preset_with(host.starts_with('*') ? text("eu", host.substr(1))
								: std::string(host)) == &preset);
		}
	}
	for (const char *other : {"", "upload.pypi.org", "evilpypi.org", "pypi.org.evil.test", "crates.io"})
		CHECK(preset_with(other) == nullptr);
}

// The names are those that cloud-init writes into the images of Debian and Ubuntu.
TEST_CASE("a mirror of a cloud image leads to the current preset for apt")
{
	for (const char *mirror : {"cdn-aws.deb.debian.org", "azure.deb.debian.cloud",
				   "eu-west-1.ec2.ports.ubuntu.com", "us-central1.gce.archive.ubuntu.com",
				   "us-central1-a.gce.clouds.archive.ubuntu.com", "deb.debian.org"})
		CHECK_MESSAGE(preset_with(mirror) == find_preset("apt-2").value(), mirror);
	CHECK(!replacement_notice(*find_preset("apt").value()).contains("drops"));
}

TEST_CASE("the manual has the hosts, the note and the sources of each preset")
{
	std::ifstream file(NW_PRESETS_PAGE);
	std::string page;
	for (std::string word; file >> word;)
		page += word + ' ';
	for (const Preset &preset : presets()) {
		std::string list;
		for (const std::string_view host : preset.hosts)
			list += text(list.empty() ? "`" : ", `", host, '`');
		CAPTURE(preset.name);
		CHECK(page.contains(
			text("| `@", preset.name, "` | ", preset.description, " | ", list, " |")));
		CHECK(page.contains(preset.note));
		CHECK(!preset.sources.empty());
		for (const std::string_view source : preset.sources)
			CHECK(page.contains(source));
	}
}

TEST_CASE("a mistyped preset is an error that lists the names")
{
	CHECK(parse_preset(" @PyPI ").value()->name == "pypi");
	for (const char *written : {"@", "@pip", "@@pypi", "@pypi.org", "@pypi, @npm"})
		CHECK(parse_preset(written).error().what.contains(
			"is not a preset: the presets are @apt, @apt-2, @cargo"));
}

TEST_CASE("the notice of a replaced preset names the added and the dropped hosts")
{
	const std::vector<Preset> all = presets_of_a_later_release();
	CHECK(replacement_notice(all[0], all) == "@a-2 replaces @a: it adds new.test and drops old.test");
	CHECK(replacement_notice(all[2], all) == "@b-2 replaces @b: it adds cdn.b.test");
	CHECK(replacement_notice(all[1], all).empty());
}

TEST_CASE("a rule uses the presets whose hosts it lists, but not the predecessor within one of them")
{
	using Entries = std::vector<std::string>;
	const std::vector<Preset> all = presets_of_a_later_release();
	PresetReport report(all);
	report.add_rule("ci", "old", Entries{"x.test", "b.test", "old.test", "a.test"});
	report.add_rule("ci", "part", Entries{"a.test"});
	for (std::size_t count = 0; count <= PresetReport::listed_rule_limit_count; count++)
		report.add_rule("ci", "new", Entries{"b.test", "cdn.b.test"});
	const boost::json::value items = report.items();
	for (const char *old : {"/0/used_by", "/2/used_by"})
		CHECK(serialize(items.at_pointer(old)) == R"([{"group":"ci","rule":"old"}])");
	CHECK(items.at_pointer("/0/replaced_by") == "a-2");
	CHECK(items.at_pointer("/1/used_by_total") == 0);
	CHECK(items.at_pointer("/1/replacement_notice").is_null());
	CHECK(items.at_pointer("/3/used_by").as_array().size() == PresetReport::listed_rule_limit_count);
	CHECK(items.at_pointer("/3/used_by_total") == PresetReport::listed_rule_limit_count + 1);
}

} // namespace neuwerk::hosts
