// Orders the groups: guards, secrets, --allow, the files and the default.
#include "denials/command_policy.h"

#include "base/text.h"
#include "policy/injection.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

const std::string secret_group = "--secret";

Json any_source()
{
	return Json::object({{"cidrs", Json::Array{"0.0.0.0/0", "::/0"}}});
}

Json group_of(const std::string &id, Json::Array rules)
{
	return Json::object(
		{{"id", id}, {"mode", "enforce"}, {"sources", any_source()}, {"rules", std::move(rules)}});
}

Json rejecting(const std::string &id, Json match)
{
	return Json::object({{"id", id}, {"action", "reject"}, {"match", std::move(match)}});
}

// A parent proxy on the machine would take `localhost` for the machine.
Json guards(bool has_parent_proxy)
{
	Json::Array rules{rejecting("marker", Json::object({{"dst_ips", Json::Array{marker_address}}}))};
	if (has_parent_proxy)
		rules.push_back(rejecting("localhost", Json::object({{"hosts", Json::Array{".localhost"}}})));
	return group_of(guard_group, std::move(rules));
}

// Such a rule has the server's connections decrypted, and leaves every other request to the later rules.
Json trace_denial(const Injection &injection, Destination server)
{
	server.method = "TRACE";
	server.path = "/*";
	return rejecting(text(injection.variable, '=', server.host, ':', server.port),
			 server.rule()["match"]);
}

Json injection_entry(const Injection &injection)
{
	std::set<std::string> headers = injection.headers;
	headers.insert({"job-token", "deploy-token"}); // GitLab's
	for (const std::string_view usual : policy::credential_headers)
		headers.emplace(usual);
	return Json::object({{"id", injection.variable},
			     {"secret", injection.variable},
			     {"placeholder", injection.placeholder},
			     {"hosts", injection.hosts()},
			     {"headers", Json::Array(headers.begin(), headers.end())},
			     {"groups", Json::Array{secret_group}}});
}

// For a group or a rule.
void adapt_action(Json &object, const char *key, bool audits)
{
	if (object[key].text() == "deny")
		object.set(key, "reject");
	if (audits)
		object.set("mode", "audit");
}

void adapt_group(Json &group, bool audits)
{
	group.set("sources", any_source());
	adapt_action(group, "default_action", audits);
	Json::Array rules = group["rules"].items();
	for (Json &rule : rules)
		adapt_action(rule, "action", audits);
	group.set("rules", std::move(rules));
}

bool has_deny(const PolicyFile &file)
{
	return std::ranges::any_of(rules_in(file.groups), is_enforced_deny);
}

Json with_rules(Json group, const std::string &id, const std::function<bool(const Json &)> &keeps)
{
	Json::Array rules;
	std::ranges::copy_if(group["rules"].items(), std::back_inserter(rules), keeps);
	group.set("rules", std::move(rules));
	group.set("id", id);
	return group;
}

// Only a group can audit the default. Its rule makes the DNS proxy and the poller check names, even if no
// other rule has one.
Json last_group(const std::vector<PolicyFile> &files)
{
	using enum PolicyFile::Default;
	const auto most_open =
		files.empty() ? deny : std::ranges::max(files, {}, &PolicyFile::otherwise).otherwise;
	Json group = group_of(default_group, {Destination{"run.invalid"}.rule()});
	group.set("default_action", most_open == allow ? "allow" : "deny");
	group.set("mode", most_open == audit ? "audit" : "enforce");
	return group;
}

std::vector<std::string> long_forms(const Destination &destination, const std::vector<std::string> &domains)
{
	std::vector<std::string> forms;
	if (!destination.is_name() || destination.host.starts_with('.') || destination.host.contains('*'))
		return forms;
	for (const std::string &domain : domains)
		if (const auto form = Destination::parse(destination.host + '.' + domain))
			forms.push_back(form->host);
	return forms;
}

std::map<std::string, Json> sets_of(const PolicyFile &file)
{
	std::map<std::string, Json> sets;
	for (const Json &set : file.document["sets"].items())
		sets[set["id"].text()] = set;
	return sets;
}

} // namespace

