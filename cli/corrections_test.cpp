// Tests that neuwerkctl accepts common alternative command lines, or suggests the correct one.
#include "base/error_codes.h"
#include "test_world.h"

#include <doctest/doctest.h>

#include <sstream>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

std::vector<std::string> split(const std::string &line)
{
	std::istringstream stream(line);
	std::vector<std::string> words;
	for (std::string word; stream >> word;)
		words.push_back(word);
	return words;
}

} // namespace

TEST_CASE("a command line with another order, synonyms or typos gets a suggestion")
{
	const struct {
		const char *typed;
		const char *meant;
	} rows[] = {
		{"get policy", "policy get"},
		{"get policy -o yaml", "policy get -o yaml"},
		{"get policies", "policy get"},
		{"policy show", "policy get"},
		{"policy list", "policy get"},
		{"show policy", "policy get"},
		{"list flows", "flow list"},
		{"get flows -o json", "flow list -o json"},
		{"flow show", "flow list"},
		{"conntrack", "flow list"},
		{"apply -f p.yaml", "policy apply -f p.yaml"},
		{"apply policy.yaml", "policy apply policy.yaml"},
		{"create policy p.yaml", "policy apply p.yaml"},
		{"policy aply p.yaml", "policy apply p.yaml"},
		{"polcy apply p.yaml", "policy apply p.yaml"},
		{"policy check p.yaml", "policy validate p.yaml"},
		{"undo 4", "policy rollback 4"},
		{"show status", "status"},
		{"stauts", "status"},
		{"context show", "context list"},
		{"get contexts", "context list"},
		{"config use-context prod", "context use prod"},
		{"use context prod", "context use prod"},
		{"get nodes", "cluster info"},
		{"show nat", "nat show"},
		{"audit show --days 2", "audit list --days 2"},
		{"logs", "events"},
		{"create sa ci --role admin", "service-account create --role admin ci"},
		{"serviceaccount list", "service-account list"},
		{"create token ci", "token mint ci"},
		{"ping", "ready"},
		{"--token eyJhbGciOi get policy", "policy get --token JWT"},
	};
	for (const auto &row : rows) {
		CAPTURE(row.typed);
		TestWorld ctl;
		CHECK(ctl(split(row.typed)) == exit_usage);
		CAPTURE(ctl.error);
		CHECK(ctl.error.contains(std::string(": did you mean `neuwerkctl ") + row.meant + "`?\n"));
		CHECK(!ctl.error.contains("eyJ"));
		CHECK(ctl.targets.empty());
	}
}

TEST_CASE("an ambiguous or unknown command gets the list of commands and no suggestion")
{
	for (const char *typed : {"bogus", "list", "burn policy", "policy bogus", "policy", "status now"}) {
		CAPTURE(typed);
		TestWorld ctl;
		CHECK(ctl(split(typed)) == exit_usage);
		CAPTURE(ctl.error);
		CHECK(!ctl.error.contains("did you mean"));
		CHECK(ctl.error.contains("\n\nusage: neuwerkctl "));
	}
	TestWorld ctl;
	CHECK(ctl(std::vector<std::string>{}) == exit_usage);
	CHECK(ctl.error.contains("\n  status           Show the node's health and active policy"));
}

TEST_CASE("an unknown option gets the closest option or its synonym as a suggestion")
{
	const struct {
		const char *typed;
		const char *meant;
	} rows[] = {
		{"flow list --limt 5", "--limit"},
		{"flow list --json", "-o json"},
		{"status --sever 10.0.0.1", "--server"},
		{"status --host=10.0.0.1", "--server URL"},
		{"flow list -w", "--watch"},
		{"audit list --from 1h", "--since"},
		{"auth token mint --sub a --role admin", "--roles"},
		{"token mint ci --roles admin", "--role"},
	};
	for (const auto &row : rows) {
		CAPTURE(row.typed);
		TestWorld ctl;
		CHECK(ctl(split(row.typed)) == exit_usage);
		CAPTURE(ctl.error);
		CHECK(ctl.error.contains(std::string(": did you mean `") + row.meant + "`?\n"));
	}
}

TEST_CASE("help and version also work as commands, and help for an unknown command fails")
{
	TestWorld ctl;
	const auto answer = [&](const char *typed) {
		CHECK(ctl(split(typed)) == exit_ok);
		CHECK(ctl.error.empty());
		return ctl.out;
	};
	CHECK(answer("help") == answer("--help"));
	CHECK(answer("help policy") == answer("policy --help"));
	CHECK(answer("policy help") == answer("policy --help"));
	CHECK(answer("help context set") == answer("context set --help"));
	CHECK(answer("version") == answer("--version"));
	CHECK(ctl(split("help polcy")) == exit_usage);
	CHECK(ctl.error.starts_with(
		"neuwerkctl: unknown command: polcy: did you mean `neuwerkctl policy`?\n"));
}

TEST_CASE("-f FILE is an alias of the argument FILE, and only one of them is allowed")
{
	const TemporaryDirectory directory;
	write_file(directory / "provider.json", R"({"name": "corp"})");
	const std::string file = directory / "provider.json";
	TestWorld ctl;
	for (const std::vector<std::string> &line : {std::vector<std::string>{"-f", file, "p1"},
						     {"p1", "-f", file},
						     {"p1", "--filename=" + file},
						     {"p1", file}}) {
		std::vector<std::string> whole = {"sso", "provider", "update"};
		whole.insert(whole.end(), line.begin(), line.end());
		CHECK(ctl.answer(200, "{}")(whole) == exit_ok);
		CHECK(line_of(ctl.requests.back()) ==
		      R"(PUT /api/v1/settings/sso/providers/p1 {"name":"corp"})");
	}
	CHECK(ctl({"sso", "provider", "create", "a", "-f", "b"}) == exit_usage);
	CHECK(ctl.error.starts_with("neuwerkctl: -f b and a: specify only one file\n"));
}
