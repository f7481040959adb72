// Tests how injection rules are read, reviewed and compared.
#include "policy/injection.h"

#include "base/text.h"
#include "policy/policy.h"
#include "policy/tls_image.h"

#include <doctest/doctest.h>

#include <map>

using namespace neuwerk;

namespace {

// `changes` replace or add keys of a valid rule. An empty value removes the key.
Result<policy::Accepted> accept_injection(const std::map<std::string, std::string> &changes = {})
{
	std::map<std::string, std::string> keys = changes;
	keys.insert({{"id", "api"},
		     {"secret", "token"},
		     {"placeholder", "stand-in"},
		     {"hosts", "[API.example.com.]"},
		     {"groups", "[ci]"}});
	std::string document = R"(source_groups:
- id: ci
  mode: enforce
  sources: {cidrs: [10.0.0.0/24]}
  default_action: deny
  rules:
  - {id: api, action: allow, match: {hosts: [.example.com], tls: {mode: intercept, http: {request: {}}}}}
  - {id: plain, action: allow, match: {hosts: [plain.example.org], proto: tcp}}
inject:
-
)";
	for (const auto &[key, value] : keys)
		document += value.empty() ? "" : text("  ", key, ": ", value, '\n');
	return policy::accept(document, policy::Syntax::yaml, {});
}

std::string injection_warnings(const std::map<std::string, std::string> &changes)
{
	std::string all;
	for (const auto accepted = accept_injection(changes).value();
	     const auto &[path, what] : accepted.warnings)
		all += path.starts_with("inject") ? text(path, ": ", what, '\n') : "";
	return all;
}

} // namespace

TEST_CASE("an injection rule survives its stored form, its normal form and the proxy's image")
{
	const policy::Accepted accepted = accept_injection({{"headers", "[X-Token]"}}).value();
	const std::vector<model::InjectionRule> expected{
		{"api", "token", "stand-in", {"api.example.com"}, {"ci"}, {"x-token"}}};
	CHECK(accepted.policy.injections == expected);
	for (const std::string &json :
	     {accepted.stored, policy::to_json(accepted.policy), policy::tls_image_of(accepted.policy)})
		CHECK(policy::parse(json, policy::Syntax::json).value().injections == expected);
}

TEST_CASE("a wrong injection rule is refused at its key")
{
	const std::pair<std::string, std::string> cases[] = {
		{"secret", "''"},
		{"secret", "../key"},
		{"placeholder", "short"},
		{"placeholder", "'with a blank'"},
		{"placeholder", std::string(257, 'p')},
		{"hosts", ""},
		{"hosts", "[]"},
		{"hosts", "['*']"},
		{"hosts", "['*.com']"},
		{"hosts", "[.internal]"},
		{"hosts", "['*.github.io']"},
		{"hosts", "['*example.com']"},
		{"hosts", "[192.0.2.1]"},
		{"groups", ""},
		{"groups", "[]"},
		{"headers", "[]"},
		{"headers", "[Host]"},
		{"headers", "[content-length]"},
		{"headers", "[':path']"},
	};
	for (const auto &each : cases) {
		CAPTURE(each.second);
		const auto accepted = accept_injection({{each.first, each.second}});
		REQUIRE_FALSE(accepted);
		CHECK_MESSAGE(accepted.error().what.contains("inject[0]." + each.first),
			      accepted.error().what);
	}
	CHECK(!accept_injection({{"secret", "'pasted value'"}}).error().what.contains("pasted"));
}

TEST_CASE("the review names an injection rule that cannot apply, and a wildcard")
{
	CHECK(injection_warnings({}).empty());
	CHECK(injection_warnings({{"groups", "[ci, cd]"}})
		      .starts_with("inject[0].groups[1]: there is no group 'cd'"));
	CHECK(injection_warnings({{"hosts", "[plain.example.org]"}})
		      .starts_with("inject[0].hosts[0]: no rule of these groups intercepts"));
	CHECK(injection_warnings({{"hosts", "['*.example.com']"}})
		      .starts_with("inject[0].hosts[0]: every server"));
	CHECK(injection_warnings({{"groups", "[cd]"}, {"enabled", "false"}}).empty());
}

TEST_CASE("a comparison shows a new host of an injection rule")
{
	const policy::Difference difference =
		policy::compare(accept_injection().value().policy,
				accept_injection({{"hosts", "[b.example.com]"}}).value().policy);
	CHECK(difference.rules.changed == std::vector<std::string>{"inject/api"});
	REQUIRE(difference.fields.size() == 1);
	CHECK(difference.fields[0].to == R"(["b.example.com"])");
}
