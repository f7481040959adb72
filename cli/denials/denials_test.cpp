// Tests the values of --allow, and which findings become denials.
#include "denials/summary.h"

#include <doctest/doctest.h>

namespace neuwerk::cli {

namespace {

std::vector<std::string> denied_lookups(const std::vector<std::string> &names)
{
	CommandPolicy policy;
	policy.allowed = {{"allowed.test"}};
	policy.names.resolvers.search_domains = {"corp.test", "lab.test"};
	Evidence evidence{{}, {}, [] { return std::set<std::string>{"db.lab.test"}; }};
	for (const std::string &name : names)
		evidence.findings.push_back(Json::object(
			{{"finding_type", "dns_deny"}, {"hostname", name}, {"source_group", default_group}}));
	std::vector<std::string> lines;
	for (const Denial &denial : denials_in(evidence, policy))
		lines.push_back(denial.subject() + (denial.cause.empty() ? "" : ": " + denial.cause));
	return lines;
}

} // namespace

TEST_CASE("each form of --allow is printed as it is read")
{
	for (const std::string written :
	     {"a.test", "*.a.test", "a.test:22", "a.test:123/udp", "a.test:ping", "192.0.2.0/24:5432",
	      "[2001:db8::1]:5432", "POST=https://a.test/x%20y", "GET=http://a.test/docs/*",
	      "PUT=https://a.test:8443/"})
		CHECK(Destination::parse(written).value().spelling() == written);
}

TEST_CASE("a malformed --allow is refused")
{
	for (const std::string written :
	     {"", "https://a.test", "a.test:0", "a.test:65536", "a.test:53/sctp", "[::1]5432", "192.0.2.300",
	      "get=https://a.test/", "GET=ftp://a.test/", "GET=https://a.test/?q", "GET=https://a.test/*/x",
	      "GET=https://a.test/a b", "@pipy"})
		CHECK_MESSAGE(!parse_allowed(written), written);
}

TEST_CASE("an offered option is one word for a shell")
{
	CHECK(Destination{"a.test", "tcp", https_port, "GET", "/$(id)'"}.option() ==
	      "--allow 'GET=https://a.test/$(id)%27'");
}

TEST_CASE("the queries of a resolver are no denials")
{
	CHECK(denied_lookups({"allowed.test.corp.test", "db.corp.test", "_http._tcp.allowed.test",
			      "7.2.0.192.in-addr.arpa", "other.test", "other.test.corp.test",
			      "wiki.corp.test"}) == std::vector<std::string>{"other.test", "wiki.corp.test"});
}

TEST_CASE("a command cannot have a wildcard offered by asking for it")
{
	CHECK(denied_lookups({"*.test"}) == std::vector<std::string>{"*.test: not a hostname"});
}

TEST_CASE("no option is offered for the name of a metadata service")
{
	CHECK(denied_lookups({"metadata.google.internal"}) ==
	      std::vector<std::string>{"metadata.google.internal: no option opens a metadata service"});
}

TEST_CASE("a command line gives the port of a host")
{
	const auto services = [](const CommandLine &line) {
		std::string all;
		for (const Destination &each : services_in(line, "a.test"))
			all += each.spelling() + ' ';
		return all;
	};
	CHECK(services({"/usr/bin/ssh", "git@a.test", "git-upload-pack 'x'"}) == "a.test:22 ");
	CHECK(services({"ssh-keyscan", "-p", "2222", "A.test"}) == "a.test:2222 ");
	CHECK(services({"curl", "https://a.test/", "http://u:p@a.test:8080/x"}) == "a.test a.test:8080 ");
	CHECK(services({"app", "--db=postgresql+psycopg://u@a.test/x"}) == "a.test:5432 ");
	CHECK(services({"pip", "git+https://a.test/x"}) == "a.test ");
	CHECK(services({"psql", "-h", "a.test"}) == "a.test:5432 ");
	CHECK(services({"nc", "-z", "a.test", "9000"}) == "a.test:9000 ");
	CHECK(services({"ping", "a.test"}) == "a.test:ping ");
	CHECK(services({"git", "clone", "git@a.test:1/x"}).empty());
	CHECK(services({"curl", "b.a.test:1", "a.test.b:2", "https://b.test/a.test:3", "a.test@b.test"})
		      .empty());
}

TEST_CASE("the web ports stay in the advice if another program may have asked for the name")
{
	const auto advised = [](const CommandLine &other) {
		const Json lookup = Json::object({{"finding_type", "dns_deny"},
						  {"hostname", "a.test"},
						  {"source_group", default_group}});
		const Evidence evidence{{lookup}, {}, {}, [&] {
						return std::vector<CommandLine>{{"ssh", "a.test"}, other};
					}};
		std::string all;
		for (const Denial &denial : denials_in(evidence, {}))
			all += denial.guess.value_or(denial.destination).spelling() + ' ';
		return all;
	};
	CHECK(advised({"curl", "https://b.test"}) == "a.test:22 ");
	CHECK(advised({"curl", "https://a.test"}) == "a.test a.test:22 ");
	CHECK(advised({"npm", "ci"}) == "a.test a.test:22 ");
}

TEST_CASE("the summary offers the preset of a denied host")
{
	const Destination index{"pypi.org"};
	CHECK(summary_of({{.destination = index, .advice = index}}).ends_with(": --allow @pypi\n"));
}

} // namespace neuwerk::cli
