// Joins the findings of DNS queries and of packets into the connections that clients wanted.
#include "features/suggest/findings.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/dns/any_resolver.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/inspection/http.h"
#include "telemetry/findings/finding.h"
#include "path/packet.h"

namespace neuwerk::suggest {

namespace {

using observe::Finding;

constexpr const char *no_address_reason = "a DNS query that led to no address",
		     *no_connection_reason = "resolved, but no connection was recorded";

// The clients choose these names. A wildcard among them must not become part of a rule.
bool is_hostname(const std::string &name)
{
	return !name.empty() && hosts::looks_like_name(name) && hosts::parse_name(name) == name;
}

// The proxy cuts a long path in its events.
bool is_plain_path(const std::string &path)
{
	constexpr std::size_t cut_bytes = 256;
	return path.size() < cut_bytes && inspection::decoded_path(path) &&
	       std::ranges::all_of(path, [](unsigned char letter) { return letter > ' ' && letter < 0x7f; });
}

std::vector<std::uint16_t> ports_of(const Finding &finding)
{
	if (!finding.sample_ports.empty())
		return finding.sample_ports;
	return {static_cast<std::uint16_t>(finding.dst_port.value_or(finding.proto ? 0 : assumed_port))};
}

// Returns one for each sampled client and port. The first has the whole count.
std::vector<Connection> connections_of(const Finding &finding)
{
	std::vector<Connection> all;
	for (const std::string &sample : finding.sample_src_ips) {
		const Address client = parse_address(sample).value_or(Address());
		auto address = parse_address(finding.dst_ip.value_or(finding.resolved_ip));
		if (!address || address->is_ipv4() != client.is_ipv4())
			address = model::placeholder_for(client);
		const auto protocol = static_cast<std::uint8_t>(finding.proto.value_or(NW_PROTOCOL_TCP));
		const auto type =
			static_cast<std::uint8_t>(finding.icmp_type.value_or(nw_echo_request(protocol)));
		for (const std::uint16_t port : ports_of(finding))
			all.push_back(
				{{client, *address, protocol, assumed_source_port, port, type},
				 finding.hostname.value_or(finding.sni.value_or(finding.fqdn.value_or(""))),
				 finding.audited,
				 all.empty() ? finding.count : 0,
				 finding.last_seen_s});
	}
	return all;
}

class Learner {
public:
	Learner(const Evaluator &current, const Options &options) : current_(current), options_(options) {}

	Plan run(const std::vector<Finding> &findings, const IsSiteResolver &is_site_resolver)
	{
		std::map<const Finding *, Connection> threats; // The first connection has the whole count.
		const auto for_each = [&](bool wants_queries, const auto &visit) {
			for (const Finding &finding : findings)
				if ((finding.type == "dns_deny") == wants_queries)
					for (Connection &connection : connections_of(finding)) {
						if (finding.rule == model::threat_rule_id)
							threats.emplace(&finding, connection);
						else
							visit(finding, connection);
					}
		};
		for_each(true, [&](const Finding &, const Connection &query) {
			queried_.emplace(is_site_resolver(query.packet.source) ? every_group
									       : verdict_of(query).group,
					 query.hostname);
			own_queries_.emplace(query.packet.source, query.hostname);
		});
		for_each(false, std::bind_front(&Learner::note_server_name, this));
		for_each(false, std::bind_front(&Learner::add_packet, this));
		for_each(true, [&](const Finding &finding, Connection &query) {
			const names::NameVerdict verdict = verdict_of(query);
			if (verdict.denies && !is_site_resolver(query.packet.source) &&
			    !connected_.contains({verdict.group, query.hostname}))
				add_query(finding, query);
		});
		for (const auto &[finding, connection] : threats)
			skip(*finding, connection, threat_reason);
		plan_rules(current_, connections_, options_, plan_);
		drop_answered_queries();
		return std::move(plan_);
	}

private:
	static constexpr model::GroupNumber every_group = UINT32_MAX;
	// Bounds the search for address rules that cover a resolved name.
	static constexpr std::size_t search_limit_count = 20'000'000;

	[[nodiscard]] names::NameVerdict verdict_of(const Connection &connection) const
	{
		return current_.name_rules.evaluate(connection.packet.source, connection.hostname);
	}

	void skip(const Finding &finding, const Connection &connection, std::string reason)
	{
		if (options_.group.empty() || options_.group == finding.source_group)
			plan_.skipped[{std::move(reason), finding.source_group,
				       finding.hostname.value_or(connection.destination())}] +=
				connection.count;
	}

