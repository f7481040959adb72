// Reads findings. The command controls the names and paths in them, so those are parsed again.
#include "denials/denials.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "relay/addresses.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

constexpr std::size_t path_cut_bytes = 256;     // A finding keeps no more of a path.
constexpr std::size_t guess_limit_count = 1000; // denied lookups
constexpr std::string_view no_server_name = "no_server_name";
constexpr std::array metadata_names{"metadata.google.internal", "metadata.goog",
				    "instance-data.ec2.internal"};

std::string host_in(const Json &finding)
{
	for (const char *key : {"hostname", "sni", "fqdn"})
		if (!finding[key].text().empty())
			return finding[key].text();
	return finding["dst_ip"].text();
}

Destination destination_at(std::string host, std::uint64_t protocol, std::uint64_t port)
{
	const std::string name = format_protocol(static_cast<std::uint8_t>(protocol));
	if (name.starts_with("icmp"))
		return {std::move(host), "icmp"};
	return {std::move(host), name, static_cast<std::uint16_t>(port)};
}

bool is_in_private_networks(const Address &address)
{
	return parse_network(relay::networks)->contains(address) ||
	       parse_network(relay::networks6)->contains(address);
}

// A name cannot open an address that is not remote. Whoever owns the name chooses the address, so the
// summary does not offer that either.
void apply_scope(Denial &denial)
{
	const auto address = parse_address(denial.address);
	if (!address || address->is_unspecified())
		return;
	const relay::Scope scope = relay::scope_of(*address);
	if (is_in_private_networks(*address))
		denial.cause = "no option opens an address of the appliance";
	else if (scope == relay::Scope::remote)
		return;
	else if (scope == relay::Scope::machine && denial.destination.host != denial.address)
		denial.cause = text("its address ", denial.address,
				    " is this machine, which opens only by address and port");
	else if (scope == relay::Scope::closed || denial.destination.port == 0)
		denial.cause = closed_cause(*address);
	denial.is_audited = false;
}

// Returns why no option helps with this name or protocol, or the empty string.
std::string closed_cause_of(const Destination &destination)
{
	const auto is_within = [&](const char *entry) { return covers(entry, destination.host); };
	if (is_within(".localhost"))
		return "the command has its own loopback, so use the name localhost and allow its port";
	if (is_within(".invalid"))
		return "no such name can exist";
	if (std::ranges::any_of(metadata_names, is_within))
		return "no option opens a metadata service";
	if (destination.protocol != "tcp" && destination.protocol != "udp" && destination.protocol != "icmp")
		return text("only TCP, UDP and ping pass, and this is the protocol ", destination.protocol);
	return {};
}

// The DNS proxy also denies a name that the policy allows, if the answer has only protected addresses. No
// rule decides then, and the group is the one that has allowed the name.
bool has_protected_address(const Json &finding, const CommandPolicy &policy)
{
	return finding["finding_type"].text() == "dns_deny" && finding["rule"].text().empty() &&
	       !finding["audited"].truth() &&
	       (finding["source_group"].text() != default_group || !policy.denies_by_default());
}

std::string cause_in(const Json &finding, const std::string &host)
{
	std::string reason = finding["reason"].text();
	const std::string group = finding["source_group"].text();
	if (reason == no_server_name) // The address can be allowed.
		return {};
	if (!reason.empty() && reason != "policy")
		return reason;
	if (!parse_address(host) && !hosts::parse_name(host))
		return "not a hostname"; // A name such as *.example must not become a wildcard.
	if (group == guard_group)
		return "no option opens it";
	if (!finding["rule"].text().empty() && group != default_group && group != allow_group)
		return text("the rule ", group, '/', finding["rule"].text(), " denies it");
	return {};
}

bool is_intercepted(const Json::Array &rules, const std::string &host)
{
	return std::ranges::any_of(rules, [&](const Json &rule) {
		const Json::Array &entries = rule["match"]["hosts"].items();
		return is_intercept_rule(rule) && rule["action"].text() == "allow" &&
		       (entries.empty() || std::ranges::any_of(entries, [&](const Json &entry) {
				return covers(entry.text(), host);
			}));
	});
}

Denial with_request(Denial denial, const std::string &request)
{
	const std::size_t blank = request.find(' ');
	denial.detail = request;
	denial.destination.method = request.substr(0, blank);
	for (const char letter : request.substr(blank + 1))
		denial.destination.path += letter == '*' ? "%2A" : std::string(1, letter);
	if (denial.cause.empty() && request.size() - blank > path_cut_bytes)
		denial.cause = "the path is too long to show; --allow takes a prefix, as in "
			       "GET=https://NAME/DIRECTORY/*";
	return denial;
}

void add_finding(const Json &finding, const CommandPolicy &policy, const Json::Array &rules,
		 std::vector<Denial> &denials)
{
	const std::string host = host_in(finding), reason = finding["reason"].text();
	Denial denial{.destination = {host},
		      .is_lookup = finding["finding_type"].text() == "dns_deny",
		      .is_audited = finding["audited"].truth(),
		      .is_failure = reason == "upstream_failed" || reason == "timeout",
		      .address = finding["dst_ip"].text(),
		      .detail = reason.empty() || reason == "policy" ? "" : finding["detail"].text(),
		      .cause = cause_in(finding, host)};
	if (reason == no_server_name)
		denial.detail = "TLS without a server name";
	if (!denial.is_lookup)
		denial.destination = destination_at(reason == no_server_name ? denial.address : host,
						    finding["proto"].number(), finding["dst_port"].number());
	if (denial.cause.empty())
		denial.cause = closed_cause_of(denial.destination);
	if (denial.cause.empty() && has_protected_address(finding, policy))
		denial.cause = "its address is on loopback or link-local, which no name opens";
	apply_scope(denial);
	for (const Json &port : finding["sample_ports"].items()) { // A request to the proxy has named them.
		denials.push_back(denial);
		denials.back().is_lookup = false;
		denials.back().destination.port = static_cast<std::uint16_t>(port.number());
	}
	const Json::Array &requests = finding["sample_requests"].items();
	if (requests.empty() || reason != "policy" || (denial.cause.empty() && !is_intercepted(rules, host)))
		return denials.push_back(std::move(denial));
	for (const Json &request : requests)
		denials.push_back(with_request(denial, request.text()));
}

