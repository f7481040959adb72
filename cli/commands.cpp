// The whole table of commands, noun by noun.
#include "nouns.h"

#include <iterator>

namespace neuwerk::cli {

const std::vector<Command> &all_commands()
{
	static const std::vector<Command> table = [] {
		std::vector<Command> all;
		for (auto *commands_of :
		     {status_commands,        policy_commands,       policy_rule_commands,
		      policy_review_commands, explain_commands,      dns_commands,
		      flow_commands,          counters_commands,     events_commands,
		      audit_commands,         auth_commands,         service_account_commands,
		      settings_commands,      integration_commands,  sso_commands,
		      cluster_commands,       cluster_info_commands, cluster_token_commands,
		      backup_commands,        cluster_ca_commands,   nodes_commands,
		      config_push_commands,   setup_commands,        neuwerkd_commands,
		      take_over_commands,     sysdump_commands,      fabric_commands,
		      block_commands,         cache_commands,        secret_commands,
		      context_commands,       completion_commands}) {
			auto commands = commands_of();
			std::ranges::move(commands, std::back_inserter(all));
		}
		return all;
	}();
	return table;
}

const std::vector<Noun> &all_nouns()
{
	static const std::vector<Noun> nouns = {
		{"policy", "Validate, apply, compare and show the policy"},
		{"policy rule", "Show or edit a single rule"},
		{"dns", "Inspect the DNS proxy and its grants"},
		{"flow", "List and watch flows"},
		{"nat", "Inspect source NAT"},
		{"audit", "List denied and audited traffic"},
		{"auth", "Manage signing keys and user tokens"},
		{"auth key", "Manage the keys that sign API tokens"},
		{"auth token", "Create and revoke user tokens"},
		{"service-account", "Manage service accounts"},
		{"token", "Manage service account tokens"},
		{"settings", "Show and change runtime settings"},
		{"settings set", "Change a setting"},
		{"integration", "Store Kubernetes integrations (not usable in policies yet)"},
		{"sso", "Store single sign-on settings (SSO login is not implemented)"},
		{"sso provider", "Manage identity providers"},
		{"cluster", "Manage the cluster and backups"},
		{"cluster members", "List and remove cluster members"},
		{"cluster voters", "Choose the voting members"},
		{"cluster token", "Manage the bootstrap tokens that nodes use to join"},
		{"cluster cert", "Manage node certificates"},
		{"cluster ca", "Show and rotate the cluster CA"},
		{"cluster plan", "Repair a membership change"},
		{"nodes", "Manage the data plane nodes of a control plane"},
		{"fabric", "Manage gossip fabrics and send events"},
		{"fabric key", "Manage the shared keys of a fabric"},
		{"cache", "Read and write the shared caches of a fabric"},
		{"secret", "Manage secrets that config.yaml refers to as <secrets.NAME>"},
		{"config", "Check the local configuration, or push a policy to data planes"},
		{"node", "Reset this node's identity, or prepare it to join a cluster"},
		{"debug", "Show diagnostic information"},
		{"context", "Manage saved connection settings"},
	};
	return nouns;
}

const std::vector<Option> &global_options()
{
	static const std::vector<Option> options = {
		{.name = "-o,--output",
		 .value = "FORMAT",
		 .help = "Output format",
		 .choices = {"table", "json", "yaml", "jsonl"},
		 .key = "format"},
		{.name = "--context",
		 .value = "NAME",
		 .help = "Use this context instead of the current one",
		 .is_context = true},
		{.name = "--server", .value = "URL", .help = "Connect to https://ADDRESS:PORT"},
		{.name = "--token", .value = "JWT", .help = "API token for --server"},
		{.name = "--token-file",
		 .value = "FILE",
		 .help = "Read the API token from a file, or - for stdin",
		 .is_file = true,
		 .key = "api-token-file"}, // the integration commands have their own --token-file
		{.name = "--ca",
		 .value = "FILE",
		 .help = "Additional CA certificates to trust, in PEM format",
		 .is_file = true},
		{.name = "--socket",
		 .value = "PATH",
		 .help = "Connect to the local neuwerkd through this Unix socket",
		 .is_file = true},
		{.name = "--debug", .help = "Print request and response headers to stderr"},
	};
	return options;
}

} // namespace neuwerk::cli