	// A rule for a name allows all of its queries, also those that suggest nothing themselves.
	void drop_answered_queries()
	{
		for (const NewRule &rule : plan_.rules)
			for (const Connection &connection : rule.connections)
				for (const char *reason : {no_address_reason, no_connection_reason})
					for (const std::string &group : {rule.group, std::string("default")})
						plan_.skipped.erase({reason, group, connection.hostname});
	}

	[[nodiscard]] bool takes_any_resolver(model::GroupNumber group) const
	{
		const std::size_t index = model::index_of_group(group);
		return index < current_.policy.source_groups.size() &&
		       current_.policy.source_groups[index].takes_any_resolver;
	}

	void note_server_name(const Finding &finding, const Connection &connection)
	{
		if (finding.sni && finding.audited && is_hostname(*finding.sni))
			server_names_[{finding.source_group, connection.packet.destination}].insert(
				*finding.sni);
	}

	// Many names share an address, so the lookup of another client says nothing about this one. The
	// client's query can also be a finding of another node.
	void drop_foreign_name(const Finding &finding, Connection &connection) const
	{
		const Address &client = connection.packet.source;
		if (finding.sni || connection.hostname.empty() ||
		    std::ranges::count(finding.fqdn_resolved_by, format_address(client)) != 0 ||
		    own_queries_.contains({client, connection.hostname}) ||
		    queried_.contains({every_group, connection.hostname}))
			return;
		connection.hostname.clear();
	}

	// SSH shows no name. If the group's TLS and HTTP use one name at that address, it is probably the
	// same.
	void guess_name(const Finding &finding, Connection &connection)
	{
		const auto seen = server_names_.find({finding.source_group, connection.packet.destination});
		if (seen != server_names_.end() && seen->second.size() == 1)
			connection.hostname = *seen->second.begin();
		if (!current_.allows(connection))
			plan_.notes.insert(
				connection.hostname.empty()
					? "Only TLS and HTTP show a name, so other protocols get address "
					  "rules. With "
					  "any_resolver, you can replace such an address by its exact name "
					  "in hosts."
					: text("The name in the rule for ", connection.description(),
					       " comes from TLS or HTTP connections to the same address."));
	}

	void add_packet(const Finding &finding, Connection &connection)
	{
		if (options_.includes_denied && finding.source_group == "default" &&
		    finding.sample_src_ips.size() == observe::source_sample_count)
			plan_.notes.insert("A finding lists only some of its clients, so other groups may "
					   "need the same rules.");
		drop_foreign_name(finding, connection);
		const bool is_web = names::is_web_traffic(connection.packet);
		if (finding.type != "tls_deny" && connection.hostname.empty() && !is_web &&
		    takes_any_resolver(verdict_of(connection).group))
			guess_name(finding, connection);
		const bool has_name = is_hostname(connection.hostname);
		if (finding.reason == "no_server_name") {
			plan_.notes.insert(
				text("A client sent no server name to ", connection.description(),
				     ", so no hostname rule matches. The rule for that address opens "
				     "every site there."));
			return connections_.push_back(connection);
		}
		if (!finding.reason.empty() && finding.reason != "policy")
			return skip(finding, connection, "no rule denied it: " + finding.reason);
		if (finding.type == "tls_deny" && !has_name)
			return skip(finding, connection, "the TLS server name is unreadable");
		// A rule for a name that only another group resolved would not open the address for this
		// group. With any_resolver the node resolves it, except for a web connection without a name.
		const names::NameVerdict verdict = verdict_of(connection);
		const bool was_resolved = !verdict.denies ||
					  (takes_any_resolver(verdict.group) && (finding.sni || !is_web)) ||
					  queried_.contains({verdict.group, connection.hostname}) ||
					  queried_.contains({every_group, connection.hostname});
		if (finding.type == "tls_deny" && !was_resolved)
			return skip(finding, connection, "the client did not resolve this TLS server name");
		if (!has_name || !was_resolved)
			connection.hostname.clear();
		connected_.emplace(verdict.group, connection.hostname);
		if (finding.sample_requests.empty() || !current_.intercepts(connection))
			connections_.push_back(connection);
		else
			add_requests(finding, connection);
	}

