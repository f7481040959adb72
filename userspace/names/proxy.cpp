// One query from its arrival to its reply (spec/dataplane §4.2 and §4.3).
#include "names/names.h"

#include "base/address.h"
#include "base/text.h"
#include "names/cache.h"
#include "names/forwarder.h"
#include "names/rate_limit.h"

#include <algorithm>

namespace neuwerk::names {

std::string words_of(const NameRules &rules, const NameVerdict &verdict)
{
	if (verdict.group == NW_NO_GROUP)
		return "denied: the client is in no group";
	const std::string_view group = rules.group_name(verdict.group);
	if (verdict.rule == NW_NO_RULE)
		return text("denied: no rule of group '", group, "' has this name");
	return text(verdict.denies ? "denied" : "allowed", " by rule '",
		    rules.rule_name(verdict.group, verdict.rule), "' of group '", group, '\'');
}

bool is_closed(const Settings &settings, std::string_view name)
{
	return std::ranges::any_of(settings.closed_names, [&](const std::string &closed) {
		return name.ends_with(closed) &&
		       (name.size() == closed.size() || name[name.size() - closed.size() - 1] == '.');
	});
}

class Proxy::Core {
public:
	explicit Core(Parts given);
	bool receive(const Client &client, std::string_view message);
	[[nodiscard]] Counts counts() const;

	const Parts parts;
	Forwarder forwarder;

private:
	struct Case { // a query that is being answered
		const Client &client;
		const Query &query;
		NameVerdict verdict = {};
	};

	void follow_terms();
	[[nodiscard]] bool judge(Case &asked);
	void report(const Case &asked, const NameVerdict &by);
	void conclude(Forwarder::Outcome outcome);
	void deliver(Case &asked, const Answer &answer, std::uint32_t age_s, bool is_stale);
	void deny(const Case &asked, Reason reason, std::string why);
	void refuse(const Case &asked, Reason reason, Rcode rcode, const std::optional<ExtendedError> &error);
	void send(const Case &asked, Reason reason);
	[[nodiscard]] Counts::Group &counts_of(model::GroupNumber group);
	[[nodiscard]] Counts::Group &counts_of(const Forwarder::Waiter *waiter);

