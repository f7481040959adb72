// Handles one query from its arrival to its reply.
#include "features/dns/proxy/proxy.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "features/dns/proxy/admission.h"
#include "features/dns/proxy/alias_chaser.h"
#include "features/dns/proxy/cache.h"
#include "features/dns/proxy/forwarder.h"
#include "features/dns/proxy/optional_lookups.h"
#include "features/dns/proxy/rate_limit.h"
#include "features/dns/proxy/recent_rules.h"

#include <algorithm>

namespace neuwerk::names {

bool is_closed(const Settings &settings, std::string_view name)
{
	return std::ranges::any_of(settings.closed_names,
				   [&](const std::string &closed) { return hosts::is_within(name, closed); });
}

class Proxy::Core {
public:
	explicit Core(Dependencies given);
	bool receive(const Client &client, std::string_view message);
	void probe(const Address &client, const Question &question, Client::Role role,
		   std::function<void(Probe)> on_result, ProxiedServer server = {});
	void refresh(const Question &question);
	void tick();
	[[nodiscard]] Counts counts() const;

	const Dependencies deps;
	Forwarder forwarder;
	OptionalLookups optional_lookups{deps.settings};
	HeldAnswers held{deps.wire, deps.zone, std::chrono::milliseconds(deps.settings.grant_wait_ms)};

private:
	struct Case : Admission::Decision { // a query that is being answered
		const Client &client;
		const Query &query;
	};

	void follow_policy();
	void handle(Case &asked);
	void resolve(Case &asked);
	[[nodiscard]] bool evaluate(Case &asked);
	[[nodiscard]] bool check_aliases(Case &asked, const Answer &answer);
	[[nodiscard]] bool can_use_ipv6(const Case &asked) const;
	void end_probe(const Case &asked, Reason reason, const Answer &answer);
	void report(const Case &asked, const NameVerdict &by);
	[[nodiscard]] Filter filter_for(std::string_view name);
	void conclude(Forwarder::Outcome outcome);
	void remember_denied_alias(const Case &asked, const Answer &answer);
	[[nodiscard]] Result<> bind(const Case &asked, const Cache::Found &found,
				    std::span<const Address> addresses, std::vector<Grant> *undelivered);
	void deliver(Case &asked, const Cache::Found &found);
	void deny(const Case &asked, Reason reason, std::string why);
	void refuse(const Case &asked, Reason reason, Rcode rcode, const std::optional<ExtendedError> &error);
	void send(const Case &asked, Reason reason, std::span<const Address> addresses = {},
		  Ticket ticket = 0);
	void publish_answer(const Case &asked, Reason reason, std::size_t rcode,
			    std::span<const Address> addresses);
	[[nodiscard]] Counts::Group &counts_of(model::GroupNumber group);
	[[nodiscard]] Counts::Group &counts_of(const Forwarder::Waiter *waiter);