Json::Array Injection::hosts() const
{
	std::set<std::string> names;
	for (const Destination &server : servers)
		names.insert(server.host);
	return {names.begin(), names.end()};
}

bool CommandPolicy::denies_by_default() const
{
	return !audits && std::ranges::all_of(files, [](const PolicyFile &file) {
		return file.otherwise == PolicyFile::Default::deny;
	});
}

bool CommandPolicy::reorders_rules() const
{
	return std::ranges::count_if(files, has_deny) > 1;
}

Json::Array CommandPolicy::file_groups() const
{
	if (files.size() == 1)
		return files.front().groups;
	std::vector<PolicyFile> ordered = files;
	std::ranges::stable_partition(ordered, has_deny);
	const bool reorders = reorders_rules();
	Json::Array first, rest;
	for (const PolicyFile &file : ordered)
		for (const Json &group : file.groups) {
			const std::string id = text(file.name, ':', group["id"].text());
			if (reorders)
				first.push_back(with_rules(group, id, is_enforced_deny));
			rest.push_back(
				with_rules(group, reorders ? id + ":allowed" : id, [&](const Json &rule) {
					return !reorders || !is_enforced_deny(rule);
				}));
		}
	std::ranges::move(rest, std::back_inserter(first));
	return first;
}

Json CommandPolicy::document() const
{
	// A request comes last, so that it does not have a wholly allowed host decrypted.
	Json::Array rules, secret_rules, entries, sets;
	for (const Destination &each : allowed)
		rules.push_back(each.rule(names.hosts.contains(each.host)
						  ? std::vector<std::string>()
						  : long_forms(each, names.resolvers.search_domains)));
	std::ranges::stable_partition(rules, std::not_fn(is_intercept_rule));
	Json::Array groups = file_groups();
	groups.insert(groups.begin(), group_of(allow_group, std::move(rules)));
	groups.push_back(last_group(files));
	for (Json &group : groups)
		adapt_group(group, audits);
	for (const Injection &injection : injections) {
		entries.push_back(injection_entry(injection));
		Destinations servers = injection.servers;
		for (const Destination &server : injection.servers)
			if (server.port == https_port) // The proxy reports a placeholder in plain HTTP.
				servers.insert({server.host, "tcp", http_port});
		for (const Destination &server : servers)
			secret_rules.push_back(trace_denial(injection, server));
	}
	groups.insert(groups.begin(),
		      {guards(has_parent_proxy), group_of(secret_group, std::move(secret_rules))});
	std::map<std::string, Json> all_sets;
	for (const PolicyFile &file : files)
		all_sets.merge(sets_of(file));
	for (auto &[id, set] : all_sets)
		sets.push_back(std::move(set));
	// The tests of a file describe it as it was written.
	Json policy = Json::object({{"default_policy", "deny"},
				    {"sets", std::move(sets)},
				    {"source_groups", std::move(groups)},
				    {"inbound", Json::Array()},
				    {"tests", Json::Array()}});
	if (!entries.empty())
		policy.set("inject", std::move(entries));
	return policy;
}

Result<> CommandPolicy::check() const
{
	std::map<std::string, std::pair<std::string, std::string>>
		seen; // the file and the content of each set
	for (const PolicyFile &file : files)
		for (const auto &[id, set] : sets_of(file))
			if (const auto &[name, content] =
				    seen.try_emplace(id, file.name, set.compact()).first->second;
			    content != set.compact())
				return fail(ErrorKind::invalid_argument,
					    text(name, " and ", file.name,
						 " have different sets with the id ", id));
	return {};
}

Json::Array learned_rules(const Destinations &destinations, const std::vector<std::string> &search_domains)
{
	Json::Array rules;
	for (const Destination &each : destinations) {
		std::vector<std::string> forms = long_forms(each, search_domains);
		std::erase_if(forms, [&](const std::string &form) {
			return std::ranges::count(destinations, form, &Destination::host) == 0;
		});
		rules.push_back(each.rule(forms));
	}
	return rules;
}

Json policy_allowing(Json::Array rules)
{
	return Json::object({{"default_policy", "deny"},
			     {"source_groups", Json::Array{group_of("command", std::move(rules))}}});
}

} // namespace neuwerk::cli
