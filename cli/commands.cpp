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
		{"policy", "check, apply, compare and read the policy"},
		{"policy rule", "one rule of the policy"},
		{"dns", "names, and the addresses that they have opened"},
		{"flow", "the flows in the table"},
		{"nat", "address translation"},
		{"audit", "what was denied, or would have been"},
		{"auth", "signing keys, and tokens for people"},
		{"auth key", "the keys that sign tokens"},
		{"auth token", "tokens for people"},
		{"service-account", "accounts of programs"},
		{"token", "tokens of service accounts"},
		{"settings", "switches of the appliance"},
		{"integration", "Kubernetes clusters whose pods and nodes a policy may name"},
		{"sso", "single sign-on"},
		{"sso provider", "who vouches for people"},
		{"cluster", "the nodes of a cluster"},
		{"cluster members", "the nodes of a cluster"},
		{"cluster voters", "the nodes that vote"},
		{"cluster token", "the secrets that newcomers show"},
		{"cluster cert", "the certificates of nodes"},
		{"nodes", "the data planes of a control plane"},
		{"fabric", "the gossip between nodes"},
		{"fabric key", "the keys that its members share"},
		{"cache", "values that all members of a fabric have"},
		{"secret", "what a configuration refers to as <secrets.NAME>"},
		{"config", "the configuration of this host, and the policy of the data planes"},
		{"node", "this host as a node"},
		{"debug", "a look behind the scenes"},
		{"context", "the appliances that you know"},
	};
	return nouns;
}

const std::vector<Option> &global_options()
{
	static const std::vector<Option> options = {
		{.name = "-o,--output",
		 .value = "FORMAT",
		 .help = "how to print the answer",
		 .choices = {"table", "json", "yaml", "jsonl"},
		 .key = "format"},
		{.name = "--context",
		 .value = "NAME",
		 .help = "ask the appliance of this context",
		 .is_context = true},
		{.name = "--server", .value = "URL", .help = "ask https://ADDRESS:PORT"},
		{.name = "--token", .value = "JWT", .help = "who you are, for --server"},
		{.name = "--ca",
		 .value = "FILE",
		 .help = "PEM certificates to trust besides the system's",
		 .is_file = true},
		{.name = "--socket",
		 .value = "PATH",
		 .help = "ask the neuwerkd of this host over its Unix socket",
		 .is_file = true},
		{.name = "--debug", .help = "print request and response headers to standard error"},
	};
	return options;
}

} // namespace neuwerk::cli