	std::shared_ptr<const GrantPolicy> policy_;
	Admission admission_{deps.grants};
	AliasChaser chaser_{deps.settings, forwarder};
	std::map<std::uint64_t, std::function<void(Probe)>> probes_; // by Client::source_id
	std::uint64_t last_probe_id_ = 0;
	Cache cache_;
	RecentRules recent_rules_;
	RateLimit rate_;
	Counts counts_;
	Query query_; // these two are members to reuse their buffers
	std::string reply_;
};

Proxy::Core::Core(Dependencies given)
    : deps(std::move(given)),
      forwarder({deps.settings, deps.wire, std::bind_front(&Core::filter_for, this),
		 [this](Forwarder::Outcome outcome) {
			 optional_lookups.note(outcome, deps.wire.now());
			 if (auto complete = chaser_.complete(std::move(outcome)))
				 conclude(std::move(*complete));
		 },
		 [this](Mismatch kind, const Forwarder::Waiter *waiter) {
			 counts_of(waiter).mismatches.at(static_cast<std::size_t>(kind))++;
		 }}),
      cache_(std::size_t{deps.settings.cache_mib} << 20, deps.settings.serve_stale_s),
      rate_(deps.settings.client_queries_per_second, deps.wire.random())
{
}

Filter Proxy::Core::filter_for(std::string_view name)
{
	follow_policy();
	return {policy_->protected_for(name), deps.settings.strips_ech || policy_->needs_server_names};
}

void Proxy::Core::follow_policy()
{
	auto now = deps.grants.policy();
	if (now != policy_ && policy_ && !now->filters_like(*policy_))
		cache_.clear();
	policy_ = std::move(now);
}

bool Proxy::Core::receive(const Client &client, std::string_view message)
{
	if (!read_query(message, query_))
		return false;
	follow_policy();
	Case asked{{}, client, query_};
	const Address &address = client.endpoint.address;
	const bool is_admitted = (policy_ && policy_->rules.is_site_resolver(address)) ||
				 rate_.admits(address, deps.wire.now());
	if (policy_ && (!is_admitted || query_.fault != Rcode::ok))
		asked.verdict.group = policy_->rules.group_of(address);
	if (is_admitted)
		handle(asked);
	else
		refuse(asked, Reason::rate_limited, Rcode::servfail,
		       {{ExtendedError::other, "this client asks too often"}});
	return true;
}

void Proxy::Core::probe(const Address &client, const Question &question, Client::Role role,
			std::function<void(Probe)> on_result, ProxiedServer server)
{
	follow_policy();
	const Client sender{.endpoint = {client},
			    .source_id = ++last_probe_id_,
			    .role = role,
			    .server_port = server.port};
	probes_[sender.source_id] = std::move(on_result);
	const Query query = own_query(question.name, question.is_ipv4 ? type::a : type::aaaa);
	Case asked{{}, sender, query};
	if (role == Client::Role::lookup && !rate_.admits(client, deps.wire.now()))
		return refuse(asked, Reason::rate_limited, Rcode::servfail,
			      {{ExtendedError::other, "this client asks too often"}});
	handle(asked);
	if (server.is_address_optional && probes_.contains(sender.source_id) &&
	    optional_lookups.expects_silence(query, deps.wire.now()) &&
	    !policy_->rules.needs_address(client, query.name, server.port))
		optional_lookups.shorten({sender, query}, deps.wire.now());
}

// A short lookup ends like one that has timed out. Its query stays open, and fills the cache.
void Proxy::Core::tick()
{
	forwarder.tick();
	held.tick();
	while (auto waiter = optional_lookups.take_due(deps.wire.now()))
		conclude({waiter->query.key, {*waiter}, std::nullopt, false, {}});
}

void Proxy::Core::end_probe(const Case &asked, Reason reason, const Answer &answer)
{
	const auto rcode = static_cast<std::size_t>(answer.rcode);
	if (asked.client.role == Client::Role::lookup)
		counts_of(asked.verdict.group).queries.at(static_cast<std::size_t>(reason))++;
	if (asked.client.role == Client::Role::lookup && policy_)
		publish_answer(asked, reason, rcode, answer.addresses);
	probes_.extract(asked.client.source_id)
		.mapped()({policy_, asked.verdict, reason, rcode_name(rcode),
			   answer.error ? answer.error->text : "", asked.origin, answer.addresses,
			   answer.aliases});
}

void Proxy::Core::refresh(const Question &question)
{
	const Query query = own_query(question.name, question.is_ipv4 ? type::a : type::aaaa);
	if (query.fault != Rcode::ok || is_closed(deps.settings, query.name) ||
	    !forwarder.ask({{.endpoint = {}, .role = Client::Role::refresh}, query},
			   deps.settings.upstreams_for(query.name)))
		deps.grants.on_refreshed(question, {}, {});
}

void Proxy::Core::handle(Case &asked)
{
	const Query &query = asked.query;
	if (query.fault != Rcode::ok)
		return refuse(asked, Reason::parse_error, query.fault, {});
	if (!policy_)
		return refuse(asked, Reason::policy_unavailable, Rcode::servfail,
			      {{ExtendedError::not_ready, "no policy is active"}});
	// RFC 9462: the upstream's answer would send the client to that upstream's encrypted service.
	if (hosts::is_within(query.name, "resolver.arpa"))
		return refuse(asked, Reason::other_resolver, Rcode::ok,
			      {{ExtendedError::other, "resolver.arpa is not forwarded"}});
	if (!evaluate(asked))
		return;
	if (asked.verdict.denies)
		report(asked, asked.verdict);
	else if (const auto audit = policy_->rules.audit(asked.client.endpoint.address, query.name);
		 audit && asked.origin.empty() && !asked.is_parent_zone)
		report(asked, *audit);
	resolve(asked);
}

// A client would wait in vain for an IPv6 address that the answer does not open for it.
bool Proxy::Core::can_use_ipv6(const Case &asked) const
{
	const NameRules &rules = policy_->rules;
	const auto has_ipv6 = [&](model::GroupNumber group) { return rules.has_ipv6_sources(group); };
	return policy_->forwards_ipv6 &&
	       (has_ipv6(asked.verdict.group) || std::ranges::any_of(asked.verdict.other_groups, has_ipv6) ||
		(rules.has_packet_order() && !asked.verdict.is_by_name));
}

void Proxy::Core::resolve(Case &asked)
{
	const Query &query = asked.query;
	// A validator would reject an empty answer that has no signature.
	if (query.type == type::aaaa && query.klass == class_internet && !query.wants_dnssec &&
	    !can_use_ipv6(asked))
		return refuse(asked, Reason::policy_allow, Rcode::ok, {});
	if (const Cache::Found found = cache_.find(query.key, deps.wire.now());
	    found.answer && !found.is_stale) {
		counts_.cache_hits++;
		return deliver(asked, found);
	}
	const UpstreamSet upstreams = deps.settings.upstreams_for(query.name);
	const bool is_by_policy = !asked.verdict.denies && asked.origin.empty() && !asked.is_parent_zone;
	if (upstreams == 0)
		refuse(asked, Reason::policy_allow, Rcode::nxdomain,
		       {{ExtendedError::other,
			 "a private address is not looked up at a public upstream; see dns.domains"}});
	else if (!forwarder.ask({asked.client, query,
				 is_by_policy ? std::optional(asked.verdict) : std::nullopt,
				 policy_->generation},
				upstreams))
		refuse(asked, Reason::overloaded, Rcode::servfail,
		       {{ExtendedError::other, "too many queries wait"}});
}

// False: it is denied, and the client has its reply.
bool Proxy::Core::evaluate(Case &asked)
{
	const Address &client = asked.client.endpoint.address;
	static_cast<Admission::Decision &>(asked) = admission_.decide(policy_->rules, client, asked.query);
	if (is_closed(deps.settings, asked.query.name)) {
		report(asked, {.group = asked.verdict.group});
		deny(asked, Reason::other_resolver, closed_reason);
		return false;
	}
	if (asked.verdict.is_allowed)
		return true;
	report(asked, asked.verdict);
	deny(asked,
	     client.is_ipv4() || asked.verdict.group != NW_NO_GROUP ? Reason::policy_deny
								    : Reason::unsupported_src_ip,
	     describe_verdict(policy_->rules, asked.verdict));
	return false;
}

// False: a target is denied, and the client has its reply.
bool Proxy::Core::check_aliases(Case &asked, const Answer &answer)
{
	const NameRules &rules = policy_->rules;
	if (asked.is_parent_zone || (!rules.has_packet_order() && asked.origin.empty()))
		return true;
	for (const Alias &alias : answer.aliases) {
		const bool is_resolver = is_closed(deps.settings, alias.target);
		const auto denial = is_resolver ? NameVerdict{.group = asked.verdict.group}
						: rules.alias_denial(asked.client.endpoint.address,
								     asked.origin.empty() ? asked.query.name
											  : asked.origin,
								     alias.target);
		if (!denial)
			continue;
		report(asked, *denial);
		if (denial->is_allowed)
			continue;
		asked.verdict = *denial;
		if (!is_resolver && asked.client.role == Client::Role::client)
			remember_denied_alias(asked, answer);
		deny(asked, is_resolver ? Reason::other_resolver : Reason::policy_deny,
		     text(is_resolver ? closed_reason : describe_verdict(rules, *denial), ", as an alias of ",
			  alias.target));
		return false;
	}
	return true;
}

// The client may still find an address elsewhere, so the poller must know the alias as a server name. Its
// addresses are not recorded: the owner of a denied domain could use them to block any address.
void Proxy::Core::remember_denied_alias(const Case &asked, const Answer &answer)
{
	const bool is_target = !asked.origin.empty();
	const std::string_view name = asked.query.name;
	(void)deps.grants.bind({*policy_,
				{.group = asked.verdict.group},
				is_target ? asked.origin : name,
				{},
				own_ttl_s,
				answer.aliases,
				is_target ? name : ""});
}

void Proxy::Core::report(const Case &asked, const NameVerdict &by)
{
	if (asked.client.role != Client::Role::client && asked.client.role != Client::Role::lookup)
		return;
	deps.events.publish([&] {
		return telemetry::DeniedQuery{asked.client.endpoint.address,
					      asked.query.name,
					      policy_->rules.group_name(by.group),
					      policy_->rules.rule_name(by.group, by.rule),
					      asked.query.type,
					      policy_->generation,
					      by.is_allowed,
					      asked.client.server_port};
	});
}

void Proxy::Core::conclude(Forwarder::Outcome outcome)
{
	follow_policy();
	const Instant now = deps.wire.now();
	const bool is_good = outcome.answer &&
			     (outcome.answer->rcode == Rcode::ok || outcome.answer->rcode == Rcode::nxdomain);
	if (outcome.answer) {
		Counts::Group &group = counts_of(&outcome.waiters.front());
		const double time_s = std::chrono::duration<double>(outcome.time).count();
		group.times.at(
			static_cast<std::size_t>(std::ranges::lower_bound(Counts::time_bounds_s, time_s) -
						 Counts::time_bounds_s.begin()))++;
		group.time_sum_s += time_s;
	}
	for (const auto &[client, query, verdict, generation] : outcome.waiters) {
		if (client.role == Client::Role::chase) {
			conclude(chaser_.join(client, outcome.answer,
					      std::bind_front(&Core::filter_for, this)));
			continue;
		}
		if (client.role == Client::Role::refresh) {
			const Answer answer = outcome.answer.value_or(Answer());
			const Question question{query.name, query.type == type::a};
			deps.grants.on_refreshed(question, answer.addresses, answer.aliases);
			deps.on_refreshed(question, outcome.answer ? &answer : nullptr);
			continue;
		}
		if (client.role == Client::Role::lookup && !probes_.contains(client.source_id))
			continue; // A short lookup gets here twice.
		Case asked{{}, client, query};
		if (verdict && generation == policy_->generation)
			asked.verdict = *verdict;
		else if (!evaluate(asked))
			continue;
		if (const Cache::Found kept = is_good ? Cache::Found() : cache_.find(outcome.key, now);
		    kept.answer) {
			counts_.stale_answers++;
			deliver(asked, {kept.answer, kept.age_s, true});
		} else if (outcome.answer) {
			deliver(asked, {&*outcome.answer});
		} else if (outcome.saw_mismatch) {
			counts_.nxdomain_mismatch++;
			refuse(asked, Reason::upstream_mismatch, Rcode::nxdomain,
			       {{ExtendedError::other, "no answer of an upstream fits the question"}});
		} else {
			refuse(asked, Reason::upstream_error, Rcode::servfail,
			       {{ExtendedError::no_reachable_authority, "no upstream answers"}});
		}
	}
	if (is_good)
		cache_.put(outcome.key, std::move(*outcome.answer), now);
}

// The connection behind a lookup is already on this node, so a lookup neither delivers grants nor leaves a
// receipt that would keep a client's answer from doing so.
Result<> Proxy::Core::bind(const Case &asked, const Cache::Found &found, std::span<const Address> addresses,
			   std::vector<Grant> *undelivered)
{
	const Answer &answer = *found.answer;
	if (asked.is_parent_zone || (addresses.empty() && answer.aliases.empty()))
		return {};
	const std::uint32_t ttl_s =
		found.is_stale || answer.addresses.empty() ? own_ttl_s : answer.address_ttl_s - found.age_s;
	const bool is_target = !asked.origin.empty();
	const bool skips_zone = undelivered && asked.client.role != Client::Role::client;
	const std::string_view name = asked.query.name;
	return deps.grants.bind({*policy_, asked.verdict, is_target ? asked.origin : name, addresses, ttl_s,
				 answer.aliases, is_target ? name : "", found.is_stale ? 0 : found.age_s,
				 skips_zone ? nullptr : found.receipt, skips_zone ? nullptr : undelivered});
}

void Proxy::Core::deliver(Case &asked, const Cache::Found &found)
{
	const Answer &answer = *found.answer;
	if (asked.client.role != Client::Role::probe)
		for (const Alias &alias : answer.aliases)
			deps.events.publish([&] {
				return telemetry::QueriedName{asked.client.endpoint.address, alias.target,
							      policy_->rules.group_name(asked.verdict.group)};
			});
	if (!check_aliases(asked, answer))
		return;
	if (answer.protected_address && answer.addresses.empty()) {
		report(asked, {.group = asked.verdict.group});
		return deny(asked, Reason::protected_address,
			    "denied: its address is in a protected network; see dns.allow_private_answers");
	}
	const Reason reason = answer.rcode == Rcode::ok || answer.rcode == Rcode::nxdomain
				      ? Reason::policy_allow
				      : Reason::upstream_error;
	if (asked.client.role == Client::Role::probe)
		return end_probe(asked, reason, answer);
	const bool is_routed = asked.query.type != type::aaaa || policy_->forwards_ipv6;
	const auto addresses = std::span(answer.addresses).first(is_routed ? answer.addresses.size() : 0);
	std::vector<Grant> *undelivered = held.begin_answer();
	Result<> bound = bind(asked, found, addresses, undelivered);
	// The cache is not emptied under `answer`: a policy with other filters needs another query.
	if (auto now = bound ? nullptr : deps.grants.policy();
	    now && now != policy_ && now->filters_like(*policy_)) {
		policy_ = std::move(now);
		if (!evaluate(asked) || !check_aliases(asked, answer))
			return;
		bound = bind(asked, found, addresses, undelivered);
	}
	const Ticket ticket = held.end_answer(addresses);
	if (!bound)
		return refuse(asked, Reason::not_granted, Rcode::servfail,
			      {{ExtendedError::other, bound.error().what}});
	if (asked.client.role == Client::Role::lookup)
		return end_probe(asked, reason, answer);
	if (asked.query.wants_dnssec) {
		admission_.expect_validation(asked.query.name);
		for (const Alias &alias : answer.aliases)
			admission_.expect_validation(alias.target);
	}
	for (const DomainAlias &alias : answer.domain_aliases)
		if (asked.verdict.is_by_name)
			admission_.expect_targets(alias);
	counts_.nxdomain_upstream += answer.rcode == Rcode::nxdomain;
	write_answer(reply_, asked.query, answer, {found.age_s, found.is_stale, asked.client.is_stream});
	send(asked, reason, addresses, ticket);
}

void Proxy::Core::deny(const Case &asked, Reason reason, std::string why)
{
	const DenyAnswer answer = deps.settings.deny_answer;
	counts_.nxdomain_policy += answer == DenyAnswer::nxdomain;
	refuse(asked, reason,
	       answer == DenyAnswer::nxdomain  ? Rcode::nxdomain
	       : answer == DenyAnswer::refused ? Rcode::refused
					       : Rcode::ok,
	       {{ExtendedError::blocked, std::move(why)}});
}

void Proxy::Core::refuse(const Case &asked, Reason reason, Rcode rcode,
			 const std::optional<ExtendedError> &error)
{
	if (asked.client.role == Client::Role::probe || asked.client.role == Client::Role::lookup)
		return end_probe(asked, reason, {.rcode = rcode, .error = error});
	write_refusal(reply_, asked.query, rcode, error ? &*error : nullptr);
	send(asked, reason);
}

void Proxy::Core::publish_answer(const Case &asked, Reason reason, std::size_t rcode,
				 std::span<const Address> addresses)
{
	const NameRules &rules = policy_->rules;
	const NameVerdict &by = asked.verdict;
	if (by.is_by_name &&
	    recent_rules_.is_first_use(deps.wire.now(), policy_->generation, by.group, by.rule))
		deps.events.publish([&] {
			return telemetry::HostnameRuleUsed{rules.group_name(by.group),
							   rules.rule_name(by.group, by.rule)};
		});
	deps.events.publish([&] {
		return telemetry::QueriedName{asked.client.endpoint.address, asked.query.name,
					      rules.group_name(by.group)};
	});
	deps.events.publish([&] {
		return telemetry::AnsweredQuery{
			asked.client.endpoint.address,
			asked.query.name,
			asked.origin,
			rules.group_name(by.group),
			rules.rule_name(by.group, by.rule),
			reason_names[static_cast<std::size_t>(reason)],
			addresses,
			policy_->generation,
			asked.query.type,
			static_cast<std::uint8_t>(rcode),
			Probe{.verdict = {by.is_allowed}, .reason = reason}.is_allowed(),
			by.is_allowed && by.denies};
	});
}

void Proxy::Core::send(const Case &asked, Reason reason, std::span<const Address> addresses, Ticket ticket)
{
	if (policy_)
		publish_answer(asked, reason, number_at(reply_, 2) & flag::rcode, addresses);
	counts_of(asked.verdict.group).queries.at(static_cast<std::size_t>(reason))++;
	held.reply(ticket, asked.client, reply_);
}

Counts::Group &Proxy::Core::counts_of(model::GroupNumber group)
{
	const std::string_view name = policy_ ? policy_->rules.group_name(group) : "default";
	if (const auto found = counts_.groups.find(name); found != counts_.groups.end())
		return found->second;
	return counts_
		.groups[std::string(counts_.groups.size() < Counts::group_limit_count ? name : "default")];
}

Counts::Group &Proxy::Core::counts_of(const Forwarder::Waiter *waiter)
{
	return counts_of(waiter ? policy_->rules.group_of(waiter->client.endpoint.address) : NW_NO_GROUP);
}

Counts Proxy::Core::counts() const
{
	Counts now = counts_;
	now.cached = cache_.size();
	now.waiting = forwarder.waiter_count();
	now.zone_waits = held.counts();
	for (std::size_t upstream = 0; upstream < deps.settings.upstreams.size(); upstream++) {
		now.silent.push_back(forwarder.is_silent(upstream));
		now.failing.push_back(forwarder.is_failing(upstream));
	}
	return now;
}

Proxy::Proxy(Dependencies deps) : core_(std::make_unique<Core>(std::move(deps))) {}
Proxy::~Proxy() = default;

bool Proxy::receive(const Client &client, std::string_view message)
{
	return core_->receive(client, message);
}

void Proxy::receive(ChannelId channel, std::string_view message)
{
	core_->forwarder.receive(channel, message);
}

void Proxy::probe(const Address &client, const Question &question, std::function<void(Probe)> on_result)
{
	core_->probe(client, question, Client::Role::probe, std::move(on_result));
}

void Proxy::resolve(const Address &client, const Question &question, std::function<void(Probe)> on_result,
		    ProxiedServer server)
{
	core_->probe(client, question, Client::Role::lookup, std::move(on_result), server);
}

void Proxy::refresh(const Question &question)
{
	core_->refresh(question);
}

void Proxy::on_broken(ChannelId channel)
{
	core_->forwarder.on_broken(channel);
}

void Proxy::on_delivered(Ticket ticket, bool is_confirmed)
{
	core_->held.on_delivered(ticket, is_confirmed);
}

void Proxy::tick()
{
	core_->tick();
}

Instant Proxy::deadline() const
{
	return std::min(
		{core_->forwarder.deadline(), core_->optional_lookups.deadline(), core_->held.deadline()});
}

bool Proxy::is_idle() const
{
	return core_->forwarder.waiter_count() == 0 && core_->held.is_empty();
}

Counts Proxy::counts() const
{
	return core_->counts();
}

} // namespace neuwerk::names
