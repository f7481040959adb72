// Tests tab completion in bash, and in zsh and fish if they are installed.
#include "nouns.h"
#include "test_world.h"

#include <doctest/doctest.h>

using namespace neuwerk::cli;

namespace {

// Provides a stub `neuwerkctl` with two contexts, and a working directory.
struct Desk {
	const neuwerk::TemporaryDirectory directory;

	Desk()
	{
		write_file(directory / "neuwerkctl",
			   "#!/bin/sh\n[ \"$1 $2 $3 $4\" = 'context list -o jsonl' ] || exit 1\n"
			   "echo '{\"current\":\"*\",\"name\":\"prod\",\"appliance\":\"https://a\"}'\n"
			   "echo '{\"current\":\"\",\"name\":\"lab two\",\"appliance\":\"https://b\"}'\n");
		std::filesystem::permissions(directory / "neuwerkctl", std::filesystem::perms::owner_all);
		write_file(directory / "my policy.yaml", "");
		std::filesystem::create_directory(directory / "policy");
	}
	// Runs a command in the working directory and returns its output.
	[[nodiscard]] std::string run(const std::string &command) const
	{
		std::string out;
		FILE *shell = popen(("cd " + directory.path() + " && PATH=.:$PATH " + command).c_str(), "r");
		REQUIRE(shell != nullptr);
		for (int c; (c = fgetc(shell)) != EOF;)
			out += static_cast<char>(c);
		CHECK(pclose(shell) == 0);
		return out;
	}
	[[nodiscard]] bool has(const std::string &shell) const
	{
		return !run("sh -c 'command -v " + shell + " || true'").empty();
	}
};

} // namespace

TEST_CASE("bash completes subcommands, options after a dash, and option values")
{
	const Desk desk;
	write_file(desk.directory / "offer.bash",
		   completion_of("bash") + "COMP_WORDS=(\"$@\")\nCOMP_CWORD=$(($# - 1))\n_neuwerkctl\n"
					   "printf '%s|' \"${COMPREPLY[@]}\"\n");
	const auto offered = [&](const std::string &line) {
		return desk.run("bash offer.bash neuwerkctl " + line);
	};
	CHECK(offered("po") == "policy|");
	CHECK(offered("auth key ''") == "list|rotate|retire|");
	CHECK(offered("help cont") == "context|");
	CHECK(offered("policy apply --confirm 5m --w") == "--wait|");
	CHECK(offered("-o ''") == "table|json|yaml|jsonl|");
	CHECK(offered("-o json settings set performance-mode o") == "on|off|");
	CHECK(offered("audit list --type l") == "l4_deny|");
	CHECK(offered("audit list --type a") == "auth_sso|admission_deny|");
	CHECK(offered("sysdump --output j") == "|"); // a file, not a format

	CHECK(offered("policy apply m") == "my policy.yaml|");
	CHECK(offered("policy apply -f m") == "my policy.yaml|");
	CHECK(offered("status --ca = my") == "my policy.yaml|");
	CHECK(offered("context set x --token-file m") == "my policy.yaml|");
	CHECK(offered("status m") == "|");
	CHECK(offered("context use ''") == "prod|lab two|");
	CHECK(offered("status --context p") == "prod|");
	CHECK(offered("context list ''") == "|");
}

TEST_CASE("fish offers the same")
{
	const Desk desk;
	const std::string script = completion_of("fish");
	CHECK(script.contains("complete -c neuwerkctl -n '__neuwerkctl_at '\\''policy'\\''' -a 'apply'"));
	if (!desk.has("fish"))
		return;
	write_file(desk.directory / "offer.fish",
		   script + "complete -C \"$argv\" | string split -f1 \\t\ntrue\n");
	const auto offered = [&](const std::string &line) {
		return desk.run("HOME=. fish --no-config offer.fish '" + line + "'");
	};
	CHECK(offered("neuwerkctl po") == "policy\n");
	CHECK(offered("neuwerkctl policy apply m") == "my policy.yaml\n");
	CHECK(offered("neuwerkctl policy apply -f m") == "my policy.yaml\n");
	CHECK(offered("neuwerkctl context use ") == "lab two\nprod\n");
	CHECK(offered("neuwerkctl --context p") == "prod\n");
}

TEST_CASE("zsh understands its script and finds the contexts")
{
	const Desk desk;
	const std::string script = completion_of("zsh");
	CHECK(script.starts_with("#compdef neuwerkctl\n"));
	if (!desk.has("zsh"))
		return;
	// The functions of its completion system, as it would call them.
	write_file(desk.directory / "offer.zsh",
		   "compdef() { : }\n_describe() { print -l -- ${(P)4%%:*} }\n_files() { print files }\n"
		   "compadd() { print -l -- ${(P)2} }\n" +
			   script + "words=(\"$@\") CURRENT=$#\n_neuwerkctl\n");
	const auto offered = [&](const std::string &line) {
		return desk.run("zsh -f offer.zsh neuwerkctl " + line);
	};
	CHECK(offered("context use ''").ends_with("prod\nlab two\n"));
	CHECK(offered("auth key ''").starts_with("list\nrotate\nretire\n"));
	CHECK(offered("policy apply -f ''") == "files\n");
	CHECK(offered("--context ''") == "prod\nlab two\n");
}