	std::shared_ptr<const Terms> terms_;
	Cache cache_;
	RateLimit rate_;
	Counts counts_;
	Query query_; // these two for their memory
	std::string reply_;
};

Proxy::Core::Core(Parts given)
    : parts(std::move(given)),
      forwarder({parts.settings, parts.wire,
		 [this] {
			 follow_terms();
			 return Filter{terms_->protected_networks,
				       parts.settings.strips_ech || terms_->needs_server_names};
		 },
		 [this](Forwarder::Outcome outcome) { conclude(std::move(outcome)); },
		 [this](Mismatch kind, const Forwarder::Waiter *waiter) {
			 counts_of(waiter).mismatches.at(static_cast<std::size_t>(kind))++;
		 }}),
      cache_(std::size_t{parts.settings.cache_mib} << 20, parts.settings.serve_stale_s),
      rate_(parts.settings.client_queries_per_second, parts.wire.random())
{
}

void Proxy::Core::follow_terms()
{
	auto now = parts.grants.terms();
	if (now != terms_ && terms_ && !now->filters_like(*terms_))
		cache_.clear();
	terms_ = std::move(now);
}

bool Proxy::Core::receive(const Client &client, std::string_view message)
{
	if (!read_query(message, query_))
		return false;
	follow_terms();
	const Instant now = parts.wire.now();
	Case asked{client, query_};
	if (terms_)
		asked.verdict.group = terms_->rules.group_of(client.endpoint.address);
	if (!rate_.admits(client.endpoint.address, now)) {
		refuse(asked, Reason::rate_limited, Rcode::servfail,
		       {{ExtendedError::other, "this client asks too often"}});
	} else if (query_.fault != Rcode::ok) {
		refuse(asked, Reason::parse_error, query_.fault, {});
	} else if (!terms_) {
		refuse(asked, Reason::policy_unavailable, Rcode::servfail,
		       {{ExtendedError::not_ready, "no policy is active"}});
	} else if (judge(asked)) {
		if (const auto audit = asked.verdict.denies
					       ? asked.verdict
					       : terms_->rules.audit(client.endpoint.address, query_.name))
			report(asked, *audit);
		if (query_.type == type::aaaa && query_.klass == class_internet) { // grants are IPv4
			refuse(asked, Reason::policy_allow, Rcode::ok, {});
		} else if (const Cache::Found found = cache_.find(query_.key, now);
			   found.answer && !found.is_stale) {
			counts_.cache_hits++;
			deliver(asked, *found.answer, found.age_s, false);
		} else if (!forwarder.ask(client, query_)) {
			refuse(asked, Reason::overloaded, Rcode::servfail,
			       {{ExtendedError::other, "too many queries wait"}});
		}
	}
	return true;
}

// False: it is denied, and has been told so.
bool Proxy::Core::judge(Case &asked)
{
	const Address &client = asked.client.endpoint.address;
	asked.verdict = terms_->rules.judge(terms_->rules.group_of(client), asked.query.name);
	if (is_closed(parts.settings, asked.query.name)) {
		report(asked, {.group = asked.verdict.group});
		deny(asked, Reason::other_resolver, closed_words);
		return false;
	}
	if (asked.verdict.is_allowed)
		return true;
	report(asked, asked.verdict);
	deny(asked, client.is_ipv4() ? Reason::policy_deny : Reason::unsupported_src_ip,
	     words_of(terms_->rules, asked.verdict));
	return false;
}

void Proxy::Core::report(const Case &asked, const NameVerdict &by)
{
	parts.on_denial({asked.client.endpoint.address, asked.query.name, terms_->rules.group_name(by.group),
			 terms_->rules.rule_name(by.group, by.rule), asked.query.type, terms_->generation,
			 by.is_allowed});
}

void Proxy::Core::conclude(Forwarder::Outcome outcome)
{
	follow_terms();
	const Instant now = parts.wire.now();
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
	for (const auto &[client, query] : outcome.waiters) {
		Case asked{client, query};
		if (!judge(asked))
			continue;
		if (const Cache::Found kept = is_good ? Cache::Found() : cache_.find(outcome.key, now);
		    kept.answer) {
			counts_.stale_answers++;
			deliver(asked, *kept.answer, kept.age_s, true);
		} else if (outcome.answer) {
			deliver(asked, *outcome.answer, 0, false);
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

void Proxy::Core::deliver(Case &asked, const Answer &answer, std::uint32_t age_s, bool is_stale)
{
	if (answer.protected_address && answer.addresses.empty()) {
		report(asked, {.group = asked.verdict.group});
		return deny(asked, Reason::protected_address,
			    "denied: its address is in a protected network; see dns.allow_private_answers");
	}
	const std::uint32_t ttl_s = is_stale ? own_ttl_s : answer.address_ttl_s - age_s;
	const auto bind = [&] {
		return answer.addresses.empty() ? Result<>()
						: parts.grants.bind({*terms_, asked.verdict, asked.query.name,
								     answer.addresses, ttl_s});
	};
	Result<> bound = bind();
	// The cache is not emptied under `answer`: terms that filter otherwise take another query.
	if (auto now = bound ? nullptr : parts.grants.terms();
	    now && now != terms_ && now->filters_like(*terms_)) {
		terms_ = std::move(now);
		if (!judge(asked))
			return;
		bound = bind();
	}
	if (!bound)
		return refuse(asked, Reason::not_granted, Rcode::servfail,
			      {{ExtendedError::other, bound.error().what}});
	counts_.nxdomain_upstream += answer.rcode == Rcode::nxdomain;
	write_answer(reply_, asked.query, answer, {age_s, is_stale, asked.client.is_stream});
	send(asked, answer.rcode == Rcode::ok || answer.rcode == Rcode::nxdomain ? Reason::policy_allow
										 : Reason::upstream_error);
}

void Proxy::Core::deny(const Case &asked, Reason reason, std::string why)
{
	const DenyAnswer answer = parts.settings.deny_answer;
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
	write_refusal(reply_, asked.query, rcode, error ? &*error : nullptr);
	send(asked, reason);
}

void Proxy::Core::send(const Case &asked, Reason reason)
{
	counts_of(asked.verdict.group).queries.at(static_cast<std::size_t>(reason))++;
	parts.wire.reply(asked.client, reply_);
}

Counts::Group &Proxy::Core::counts_of(model::GroupNumber group)
{
	const std::string_view name = terms_ ? terms_->rules.group_name(group) : "default";
	if (const auto found = counts_.groups.find(name); found != counts_.groups.end())
		return found->second;
	return counts_
		.groups[std::string(counts_.groups.size() < Counts::group_limit_count ? name : "default")];
}

Counts::Group &Proxy::Core::counts_of(const Forwarder::Waiter *waiter)
{
	return counts_of(waiter ? terms_->rules.group_of(waiter->client.endpoint.address) : NW_NO_GROUP);
}

Counts Proxy::Core::counts() const
{
	Counts now = counts_;
	now.cached = cache_.size();
	now.waiting = forwarder.waiter_count();
	for (std::size_t upstream = 0; upstream < parts.settings.upstreams.size(); upstream++)
		now.silent.push_back(forwarder.is_silent(upstream));
	return now;
}

Proxy::Proxy(Parts parts) : core_(std::make_unique<Core>(std::move(parts))) {}
Proxy::~Proxy() = default;

bool Proxy::receive(const Client &client, std::string_view message)
{
	return core_->receive(client, message);
}

void Proxy::receive(ChannelId channel, std::string_view message)
{
	core_->forwarder.receive(channel, message);
}

void Proxy::on_broken(ChannelId channel)
{
	core_->forwarder.on_broken(channel);
}

void Proxy::tick()
{
	core_->forwarder.tick();
}

Instant Proxy::deadline() const
{
	return core_->forwarder.deadline();
}

bool Proxy::is_idle() const
{
	return core_->forwarder.waiter_count() == 0;
}

Counts Proxy::counts() const
{
	return core_->counts();
}

} // namespace neuwerk::names
