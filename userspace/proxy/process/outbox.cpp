// Turns the engine's reports into events, and matches answers with their queries.
#include "proxy/process/outbox.h"

#include "base/address.h"
#include "base/printable.h"
#include "base/timestamps.h"
#include "base/unix_time.h"
#include "policy/model/verdicts.h"

namespace neuwerk::proxy {

namespace {

using inspection::Reason;

// A client chooses these bytes, and protobuf accepts only UTF-8.
std::string bounded_text(std::string_view untrusted)
{
	return printable(untrusted.substr(0, Outbox::text_limit_bytes));
}

std::size_t packet_verdict(const inspection::Verdict &verdict)
{
	if (verdict.is_audited())
		return NW_VERDICT_passed_to_proxy;
	if (verdict.reason == Reason::policy && !model::allows(verdict.decision.verdict))
		return verdict.decision.verdict;
	if (verdict.reason == Reason::blocked)
		return NW_VERDICT_dropped_blocked;
	if (verdict.reason == Reason::no_policy)
		return NW_VERDICT_dropped_no_policy;
	return verdict.reason == Reason::no_ca ? NW_VERDICT_dropped_no_proxy
					       : NW_VERDICT_dropped_uninspectable;
}

std::string detail_of(const inspection::Verdict &verdict)
{
	const std::string_view detail =
		verdict.detail.empty() ? inspection::row_of(verdict.reason).why : verdict.detail;
	return printable(detail.substr(0, 2 * Outbox::text_limit_bytes));
}

void describe(const Report &report, v1::Event &event)
{
	const model::Packet &packet = report.connection.packet;
	event.set_kind("tls_denied");
	event.set_verdict(std::string(model::verdict_name(packet_verdict(report.verdict))));
	event.set_time(format_time(unix_ms()));
	event.set_generation(report.generation);
	event.set_group(report.verdict.decision.group);
	event.set_rule(report.verdict.decision.rule);
	event.set_protocol("tcp");
	event.set_source_address(format_address(packet.source));
	event.set_source_port(packet.source_port);
	event.set_destination_address(format_address(packet.destination));
	event.set_destination_port(packet.destination_port);
	event.set_server_name(bounded_text(report.connection.name));
	event.set_reason(std::string(inspection::row_of(report.verdict.reason).name));
	event.set_detail(detail_of(report.verdict));
	event.set_method(bounded_text(report.method));
	event.set_path(bounded_text(report.path));
}

} // namespace

void Outbox::report(const Report &report)
{
	const bool is_watched = sets_.is_watched(report.connection.packet.destination) ||
				sets_.is_watched(report.connection.name);
	const std::scoped_lock lock(mutex_);
	if (report.verdict.reason == Reason::none) {
		if (is_watched && batch_.watched_size() < event_limit_count)
			describe(report, *batch_.add_watched());
		const Rule rule{report.generation, report.verdict.decision.group,
				report.verdict.decision.rule};
		if (hits_.size() < rule_limit_count || hits_.contains(rule))
			hits_[rule]++;
		else
			lost_count_++;
	} else if (batch_.events_size() < event_limit_count) {
		v1::Event &event = *batch_.add_events();
		describe(report, event);
		event.set_time_ns(static_cast<std::uint64_t>(
			std::chrono::nanoseconds(clock_.now().time_since_epoch()).count()));
		event.set_lost(lost_count_ - std::exchange(reported_lost_count_, lost_count_));
	} else {
		lost_count_++;
	}
}

void Outbox::add(v1::Event event)
{
	const std::scoped_lock lock(mutex_);
	if (batch_.events_size() >= event_limit_count) { // The refusals of a throttled source may fill it.
		batch_.mutable_events()->RemoveLast();
		lost_count_++;
	}
	*batch_.add_events() = std::move(event);
}

void Outbox::resolve(const Address &client, const std::string &name, Dependencies::Resolved done)
{
	std::unique_lock lock(mutex_);
	if (queries_.size() >= query_limit_count) {
		lock.unlock();
		return done(fail(ErrorKind::resource_exhausted, "too many names are being resolved"));
	}
	queries_.emplace(++last_id_, Query{client, name, std::move(done), clock_.now() + query_timeout});
	has_query_.notify_all();
}

v1::ProxyBatch Outbox::take(Duration wait)
{
	std::unique_lock lock(mutex_);
	has_query_.wait_for(lock, wait, [this] { return sent_id_ != last_id_; });
	for (const auto &[rule, count] : std::exchange(hits_, {})) {
		v1::ProxyHits &hits = *batch_.add_hits();
		hits.set_generation(std::get<0>(rule));
		hits.set_group(std::get<1>(rule));
		hits.set_rule(std::get<2>(rule));
		hits.set_count(count);
	}
	for (auto each = queries_.upper_bound(std::exchange(sent_id_, last_id_)); each != queries_.end();
	     ++each) {
		v1::ProxyQuery &query = *batch_.add_queries();
		query.set_id(each->first);
		query.set_client(format_address(each->second.client));
		query.set_name(bounded_text(each->second.name));
	}
	return std::exchange(batch_, {});
}

void Outbox::answer(const v1::ProxyAnswer &answer)
{
	std::unique_lock lock(mutex_);
	const auto query = queries_.extract(answer.id());
	lock.unlock();
	if (query.empty())
		return;
	if (!answer.error().empty() && !answer.is_denied()) // The engine takes no address for a denial.
		return query.mapped().done(fail(ErrorKind::not_found, answer.error()));
	std::vector<Address> addresses;
	for (const std::string &written : answer.addresses())
		if (const auto address = parse_address(written))
			addresses.push_back(*address);
	query.mapped().done(std::move(addresses));
}

void Outbox::repeat_queries()
{
	const std::scoped_lock lock(mutex_);
	sent_id_ = 0;
}

void Outbox::expire_queries()
{
	std::unique_lock lock(mutex_);
	while (!queries_.empty() && queries_.begin()->second.deadline <= clock_.now()) {
		const auto query = queries_.extract(queries_.begin());
		lock.unlock();
		query.mapped().done(
			fail(ErrorKind::unavailable, "neuwerkd has not resolved the name in time"));
		lock.lock();
	}
}

std::uint64_t Outbox::lost_count() const
{
	const std::scoped_lock lock(mutex_);
	return lost_count_;
}

} // namespace neuwerk::proxy
