// Reads `policy.file` with the same rules as the policy controller, without storing anything.
#include "controller/config/policy_file_check.h"

#include "base/text.h"
#include "policy/policy.h"

namespace neuwerk::daemon {

namespace {

bool next_start_reads_policy_file(Files &files, const Config &config)
{
	if (config.cluster && !config.cluster->join_seeds.empty())
		return false;
	const auto stored = files.read(config.paths.state + "/policy.json");
	return !stored && stored.error().kind == ErrorKind::not_found;
}

} // namespace

Result<std::vector<std::string>> check_policy_file(Files &files, const Config &config)
{
	const std::string &path = config.policy.file;
	std::vector<std::string> warnings;
	if (path.empty() || config.subscription)
		return warnings;
	const auto document = files.read(path);
	if (!document) {
		const Error &error = document.error();
		if (error.kind == ErrorKind::forbidden)
			warnings.push_back(text("policy.file was not checked: ", error.what));
		else if (!next_start_reads_policy_file(files, config))
			warnings.push_back(text("policy.file: ", error.what, "; a reload will be refused"));
		else if (error.kind == ErrorKind::not_found)
			warnings.push_back(text("policy.file: ", error.what,
						"; neuwerkd will wait for it and forward nothing"));
		else
			return fail(error.kind, text("policy.file: ", error.what));
		return warnings;
	}
	const auto accepted = policy::accept(*document, policy::syntax_of(*document),
					     {.binds_strictly = config.policy.binds_strictly,
					      .conversion = policy::Conversion::disable_misleading});
	if (!accepted)
		return fail(ErrorKind::invalid_argument, text(path, ": ", accepted.error().what));
	if (accepted->is_converted)
		if (const auto as_new = policy::accept(*document, policy::syntax_of(*document), {}); !as_new)
			warnings.push_back(text(path, ": ", as_new.error().what,
						"; an edited file with this rule will be refused"));
	for (const policy::Warning &warning : accepted->warnings)
		warnings.push_back(text(path, ": ", warning.path, ": ", warning.what));
	return warnings;
}

} // namespace neuwerk::daemon
