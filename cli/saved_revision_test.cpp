// Tests that a revision is printed in both released shapes, and that commands accept it as a policy file.
#include "test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::cli {

namespace {

const std::string denying = R"({"default_policy":"deny","source_groups":[]})";
const std::string allowing = R"({"default_policy":"allow","source_groups":[]})";
const std::string revision_record =
	R"({"revision":2,"time":"t","author":"a","message":"","source":"s","name":null,"mode":"enforce","document":)" +
	denying + '}';

std::string printed_revision(const std::string &format = "json")
{
	TestWorld ctl;
	ctl.answer(200, revision_record, {{"content-type", "application/json"}});
	REQUIRE(ctl({"policy", "get", "--revision", "2", "-o", format}) == 0);
	return ctl.out;
}

// Returns the body of the last request, or the error if the command sent nothing.
std::string sent_for(const std::string &file, const std::string &noun = "policy",
		     const std::string &verb = "apply")
{
	TestWorld ctl;
	ctl.standard_input = file;
	ctl({noun, verb, "-"});
	return ctl.requests.empty() ? ctl.error : ctl.requests.back().body;
}

} // namespace

TEST_CASE("a revision has the keys of the policy and of its record in JSON, and only the policy in YAML")
{
	const Json saved = Json::parse(printed_revision()).value();
	CHECK(saved["default_policy"].text() == "deny");
	CHECK(saved["revision"].number() == 2);
	CHECK(saved["document"].compact() == denying);
	CHECK(printed_revision("yaml") == "default_policy: \"deny\"\nsource_groups: []\n");
}

TEST_CASE("every command that sends a policy file accepts a revision that any release has printed")
{
	for (const std::string &file :
	     {denying, revision_record, printed_revision(), "\xef\xbb\xbf" + revision_record}) {
		for (const char *verb : {"apply", "validate", "diff", "test"})
			CHECK(sent_for(file, "policy", verb) == denying);
		CHECK(sent_for(file, "config", "push") == denying);
	}
}

TEST_CASE("an edit of a saved revision is never dropped")
{
	Json saved = Json::parse(printed_revision()).value();
	SUBCASE("at the top level, by a tool that reorders keys")
	{
		saved.set("default_policy", "allow");
		saved.set("document", Json::parse(R"({"source_groups":[],"default_policy":"deny"})").value());
		CHECK(sent_for(saved.compact()) == allowing);
	}
	SUBCASE("with a misspelt key")
	{
		saved.set("defualt", "allow");
		CHECK(sent_for(saved.compact()).ends_with(R"("defualt":"allow"})"));
	}
	SUBCASE("under document, and then in both places")
	{
		saved.set("document", Json::parse(allowing).value());
		CHECK(sent_for(saved.compact()) == allowing);
		saved.set("default_policy", "allow");
		CHECK(sent_for(saved.compact()) == allowing);
		saved.set("sets", Json::Array());
		CHECK(sent_for(saved.compact()).ends_with("edit only one of them\n"));
	}
}

} // namespace neuwerk::cli
