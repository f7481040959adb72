// Implements `neuwerkctl run`, which runs one command behind a private appliance.
#include "base/text.h"
#include "denials/advice.h"
#include "denials/summary.h"
#include "policy/hosts/syntax/presets.h"
#include "run_policy.h"
#include "sandbox/confined_command.h"
#include "sandbox/sandbox.h"
#include "sandbox/secrets.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <csignal>
#include <filesystem>

namespace neuwerk::cli {

namespace {

constexpr int exit_denied = 123;
constexpr std::size_t live_limit_count = 1000;
constexpr int ticks_per_poll = 4;
// A denial is shown when two polls have seen it, because the resolver's next query can explain it.
constexpr std::int64_t poll_overlap_s = 10;

// A wrong path is reported before the command runs.
Result<> check_replaceable(const char *option, const std::string &path)
{
	std::error_code unused;
	if (const auto file = std::filesystem::symlink_status(path, unused);
	    exists(file) && !is_regular_file(file))
		return fail(ErrorKind::invalid_argument, text(option, ": ", path, " is not a regular file"));
	return path.empty() ? Result<>()
			    : call_result(faccessat(AT_FDCWD, directory_of(path).c_str(), W_OK, AT_EACCESS),
					  "write", path);
}

Result<> open_to_append(const std::string &path, Fd &file)
{
	if (!path.empty())
		file = Fd(open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644));
	return call_result(path.empty() ? 0 : file.get(), "write", path);
}

bool append(const Fd &file, const std::string &lines)
{
	return write(file.get(), lines.data(), lines.size()) == static_cast<ssize_t>(lines.size());
}

class Run {
public:
	Run(const Session &session, const Caller &caller, RunOptions options, RunSecrets secrets)
	    : caller_(caller), sandbox_(session.world, caller),
	      session_(session.world, session.words, session.style, &sandbox_.api()), words_(session_.words),
	      options_(std::move(options)), secrets_(std::move(secrets)), files_(session_, caller),
	      policy_(files_.policy)
	{
		policy_.allowed = options_.allowed;
		policy_.injections = secrets_.injections;
		policy_.audits = words_.has("--audit") || words_.has("--learn");
		policy_.names.refresh();
	}

	// Returns the wait status to end with.
	Result<int> execute()
	{
		std::vector<std::string> command = caller_.command;
		for (std::string &word : command)
			word = secrets_.masked(word);
		NW_TRY(caller_.with_file_access([&] { return open_outputs(); }));
		NW_TRY(files_.read_files());
		NW_TRY(start_sandbox());
		NW_TRY(files_.parse_files());
		NW_TRY(secrets_.store(session_.client()));
		NW_TRY(needs_ca() ? sandbox_.create_ca() : Result<>());
		NW_TRY(files_.apply());
		NW_TRY(sandbox_.show_names(policy_.names));
		const auto status =
			NW_TRY(sandbox_.run(command, secrets_.masked(caller_.variables), [&] { tick(); }));
		const Result<int> outcome = finish(status);
		for (const std::string &warning : sandbox_.close_exits(status != 0))
			session_.warn(warning);
		return outcome;
	}

private:
	Result<> open_outputs()
	{
		if (const auto path = session_.world.variable("GITHUB_STEP_SUMMARY"))
			if (const auto opened = open_to_append(*path, step_summary_); !opened)
				session_.warn("GITHUB_STEP_SUMMARY: " + opened.error().what);
		NW_TRY(check_replaceable("--learn", words_.get("--learn")));
		NW_TRY(check_replaceable("--report", words_.get("--report")));
		return open_to_append(words_.get("--log"), log_);
	}

