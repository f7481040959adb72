// Feeds each handshake with packets and answers, and acts on its result.
#include "dataplane/inspector/handshakes.h"

namespace neuwerk::dataplane {

using inspection::Reason;

Handshakes::Handshakes(InspectorContext &context)
    : context_(context), entries_(0, TupleHash{context.flows.config().hash_seed}),
      clients_(0, entries_.hash_function())
{
}

Handshakes::Usage &Handshakes::usage_of(const nw_tuple &tuple)
{
	return clients_[{.source = tuple.source}];
}

bool Handshakes::begin(const TcpFlow &flow, Handshake handshake, std::uint64_t now_ns)
{
	const nw_tuple tuple = flow.tuple();
	forget(tuple);
	context_.flows.set_kind(flow, NW_LINE_HELD);
	context_.flows.set_name(flow, "");
	context_.store.erase(tuple);
	const bool fits = usage_of(tuple).flow_count++ + entries_.size() < flow_limit_count;
	Entry &entry = entries_.emplace(tuple, Entry{std::move(handshake)}).first->second;
	if (const auto sequences = entry.handshake.sequences())
		entry.syn_ack_sequence = sequences->server - 1;
	if (!fits)
		deny(flow, entry, refusal_for(Reason::overload), now_ns);
	return fits;
}

void Handshakes::on_syn(const nw_tuple &tuple)
{
	if (const auto entry = entries_.find(tuple); entry != entries_.end())
		entry->second.syn_ack_sequence.reset();
}

const Handshake *Handshakes::find(const nw_tuple &tuple) const
{
	const auto entry = entries_.find(tuple);
	return entry == entries_.end() ? nullptr : &entry->second.handshake;
}

void Handshakes::forget(const nw_tuple &tuple)
{
	const auto node = entries_.extract(tuple);
	if (!node)
		return;
	Usage &usage = usage_of(node.key());
	usage.bytes -= node.mapped().charged_bytes;
	bytes_ -= node.mapped().charged_bytes;
	if (--usage.flow_count == 0)
		clients_.erase({.source = node.key().source});
}

nw_verdict Handshakes::inspect(const TcpFlow &flow, bool is_inbound, const nw_packet &packet,
			       std::uint8_t port, std::uint64_t now_ns)
{
	Entry &entry = entries_.at(flow.tuple());
	const bool is_full = usage_of(flow.tuple()).bytes + bytes_ >= memory_limit_bytes;
	nw_verdict verdict = NW_VERDICT_held_for_tls;
	if (is_fragmented(packet)) {
		if (is_full)
			return NW_VERDICT_dropped_poller_busy;
		for (const Segment &segment : entry.fragments.add(packet, port))
			context_.release(segment);
	} else {
		Segment segment = Segment::of(packet, port);
		if (!segment.payload.empty() && (is_full || !segment.has_valid_checksum()))
			return is_full ? NW_VERDICT_dropped_poller_busy : NW_VERDICT_dropped_malformed;
		verdict = is_inbound ? entry.handshake.from_server(std::move(segment), now_ns)
				     : entry.handshake.from_client(std::move(segment), now_ns);
	}
	settle(flow, entry, now_ns);
	return verdict;
}

// The entry may be gone afterwards.
void Handshakes::settle(const TcpFlow &flow, Entry &entry, std::uint64_t now_ns)
{
	const nw_tuple tuple = flow.tuple();
	Handshake &handshake = entry.handshake;
	for (const Segment &segment : handshake.take_released())
		context_.release(segment);
	if (handshake.is_done()) {
		const TlsMetadata &metadata = handshake.metadata();
		context_.store.put(tuple, metadata, entry.needed_certificate,
				   {entry.policy_version, entry.syn_ack_sequence});
		context_.flows.set_name(flow, metadata.name);
		context_.flows.set_kind(flow, InspectorContext::allowed_kind(metadata));
		context_.needs_sweep |= entry.policy_version != context_.flows.policy_version();
		return forget(tuple);
	}
	const std::size_t bytes = handshake.memory_bytes() + entry.fragments.memory_bytes();
	usage_of(tuple).bytes += bytes - entry.charged_bytes;
	bytes_ += bytes - entry.charged_bytes;
	entry.charged_bytes = bytes;
	if (std::exchange(entry.question, handshake.question()) != handshake.question() &&
	    entry.question != 0) {
		entry.question_id = 0;
		entry.asked_ns = now_ns;
		unsent_.push_back(tuple);
	}
}

void Handshakes::deny(const TcpFlow &flow, Entry &entry, const TlsDecision &denial, std::uint64_t now_ns)
{
	for (const Segment &segment : entry.handshake.take_held())
		context_.frames.push_back({InspectorFrame::Fate::dropped, segment.port, segment.frame(),
					   static_cast<nw_verdict>(denial.decision.verdict)});
	// A connection that one end has given up is no finding.
	if (static_cast<Reason>(denial.reason) != Reason::timeout || !flow.is_closed())
		context_.flows.report_denied(flow, denial, entry.handshake.metadata().name, now_ns);
	context_.resets.begin(flow, entry.handshake.sequences(), now_ns);
	forget(flow.tuple());
}

bool Handshakes::on_answer(const TlsAnswer &answer, std::uint64_t now_ns)
{
	using Step = inspection::Verdict::Step;
	const auto found = entries_.find(answer.tuple);
	const auto flow = context_.flows.find(answer.tuple);
	if (found == entries_.end() || found->second.question_id != answer.id || !flow)
		return false;
	Entry &entry = found->second;
	const TlsMetadata &metadata = entry.handshake.metadata();
	TlsDecision decided = decision_of(answer);
	entry.question_id = 0;
	context_.flows.set_rule(*flow, decided);
	if (answer.verdict.step == Step::allow) {
		context_.flows.report_started(*flow, decided, now_ns);
		if (!std::exchange(entry.was_allowed, true) ||
		    metadata.protocol != inspection::Protocol::other)
			context_.flows.report_audited(*flow, decided, metadata.name, now_ns);
	} else if (answer.verdict.step == Step::needs_certificate &&
		   metadata.protocol == inspection::Protocol::tls &&
		   metadata.handshake == TlsMetadata::Handshake::unseen) {
		entry.needed_certificate = true;
	} else {
		if (entry.handshake.has_timed_out())
			decided.reason = static_cast<std::uint8_t>(Reason::timeout);
		deny(*flow, entry, decided, now_ns);
		return true;
	}
	entry.handshake.on_answer(answer, now_ns);
	settle(*flow, entry, now_ns);
	return true;
}

void Handshakes::on_disconnect()
{
	for (auto &[tuple, entry] : entries_)
		if (std::exchange(entry.question_id, 0) != 0)
			unsent_.push_back(tuple);
}

bool Handshakes::is_unsent(const nw_tuple &tuple) const
{
	const auto entry = entries_.find(tuple);
	return entry != entries_.end() && entry->second.question != 0 && entry->second.question_id == 0;
}

void Handshakes::send_questions(std::uint64_t now_ns)
{
	for (; !unsent_.empty(); unsent_.pop_front()) {
		if (!is_unsent(unsent_.front()))
			continue;
		Entry &entry = entries_.at(unsent_.front());
		const std::uint64_t id = ++context_.last_question_id;
		entry.policy_version = context_.flows.policy_version();
		last_sent_ =
			context_.link.send({id, unsent_.front(), false, entry.handshake.metadata()}, now_ns);
		if (last_sent_ != VerdictLink::Sent::yes) {
			next_send_ns_ = now_ns + resend_interval_ns;
			return;
		}
		entry.question_id = id;
	}
}

void Handshakes::check_timeouts(std::uint64_t now_ns)
{
	next_timer_ns_ = now_ns + timer_interval_ns;
	for (auto next = entries_.begin(); next != entries_.end();) {
		auto &[tuple, entry] = *next++;
		const bool has_no_proxy = entry.question_id == 0 && last_sent_ == VerdictLink::Sent::no_proxy;
		const bool is_unanswered =
			entry.question != 0 &&
			now_ns >= entry.asked_ns + (has_no_proxy ? connect_timeout_ns : answer_timeout_ns);
		const bool is_late = is_unanswered || !entry.handshake.check_time(now_ns);
		if (!is_late && entry.question == entry.handshake.question())
			continue;
		const auto flow = context_.flows.find(tuple);
		if (!flow)
			forget(tuple);
		else if (is_late)
			deny(*flow, entry, refusal_for(is_unanswered ? Reason::no_proxy : Reason::timeout),
			     now_ns);
		else
			settle(*flow, entry, now_ns);
	}
	std::erase_if(unsent_, [&](const nw_tuple &tuple) { return !is_unsent(tuple); });
}

void Handshakes::advance(std::uint64_t now_ns)
{
	if (now_ns >= next_timer_ns_)
		check_timeouts(now_ns);
	if (now_ns >= next_send_ns_)
		send_questions(now_ns);
}

std::uint64_t Handshakes::next_due_ns() const
{
	return std::min(unsent_.empty() ? UINT64_MAX : next_send_ns_,
			entries_.empty() ? UINT64_MAX : next_timer_ns_);
}

} // namespace neuwerk::dataplane
