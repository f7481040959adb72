// Tests that a context works from every directory and in every encoding of its file.
#include "test_world.h"

#include <doctest/doctest.h>

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

struct Home {
	const TemporaryDirectory directory;
	TestWorld ctl;
	const std::string file = directory / ".config/neuwerk/config.yaml";

	Home()
	{
		ctl.variables["HOME"] = directory.path();
	}
	Target asked()
	{
		CHECK(ctl.answer(200, "{}")({"status"}) == 0);
		CAPTURE(ctl.error);
		return ctl.targets.back();
	}
};

std::string utf16(const std::string &words)
{
	std::string out = "\xff\xfe";
	for (const char c : words)
		out += {c, '\0'};
	return out;
}

} // namespace

TEST_CASE("a context stores the absolute paths of its files")
{
	Home home;
	const std::string here = std::filesystem::current_path().string();
	write_file(home.directory / "ca.crt", "-----BEGIN CERTIFICATE-----\n");
	CHECK(home.ctl({"context", "set", "prod", "--server", "fw:8443", "--ca", "./missing/../ca.crt"}) ==
	      0);
	CHECK(home.ctl.error.starts_with("neuwerkctl: warning: open: " + here + "/ca.crt: "));
	CHECK(home.asked().ca == here + "/ca.crt");
	CHECK(home.ctl({"context", "set", "prod", "--ca=~/ca.crt"}) == 0);
	CHECK(home.ctl.error.empty());
	CHECK(home.asked().ca == home.directory / "ca.crt");
	for (const char *socket : {"run/nw.sock", "unix:run/nw.sock"}) {
		CHECK(home.ctl({"context", "set", "prod", "--socket", socket}) == 0);
		CHECK(home.asked().socket == here + "/run/nw.sock");
	}
}

TEST_CASE("a context file is the same however an editor saved it")
{
	const std::string plain = "current: prod\ncontexts:\n  prod:\n    server: https://fw:8443\n"
				  "    token: eyJh.eyJi.c2ln\n";
	std::string windows = "\xef\xbb\xbf";
	for (const char c : plain)
		windows += c == '\n' ? "  \r\n" : std::string(1, c);
	std::string quoted = plain;
	quoted.replace(quoted.find("eyJh"), 14, "\" Bearer eyJh.eyJi.c2ln \"");
	for (const std::string &form : {plain, windows, utf16(plain), utf16(windows.substr(3)), quoted}) {
		Home home;
		std::filesystem::create_directories(home.directory / ".config/neuwerk");
		write_file(home.file, form);
		CHECK(home.asked().server == "https://fw:8443");
		CHECK(home.ctl.targets.back().token == "eyJh.eyJi.c2ln");
	}
}

TEST_CASE("an invalid token is refused before it is sent, and the error names its source")
{
	Home home;
	home.ctl.variables["NEUWERK_SERVER"] = "fw:8443";
	home.ctl.variables["NEUWERK_TOKEN"] = "eyJh.eyJi.c2ln\r";
	CHECK(home.asked().token == "eyJh.eyJi.c2ln");
	home.ctl.variables["NEUWERK_TOKEN"] = "-----BEGIN CERTIFICATE-----";
	CHECK(home.ctl({"status"}) == 3);
	CHECK(home.ctl.error.starts_with("neuwerkctl: $NEUWERK_TOKEN: this is a PEM certificate or key"));
	write_file(home.directory / "token", "");
	CHECK(home.ctl({"context", "set", "prod", "--server", "fw:8443", "--token-file",
			home.directory / "token"}) == 3);
	CHECK(home.ctl.error ==
	      "neuwerkctl: " + home.directory / "token" + ": empty: there is no token in it\n");
	CHECK_FALSE(std::filesystem::exists(home.file));
}

TEST_CASE("--token-file works with every command and overrides the token of the context")
{
	Home home;
	TestWorld &ctl = home.ctl;
	const std::string saved = home.directory / "saved", other = home.directory / "other";
	write_file(saved, "eyJh.eyJi.c2ln\n");
	write_file(other, "eyJh.eyJj.c2ln\n");
	REQUIRE(ctl({"--token-file", saved, "context", "set", "prod", "--server", "fw:8443"}) == 0);
	ctl.standard_input = "eyJh.eyJj.c2ln\n";
	for (const auto &line : std::vector<std::vector<std::string>>{{"--token-file", other, "status"},
								      {"status", "--token-file", other},
								      {"status", "--token-file", "-"}}) {
		REQUIRE(ctl.answer(200, "{}")(line) == 0);
		CHECK(ctl.targets.back().token == "eyJh.eyJj.c2ln");
	}
	CHECK(home.asked().token == "eyJh.eyJi.c2ln");

	ctl.requests.clear();
	CHECK(ctl({"status", "--token-file", home.directory / "missing"}) == 4);
	CHECK(ctl({"status", "--token-file", other, "--token", "eyJh.eyJi.c2ln"}) == 3);
	CHECK(ctl({"secret", "set", "name", "-", "--token-file", "-"}) == 3);
	CHECK(ctl.error.contains("also reads standard input"));
	CHECK(ctl.requests.empty());
}

TEST_CASE("the Kubernetes token of an integration is never used as the API token")
{
	Home home;
	const std::string api = home.directory / "api", kubernetes = home.directory / "kubernetes";
	write_file(api, "eyJh.eyJi.c2ln");
	write_file(kubernetes, "secret");
	std::vector<std::string> line{"--server", "fw:8443",          "integration",    "create",
				      "prod",     "--api-server-url", "https://k:6443", "--ca-file",
				      api,        "--token-file",     kubernetes};
	REQUIRE(home.ctl.answer(200, "{}")(line) == 0);
	CHECK(home.ctl.targets.back().token.empty());
	line.insert(line.begin(), {"--token-file", api});
	REQUIRE(home.ctl.answer(200, "{}")(line) == 0);
	CHECK(home.ctl.targets.back().token == "eyJh.eyJi.c2ln");
	CHECK(home.ctl.requests.back().body.contains(R"("service_account_token":"secret")"));
}

TEST_CASE("a misspelt context gets a suggestion, and the use of another context is reported")
{
	Home home;
	CHECK(home.ctl({"context", "set", "prod", "--server", "a:1"}) == 0);
	CHECK(home.ctl({"context", "set", "staging", "--server", "b:1"}) == 0);
	CHECK(home.ctl.out ==
	      "context staging is stored in " + home.file + "; the current context is prod\n");
	CHECK(home.ctl({"context", "use", "stagin"}) == 4);
	CHECK(home.ctl.error.ends_with("; did you mean staging?\n"));
	CHECK(home.ctl({"--context", "prdo", "status"}) == 4);
	CHECK(home.ctl.error == "neuwerkctl: context 'prdo': not found; did you mean prod?\n");
	CHECK(home.ctl({"context", "remove", "prod"}) == 0);
	CHECK(home.ctl.out == "context prod is removed; commands now use the local socket\n");
}
