// The whole table of commands, noun by noun.
#include "nouns.h"

#include <iterator>

namespace neuwerk::cli {

// For each NAME, one file defines NAME_commands(). --help shows them in this order.
// clang-format off
#define NW_COMMAND_GROUPS(X) \
	X(status) X(run) X(policy) X(policy_rule) X(policy_suggest) X(policy_review) X(explain) X(dns) X(feed) X(feed_preview) \
	X(threat) X(flow) X(counters) X(capture) X(history) X(clients) \
	X(events) X(audit) X(auth) X(sessions) X(service_account) X(settings) X(intercept_ca) X(integration) X(sso) X(cluster) \
	X(cluster_info) X(leaderless) X(cluster_token) X(backup) X(cluster_ca) X(nodes) X(config_push) X(setup) \
	X(neuwerkd) X(take_over) X(sysdump) X(fabric) X(block) X(cache) X(secret) X(context) \
	X(pair) X(logs) X(console) X(completion)
// clang-format on
#define NW_DECLARE_COMMANDS(name) std::vector<Command> name##_commands();
NW_COMMAND_GROUPS(NW_DECLARE_COMMANDS)

const std::vector<Command> &all_commands()
{
	static const std::vector<Command> table = [] {
		std::vector<Command> all;
#define NW_ADD_COMMANDS(name) std::ranges::move(name##_commands(), std::back_inserter(all));
		NW_COMMAND_GROUPS(NW_ADD_COMMANDS)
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
		{"feed", "Manage the published lists that fill the sets of the policy"},
		{"threat", "List and silence threat findings"},
		{"flow", "List and watch flows"},
		{"client", "List, summarise and label clients"},
		{"nat", "Inspect source NAT"},
		{"audit", "List denied and audited traffic"},
		{"auth", "Manage signing keys and user tokens"},
		{"auth key", "Manage the keys that sign API tokens"},
		{"auth session", "List and end console sessions"},
		{"auth token", "Create and revoke user tokens"},
		{"service-account", "Manage service accounts"},
		{"token", "Manage service account tokens"},
		{"settings", "Show and change runtime settings"},
		{"settings set", "Change a setting"},
		{"intercept-ca", "Create, import, export and rotate the CA of TLS interception"},
		{"integration", "Manage the Kubernetes clusters whose pods and nodes the policy selects"},
		{"sso", "Configure single sign-on for the web console"},
		{"sso provider", "Manage identity providers"},
		{"cluster", "Manage the cluster and backups"},
		{"cluster members", "List and remove cluster members"},
		{"cluster voters", "Choose the voting members"},
		{"cluster token", "Manage the bootstrap tokens that nodes use to join"},
		{"cluster cert", "Manage node certificates"},
		{"cluster ca", "Show and rotate the cluster CA"},
		{"cluster plan", "Repair a membership change"},
		{"pair", "Set up and operate a failover pair"},
		{"nodes", "Manage the data plane nodes of a control plane"},
		{"fabric", "Manage gossip fabrics and send events"},
		{"fabric key", "Manage the shared keys of a fabric"},
		{"cache", "Read and write the shared caches of a fabric"},
		{"secret", "Manage secrets that config.yaml refers to as <secrets.NAME>"},
		{"config", "Check the local configuration, or push a policy to data planes"},
		{"node", "Reset this node's identity, or prepare it to join a cluster"},
		{"log-export", "Inspect the export of logs and flow records"},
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
		{.name = "--wait", .help = "In a leaderless cluster, fail unless every member has the write"},
		{.name = "--debug", .help = "Print request and response headers to stderr"},
	};
	return options;
}

} // namespace neuwerk::cli