// Decides whether a denied lookup was the idea of a resolver or of its library, and not of the program.
class ResolverQueries {
public:
	ResolverQueries(const Evidence &evidence, const CommandPolicy &policy, const Json::Array &rules,
			const std::vector<Denial> &denials)
	    : evidence_(evidence), domains_(policy.names.resolvers.search_domains)
	{
		for (const Denial &denial : denials)
			denied_.insert(denial.destination.host);
		for (const Json &rule : rules)
			for (const Json &entry : rule["match"]["hosts"].items())
				if (rule["action"].text() == "allow" && entry.text() != "*")
					allowed_.push_back(entry.text());
	}

	bool contains(const std::string &name)
	{
		if (name.ends_with(".in-addr.arpa") || name.ends_with(".ip6.arpa"))
			return true;
		for (const std::string_view prefix :
		     {"_http._tcp.", "_https._tcp."}) // apt asks for SRV records.
			if (name.starts_with(prefix))
				return true;
		return std::ranges::any_of(domains_, [&](const std::string &domain) {
			return name.ends_with('.' + domain) &&
			       is_known(name.substr(0, name.size() - domain.size() - 1));
		});
	}

private:
	// The resolver goes on to other search domains, and to the name as it was written.
	bool is_known(const std::string &written)
	{
		if (denied_.contains(written) || std::ranges::any_of(allowed_, [&](const std::string &entry) {
			    return covers(entry, written);
		    }))
			return true;
		if (!resolved_)
			resolved_ = evidence_.resolved_names();
		return std::ranges::any_of(domains_, [&](const std::string &domain) {
			return resolved_->contains(written + '.' + domain);
		});
	}

	const Evidence &evidence_;
	const std::vector<std::string> &domains_;
	std::set<std::string> denied_;
	std::vector<std::string> allowed_;
	std::optional<std::set<std::string>> resolved_;
};

// A denied lookup shows no port, but the program's command line often does. A program whose line names no
// server may have wanted the web ports of any host.
void guess_services(const Evidence &evidence, std::vector<Denial> &denials)
{
	const auto lacks_port = [](const Denial &each) {
		return each.is_lookup && !each.is_audited && each.cause.empty();
	};
	std::vector<Denial> lookups, guessed;
	std::ranges::copy_if(denials, std::back_inserter(lookups), lacks_port);
	if (!evidence.command_lines || lookups.empty() || lookups.size() > guess_limit_count)
		return;
	std::set<std::string> for_web, for_others;
	bool has_silent_program = false;
	for (const CommandLine &line : evidence.command_lines()) {
		const std::string program = program_of(line);
		bool names_server =
			program == "git" || std::ranges::any_of(line, [](const std::string &word) {
				return word.contains("://");
			});
		for (const Denial &denial : lookups)
			for (const Destination &service : services_in(line, denial.destination.host)) {
				names_server = true;
				(service == denial.destination ? for_web : for_others).insert(service.host);
				if (service == denial.destination)
					continue;
				guessed.push_back(denial);
				guessed.back().guess = service;
				guessed.back().detail =
					text("guessed from ", is_plain_name(program) ? program : "a program");
			}
		has_silent_program |= !names_server;
	}
	std::erase_if(denials, [&](const Denial &each) {
		const std::string &host = each.destination.host;
		return lacks_port(each) && for_others.contains(host) && !for_web.contains(host) &&
		       !has_silent_program;
	});
	std::ranges::move(guessed, std::back_inserter(denials));
}

} // namespace

std::string Denial::subject() const
{
	return destination.spelling();
}

std::string closed_cause(const Address &address)
{
	return relay::scope_of(address) == relay::Scope::machine
		       ? "an address of this machine opens only with --allow ADDRESS:PORT"
		       : "no option opens a link-local, multicast or metadata address";
}

std::vector<Denial> denials_in(const Evidence &evidence, const CommandPolicy &policy)
{
	const Json::Array rules = rules_in(policy.document()["source_groups"].items());
	std::vector<Denial> denials;
	for (const Json &finding : evidence.findings)
		add_finding(finding, policy, rules, denials);
	for (const relay::Report &report : evidence.reports)
		if (report.kind == relay::Report::Kind::refused) {
			const std::string address = format_address(report.destination.address);
			denials.push_back({.destination = destination_at(address, report.protocol,
									 report.destination.port),
					   .address = address});
			apply_scope(denials.back());
		}
	std::set<std::string> contacted;
	for (const Denial &denial : denials)
		if (!denial.is_lookup)
			contacted.insert(denial.destination.host);
	ResolverQueries own_queries(evidence, policy, rules, denials);
	std::erase_if(denials, [&](const Denial &denial) {
		const std::string &host = denial.destination.host;
		return denial.is_lookup && (contacted.contains(host) || own_queries.contains(host));
	});
	guess_services(evidence, denials);
	const auto key = [](const Denial &each) {
		return std::tie(each.destination, each.cause, each.is_audited, each.guess);
	};
	std::ranges::stable_sort(denials, {}, key);
	denials.erase(std::ranges::unique(denials, {}, key).begin(), denials.end());
	return denials;
}

} // namespace neuwerk::cli
