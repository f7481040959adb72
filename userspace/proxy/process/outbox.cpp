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

// Servers put session ids into `;parameters`.
std::string path_text(std::string_view path)
{
	return bounded_text(inspection::without_parameters(path));
}

nw_decision denial_of(const v1::ProxyAnswer &answer)
{
	const auto group = answer.has_denier() ? static_cast<__u16>(answer.denier().group()) : NW_NO_GROUP;
	const __u32 rule = answer.has_denier() ? answer.denier().rule() : NW_NO_RULE;
	return {.verdict = static_cast<__u8>(rule == NW_NO_RULE ? NW_VERDICT_denied_by_default
								: NW_VERDICT_denied_by_rule),
		.flags = NW_DECISION_RAW_DENY,
		.group = group,
		.rule = rule};
}

v1::ProxyRequest message_of(const RequestRecord &record)
{
	const model::Packet &packet = record.packet;
	v1::ProxyRequest request;
	request.set_time_ms(unix_ms());
	request.set_source_address(format_address(packet.source));
	request.set_source_port(packet.source_port);
	if (!packet.destination.is_unspecified() &&
	    packet.destination != model::placeholder_for(packet.source))
		request.set_destination_address(format_address(packet.destination));
	request.set_destination_port(packet.destination_port);
	request.set_method(bounded_text(record.method));
	request.set_host(record.host.empty() ? request.destination_address() : bounded_text(record.host));
	request.set_path(path_text(record.path));
	request.set_query(bounded_text(record.query));
	request.set_status(record.status);
	request.set_bytes_out(record.bytes_out);
	request.set_bytes_in(record.bytes_in);
	request.set_duration_ms(record.duration / std::chrono::milliseconds(1));
	request.set_result(record.is_refused               ? "denied"
			   : record.reason == Reason::none ? "allowed"
							   : "audited");
	if (record.reason != Reason::none)
		request.set_reason(std::string(inspection::row_of(record.reason).name));
	request.set_generation(record.generation);
	request.set_group(record.decision.group);
	request.set_rule(record.decision.rule);
	return request;
}

std::size_t packet_verdict(const inspection::Verdict &verdict)
{
	if (verdict.is_audited())
		return NW_VERDICT_passed_to_proxy;
	if (verdict.reason == Reason::policy && !model::allows(verdict.decision.verdict))
		return verdict.decision.verdict;
	if (verdict.reason == Reason::no_server_name)
		return NW_VERDICT_denied_by_server_name;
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
	if (report.is_first_packet_denial)
		return event.set_kind(report.verdict.is_audited() ? "audited" : "denied");
	event.set_kind("tls_denied");
	event.set_reason(std::string(inspection::row_of(report.verdict.reason).name));
	event.set_detail(detail_of(report.verdict));
	event.set_method(bounded_text(report.method));
	event.set_path(path_text(report.path));
}

} // namespace

void Outbox::report(const Report &report)
{
	if (report.is_first_packet_denial && report.connection.packet.destination.is_unspecified())
		return; // The DNS proxy has refused the name, and has recorded that.
	const bool is_watched =
		!report.is_repeated && (sets_.is_watched(report.connection.packet.destination) ||
					sets_.is_watched(report.connection.name));
	const std::scoped_lock lock(mutex_);
	if ((report.verdict.reason == Reason::none || report.verdict.is_audited()) &&
	    contacts_.size() < contact_limit_count)
		contacts_.emplace(report.connection.packet.source, report.connection.packet.destination);
	// The event `audited` does not count as a connection.
	if (report.verdict.reason == Reason::none ||
	    (report.is_first_packet_denial && report.verdict.is_audited())) {
		if (is_watched && batch_.watched_size() < event_limit_count)
			describe(report, *batch_.add_watched());
		const Rule rule{report.generation, report.verdict.decision.group,
				report.verdict.decision.rule};
		if (hits_.size() < rule_limit_count || hits_.contains(rule))
			hits_[rule]++;
		else
			lost_count_++;
	}
	if (report.verdict.reason == Reason::none)
		return;
	if (batch_.events_size() < event_limit_count) {
		v1::Event &event = *batch_.add_events();
		describe(report, event);
		event.set_time_ns(static_cast<std::uint64_t>(
			std::chrono::nanoseconds(clock_.now().time_since_epoch()).count()));
		event.set_lost(lost_count_ - std::exchange(reported_lost_count_, lost_count_));
	} else {
		lost_count_++;
	}
}

