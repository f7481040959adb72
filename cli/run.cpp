// Implements `neuwerkctl run`, which runs one command behind a private appliance.
#include "base/text.h"
#include "policy_document.h"
#include "sandbox/command_policy.h"
#include "sandbox/confined_command.h"
#include "sandbox/sandbox.h"

#include <fcntl.h>
#include <csignal>
#include <filesystem>

namespace neuwerk::cli {

namespace {

Result<Destinations> allowed_by(const Words &words)
{
	Destinations allowed;
	for (const std::string &written : words.all("--allow")) {
		auto destination = Destination::parse(written);
		if (!destination)
			return fail(ErrorKind::invalid_argument,
				    text("--allow ", written, ": ", destination.error().what));
		allowed.insert(std::move(*destination));
	}
	return allowed;
}

Result<> check_run(const Words &words)
{
	if (words.has("--learn") && words.has("--policy"))
		return fail(ErrorKind::invalid_argument, "--learn writes a new policy: omit --policy");
	for (const char *option : {"--learn", "--policy"})
		if (words.has(option) && words.get(option).empty())
			return fail(ErrorKind::invalid_argument, text(option, ": the file name is empty"));
	return allowed_by(words).map([](const Destinations &) {});
}

class Run {
public:
	Run(const Session &session, const Caller &caller)
	    : caller_(caller), sandbox_(session.world, caller),
	      session_(session.world, session.words, session.style, &sandbox_.api()),
	      allowed_(allowed_by(session.words).value_or(Destinations())),
	      learned_path_(session.words.get("--learn"))
	{
	}

	// Returns the wait status of the command.
	Result<int> execute()
	{
		const auto prepared =
			run_steps({[&] { return caller_.with_file_access([&] { return open_files(); }); },
				   [&] { return sandbox_.start(); }, [&] { return apply_policy(); }});
		auto status = prepared.and_then([&] { return sandbox_.run(session_.words.all("COMMAND")); });
		if (!status)
			return status;
		const auto findings = sandbox_.findings();
		if (!learned_path_.empty())
			return findings.and_then(std::bind_front(&Run::write_learned, this)).map([&] {
				return *status;
			});
		if (findings)
			session_.world.error(summary_of(*findings, allowed_, search_domains()));
		else
			session_.warn("the denials are unknown: " + findings.error().what);
		return status;
	}

private:
	// A wrong path is reported before the command runs.
	Result<> open_files()
	{
		if (!learned_path_.empty()) {
			std::error_code unused;
			if (const auto file = std::filesystem::symlink_status(learned_path_, unused);
			    exists(file) && !is_regular_file(file))
				return fail(ErrorKind::invalid_argument,
					    text("--learn: ", learned_path_, " is not a regular file"));
			return call_result(
				faccessat(AT_FDCWD, directory_of(learned_path_).c_str(), W_OK, AT_EACCESS),
				"write", learned_path_);
		}
		return read_document(session_, "--policy").map([&](Document read) {
			document_ = std::move(read);
		});
	}

	// The appliance validates the user's file, and returns it as JSON.
	Result<> apply_policy()
	{
		Json stored;
		if (!document_.text.empty()) {
			const auto read = send_document(session_, document_, "PUT", policy_path)
						  .and_then([&](const Answer &) {
							  return session_.client().get(policy_path);
						  });
			if (!read)
				return tl::unexpected(read.error());
			stored = read->json;
		}
		const Json policy = command_policy(stored, allowed_,
						   session_.words.has("--audit") || !learned_path_.empty());
		return send_document(session_, {"the policy", policy.compact(), "application/json"}, "PUT",
				     policy_path)
			.and_then([&](const Answer &) {
				return has_interception(policy) ? sandbox_.create_ca() : Result<>();
			});
	}

	Result<> write_learned(const Json &findings)
	{
		if (findings.items().size() >= Sandbox::finding_limit_count)
			session_.warn(text("the policy may be incomplete: only ",
					   Sandbox::finding_limit_count, " findings were read"));
		allowed_.merge(contacted_in(findings));
		const std::string yaml = structured(policy_allowing(allowed_), Format::yaml);
		return caller_
			.with_file_access(
				[&] { return write_whole(*session_.world.files, learned_path_, yaml, 0644); })
			.map([&] {
				session_.world.error(text("neuwerkctl: wrote ", learned_path_,
							  "; destinations: ", allowed_.size(), '\n'));
			});
	}

	const Caller &caller_;
	Sandbox sandbox_;
	const Session session_; // with the private appliance
	Destinations allowed_;
	const std::string learned_path_;
	Document document_;
};

Result<> run_behind_appliance(const Session &session)
{
	(void)std::signal(SIGCHLD, SIG_DFL); // An ignored one would lose the exit code.
	const auto status = Caller::find(session.world).and_then([&](const Caller &caller) {
		return Run(session, caller).execute();
	});
	if (status)
		exit_like(*status);
	session.world.error(text("neuwerkctl: ", status.error().what, '\n'));
	_exit(exit_not_prepared);
}

} // namespace

std::vector<Handler> run_handlers()
{
	return {{.words = "run", .run = run_behind_appliance, .check = check_run, .offline = true}};
}

} // namespace neuwerk::cli
