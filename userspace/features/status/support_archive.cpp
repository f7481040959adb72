// Selects the content of the support archive.
#include "features/status/support_archive.h"

#include "api/members/cluster_sysdump.h"
#include "base/helper/helper.h"
#include "controller/component/registry.h"
#include "controller/diagnosis/sysdump.h"

namespace neuwerk::daemon {

namespace {

CommandOutput run_for_archive(const std::vector<std::string> &words)
{
	if (words != journal_command() || !helper::is_connected())
		return run_command(words);
	return helper::call(helper::RunCommand{helper::Command::read_journal}).value_or(CommandOutput());
}

} // namespace

Result<std::string> support_archive(const Context &context, const ClusterNode &cluster,
				    std::uint64_t finding_count)
{
	const Config &config = context.config;
	SysdumpSources content{.directories = {config.paths.state},
			       .config_path = context.config_path,
			       .store = cluster.store(),
			       .now_ms = unix_ms(),
			       .node_id = cluster.node_id(),
			       .finding_count = finding_count,
			       .run = run_for_archive};
	if (!config.http.tls_directory.starts_with(config.paths.state + "/"))
		content.directories.push_back(config.http.tls_directory);
	context.registry.each(&Component::add_support_files, content.answers);
	// Redaction by line cannot find every spelling of a shared key, so such a file is left out.
	if (const auto now = read_config(context.files, context.config_path, config.flags, config.sections);
	    std::ranges::any_of((now ? *now : config).gossip.fabrics, has_literal_key)) {
		content.config_path.clear();
		const auto explained = [&] {
			return read_explanation(context.files, context.config_path, config.flags,
						config.sections);
		};
		content.answers.push_back({"system/config-explained.yaml", explained});
	}
	if (const Membership *membership = cluster.membership())
		content.cluster = [membership] {
			return membership->state().transform([](const api::ClusterState &state) {
				return api::cluster_summary(state, unix_ms());
			});
		};
	return sysdump(content);
}

} // namespace neuwerk::daemon