void Outbox::log(const RequestRecord &record)
{
	v1::ProxyRequest request = message_of(record);
	const std::scoped_lock lock(mutex_);
	if (requests_.size() < request_limit_count)
		requests_.push_back(std::move(request));
	else
		lost_count_++;
	if (requests_.size() == request_batch_count)
		has_work_.notify_all();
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

void Outbox::resolve(Lookup lookup, Dependencies::Resolved done)
{
	std::unique_lock lock(mutex_);
	if (queries_.size() >= query_limit_count) {
		lock.unlock();
		return done({.problem = "too many names are being resolved"});
	}
	queries_.emplace(++last_id_, Query{std::move(lookup), std::move(done), clock_.now() + query_timeout});
	has_work_.notify_all();
}

v1::ProxyBatch Outbox::take(Duration wait)
{
	std::unique_lock lock(mutex_);
	if (unsent_.ByteSizeLong() != 0)
		return std::exchange(unsent_, {});
	has_work_.wait_for(lock, wait, [this] {
		return sent_id_ != last_id_ || requests_.size() >= request_batch_count;
	});
	for (std::size_t i = 0; i < request_batch_count && !requests_.empty(); i++, requests_.pop_front())
		*batch_.add_requests() = std::move(requests_.front());
	for (const auto &[rule, count] : std::exchange(hits_, {})) {
		v1::ProxyHits &hits = *batch_.add_hits();
		hits.set_generation(std::get<0>(rule));
		hits.set_group(std::get<1>(rule));
		hits.set_rule(std::get<2>(rule));
		hits.set_count(count);
	}
	for (const auto &[client, server] : std::exchange(contacts_, {})) {
		v1::ProxyContact &contact = *batch_.add_contacts();
		contact.set_client(format_address(client));
		contact.set_server(format_address(server));
	}
	for (auto each = queries_.upper_bound(std::exchange(sent_id_, last_id_)); each != queries_.end();
	     ++each) {
		v1::ProxyQuery &query = *batch_.add_queries();
		query.set_id(each->first);
		const Lookup &lookup = each->second.lookup;
		query.set_client(format_address(lookup.client));
		query.set_name(bounded_text(lookup.name));
		query.set_port(lookup.port);
		query.set_is_address_optional(lookup.is_address_optional);
	}
	return std::exchange(batch_, {});
}

void Outbox::put_back(v1::ProxyBatch batch)
{
	const std::scoped_lock lock(mutex_);
	batch.clear_queries();
	sent_id_ = 0;
	unsent_.MergeFrom(batch);
}

void Outbox::answer(const v1::ProxyAnswer &answer)
{
	std::unique_lock lock(mutex_);
	const auto query = queries_.extract(answer.id());
	lock.unlock();
	if (query.empty())
		return;
	Resolution found{.problem = answer.error(), .is_allowed = answer.is_allowed()};
	if (answer.is_denied())
		found.denial = denial_of(answer);
	for (const std::string &written : answer.addresses())
		if (const auto address = parse_address(written))
			found.addresses.push_back(*address);
	query.mapped().done(std::move(found));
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
		query.mapped().done({.problem = "neuwerkd has not resolved the name in time"});
		lock.lock();
	}
}

std::uint64_t Outbox::lost_count() const
{
	const std::scoped_lock lock(mutex_);
	return lost_count_;
}

} // namespace neuwerk::proxy