	Result<> start_sandbox()
	{
		for (const std::string &warning : options_.idle_options(policy_.names.hosts))
			session_.warn(warning);
		if (const std::string uploads = hosts::upload_notice(options_.preset_hosts); !uploads.empty())
			session_.warn(uploads);
		std::optional<CompanyProxy> proxy = CompanyProxy::find(session_);
		policy_.has_parent_proxy = proxy.has_value();
		for (const Destinations *all : {&options_.allowed, &options_.on_loopback})
			for (const Destination &each : *all)
				if (proxy && each.host == proxy->host && each.port == proxy->port)
					session_.warn(text(each.option(),
							   " names the proxy, which opens every destination; "
							   "run needs only the destinations behind it"));
		return sandbox_.start({options_.openings(), std::move(proxy), words_.has("--report"),
				       policy_.names.resolvers.search_domains, secrets_.parameters(),
				       secrets_.hidden_files(), words_.all("--expose")});
	}

	// An edit can add the first HTTP rule, and the command reads its trust stores only once.
	[[nodiscard]] bool needs_ca() const
	{
		return words_.has("--reload") ||
		       std::ranges::any_of(rules_in(policy_.document()["source_groups"].items()),
					   is_intercept_rule);
	}

	void tell(const std::string &lines) const
	{
		if (!lines.empty() && (!log_ || !append(log_, lines)))
			session_.world.error(lines);
	}

	void tell_once(const std::string &warning)
	{
		if (!warning.empty() && told_.insert(warning).second)
			tell(text("neuwerkctl: warning: ", warning, '\n'));
	}

	void tick()
	{
		if (policy_.names.refresh())
			if (const auto done = sandbox_.show_names(policy_.names).and_then([&] {
				    return files_.apply();
			    });
			    !done)
				tell_once("the machine's new resolver settings do not apply: " +
					  done.error().what);
		for (const std::string &warning : secrets_.renew(session_.client()))
			tell_once(warning);
		if (words_.has("--reload"))
			tell(files_.reload());
		if (++tick_count_ % ticks_per_poll == 0 && !words_.has("--learn"))
			show_new_denials();
	}

	[[nodiscard]] std::vector<std::string> warnings_in(const Evidence &evidence) const
	{
		std::vector<std::string> warnings;
		if (!secrets_.injections.empty())
			warnings = secrets_.unreplaced_in(service_log());
		std::ranges::transform(evidence.reports, std::back_inserter(warnings), warning_of);
		return warnings;
	}

	void show_new_denials()
	{
		const auto evidence = sandbox_.evidence_since(session_.world.now_s() - poll_overlap_s);
		if (!evidence)
			return tell_once("the denials are unknown: " + evidence.error().what);
		for (const std::string &warning : warnings_in(*evidence))
			tell_once(warning);
		std::set<std::string> lines;
		std::ranges::transform(denials_in(*evidence, policy_), std::inserter(lines, lines.end()),
				       live_line);
		for (const std::string &line : lines)
			if (last_poll_.contains(line) && told_.size() < live_limit_count &&
			    told_.insert(line).second)
				tell(line);
		last_poll_ = std::move(lines);
	}

	Result<int> finish(int status)
	{
		const auto evidence = sandbox_.final_evidence(files_.has_tls_rules());
		if (!evidence) {
			const std::string message = "the denials are unknown: " + evidence.error().what;
			if (words_.has("--learn") || words_.has("--report") || words_.has("--fail-on-denial"))
				return fail(evidence.error().kind, message);
			session_.warn(message);
			return status;
		}
		for (const std::string &warning : warnings_in(*evidence))
			if (!warning.empty() && (log_ || !told_.contains(warning)))
				session_.warn(warning);
		const bool is_complete = evidence->findings.size() + 1 < Sandbox::finding_limit_count;
		if (!is_complete)
			session_.warn(text("the list of denials is incomplete: only ",
					   Sandbox::finding_limit_count, " findings were read"));
		std::vector<Denial> denials = denials_in(*evidence, policy_);
		advise(session_.client(), policy_, denials);
		const bool has_denial = !std::ranges::all_of(denials, &Denial::is_failure);
		NW_TRY(write_report(denials, status, is_complete));
		NW_TRY(words_.has("--learn") ? learn(denials) : Result<>());
		const std::string summary = summary_of(denials);
		session_.world.error(summary);
		if (step_summary_ && !append(step_summary_, step_summary_of(summary)))
			session_.warn("GITHUB_STEP_SUMMARY could not be written");
		return status == 0 && has_denial && words_.has("--fail-on-denial")
			       ? W_EXITCODE(exit_denied, 0)
			       : status;
	}