	// The first request has the whole count.
	void add_requests(const Finding &finding, Connection connection)
	{
		const std::vector<std::string> &requests = finding.sample_requests;
		if (requests.size() == observe::request_sample_count)
			plan_.notes.insert(text("Only some requests to ", connection.hostname,
						" were kept. Apply the rules, and audit again."));
		for (const std::string &request : requests) {
			const std::size_t path_at = request.find(' ') + 1;
			const std::string_view family = observe::family_of(request);
			const bool is_busy =
				std::cmp_equal(std::ranges::count(requests, family, observe::family_of),
					       observe::family_sample_count);
			connection.call =
				model::HttpCall{connection.packet.destination_port != web_ports[1],
						request.substr(0, path_at - 1), request.substr(path_at)};
			connection.path_prefix = is_busy ? family.substr(path_at) : "";
			if (is_plain_path(request.substr(path_at)))
				connections_.push_back(connection);
			else
				skip(finding, connection, "a path is ambiguous, very long or not ASCII");
			connection.count = 0;
		}
	}

	// Handles a name that has no finding of a packet.
	void add_query(const Finding &finding, Connection &query)
	{
		constexpr std::array<std::uint32_t, 3> address_types{1, 28, 65}; // A, AAAA, HTTPS
		if (!is_hostname(query.hostname))
			return skip(finding, query, "not a hostname");
		if (query.is_audited ? !query.has_address()
				     : std::ranges::count(address_types, finding.query_type.value_or(0)) == 0)
			return skip(finding, query, no_address_reason);
		const bool has_port = !finding.sample_ports.empty();
		if (has_port ? current_.allows({query.packet}) : find_allowed_service(query)) {
			keep_allowed_network(query);
		} else {
			if (query.is_audited)
				return skip(finding, query, no_connection_reason);
			if (options_.includes_denied && !has_port)
				plan_.notes.insert(text(
					"A denied DNS query shows no port, so its rule assumes TCP port ",
					assumed_port, '.'));
		}
		connections_.push_back(query);
	}

	// The owner of the name could otherwise point it to an address that no rule allows today.
	void keep_allowed_network(Connection &query)
	{
		if (const model::Rule *rule =
			    current_.rule_at(model::Decider::of(current_.decide({query.packet}))))
			for (const Network &network : rule->match.destinations)
				if (network.contains(query.packet.destination))
					query.network = format_network(network);
		if (query.is_audited)
			plan_.notes.insert("A new rule before an allow rule only lets its names resolve. "
					   "Neuwerk does not know whether clients connected to them.");
	}

	// A connection that an address or port rule allows leaves no finding, but its name must resolve. A
	// rule for the name and such a service opens no further packets.
	bool find_allowed_service(Connection &query)
	{
		const auto passes = [&](std::uint8_t protocol, std::uint16_t port) {
			Connection trial{query.packet};
			trial.packet.protocol = protocol;
			trial.packet.destination_port = port;
			const bool is_allowed = trial.has_ports() && current_.allows(trial);
			if (is_allowed)
				query.packet = trial.packet;
			return is_allowed;
		};
		if (std::ranges::any_of(web_ports, std::bind_front(passes, NW_PROTOCOL_TCP)))
			return true;
		const auto covers = [&](const Network &network) {
			return network.contains(query.packet.destination);
		};
		for (const model::SourceGroup &group : current_.policy.source_groups)
			for (const model::Rule &rule : group.rules) {
				const model::Match &match = rule.match;
				if (searched_count_ += 1 + match.destinations.size();
				    searched_count_ > search_limit_count)
					return false;
				if (std::ranges::any_of(match.destinations, covers) &&
				    passes(match.protocol.value_or(NW_PROTOCOL_TCP),
					   match.destination_ports.empty()
						   ? assumed_port
						   : match.destination_ports.front().first))
					return true;
			}
		return false;
	}

	const Evaluator &current_;
	const Options &options_;
	std::set<std::pair<model::GroupNumber, std::string>> queried_, connected_;
	std::set<std::pair<Address, std::string>> own_queries_;
	std::map<std::pair<std::string, Address>, std::set<std::string>> server_names_; // by group and server
	std::vector<Connection> connections_;
	std::size_t searched_count_ = 0;
	Plan plan_;
};

} // namespace

Plan plan_from_findings(const Evaluator &current, const std::vector<Finding> &findings,
			const Options &options, const IsSiteResolver &is_site_resolver)
{
	return Learner(current, options).run(findings, is_site_resolver);
}

} // namespace neuwerk::suggest