	[[nodiscard]] Result<> write_as_caller(const std::string &path, const std::string &content) const
	{
		return caller_.with_file_access(
			[&] { return write_whole(*session_.world.files, path, content, 0644); });
	}

	Result<> write_report(const std::vector<Denial> &denials, int status, bool is_complete)
	{
		if (!words_.has("--report"))
			return {};
		const auto records = NW_TRY(sandbox_.allowed_records());
		const Json report = report_of(denials, records, status,
					      is_complete && records.size() < Sandbox::record_limit_count);
		return write_as_caller(words_.get("--report"), structured(report, Format::json));
	}

	// Leaves in `denials` those that no policy file can allow. A name that was only resolved needs no
	// rule.
	Result<> learn(std::vector<Denial> &denials)
	{
		Destinations learned = options_.allowed;
		std::erase_if(denials, [&](const Denial &denial) {
			const bool is_learned = denial.advice && denial.is_audited;
			if (is_learned && !denial.is_lookup)
				learned.insert(*denial.advice);
			return is_learned;
		});
		const std::string path = words_.get("--learn");
		const auto document = NW_TRY(files_.extended_by(learned, path));
		NW_TRY(write_as_caller(path, document));
		session_.world.error(
			text("neuwerkctl: wrote ", path, "; destinations: ", learned.size(), '\n'));
		return {};
	}

	const Caller &caller_;
	Sandbox sandbox_;
	const Session session_; // with the private appliance
	const Words &words_;
	const RunOptions options_;
	RunSecrets secrets_;
	RunPolicy files_;
	CommandPolicy &policy_;
	Fd log_, step_summary_;
	std::uint64_t tick_count_ = 0;
	std::set<std::string> told_, last_poll_;
};

// The secrets are read first, so that a mistake needs no password, and this process hides them too.
Result<int> run_as_user(const Session &session, const RunOptions &options)
{
	const Caller user{.uid = geteuid(), .gid = getegid(), .variables = own_variables()};
	NW_TRY(RunSecrets::read(user, options));
	return run_through_sudo(session.words);
}

// This process has no variables. It reads those of the caller only where it asks `world` for one.
Result<int> run_as_root(const Session &session, const RunOptions &options)
{
	const auto caller = NW_TRY(Caller::find(session));
	World world = session.world;
	world.variable = std::bind_front(&Caller::variable, &caller);
	auto secrets = NW_TRY(RunSecrets::read(caller, options));
	return Run({world, session.words, session.style, nullptr}, caller, options, std::move(secrets))
		.execute();
}

Result<> run_behind_appliance(const Session &session)
{
	(void)std::signal(SIGCHLD, SIG_DFL); // An ignored one would lose the exit code.
	const bool calls_sudo = geteuid() != 0 && !session.words.has("--caller");
	const auto status = RunOptions::parse(session.words).and_then([&](const RunOptions &options) {
		return calls_sudo ? run_as_user(session, options) : run_as_root(session, options);
	});
	if (status)
		exit_like(*status);
	session.world.error(text("neuwerkctl: ", status.error().what, '\n'));
	_exit(exit_not_prepared);
}

Result<> check_run(const Words &words)
{
	return RunOptions::parse(words).transform([](const RunOptions &) {});
}

} // namespace

std::vector<Handler> run_handlers()
{
	return {{.words = "run", .run = run_behind_appliance, .check = check_run, .offline = true}};
}

} // namespace neuwerk::cli
