// Queues only the indexes of changed flows, and reads each flow when its batch is built.
#include "dataplane/sharing/flow_sender.h"

#include "dataplane/flows/flow_state.h"

#include <set>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t handshake_limit_ms = 1500;
constexpr std::uint32_t digest_mask = (1u << 26) - 1;

// XDP completes a handshake without the poller. So a young flow is sent as established, and its next visit
// corrects that if the server has not answered.
void assume_answer(FlowSnapshot &flow)
{
	if (flow.age_ms >= handshake_limit_ms || (flow.out.seen | flow.seen_in) & NW_SEEN_RST)
		return;
	const std::uint8_t bits =
		NW_SEEN_PACKET | (flow.out.protocol == NW_PROTOCOL_TCP ? NW_SEEN_SYN | NW_SEEN_ACK : 0);
	flow.out.seen |= bits;
	flow.seen_in |= bits;
}

} // namespace

void FlowSender::enqueue(std::uint32_t index)
{
	if (changed_.size() >= queue_limit_count)
		restart();
	if (sequence_ == 0 || table_.mark(index).is_queued)
		return;
	table_.mark(index).is_queued = 1;
	changed_.push_back(index);
}

void FlowSender::resend(std::uint32_t index)
{
	table_.mark(index).sent_state = 0;
	enqueue(index);
}

void FlowSender::on_move(std::uint32_t to)
{
	if (!table_.mark(to).is_queued && !(cursor_ && to < *cursor_))
		return;
	table_.mark(to).is_queued = 0;
	resend(to);
}

void FlowSender::on_end(const FlowSnapshot &flow, std::uint64_t now_ns)
{
	if (ended_.size() >= queue_limit_count)
		restart();
	if (sequence_ != 0)
		ended_.push_back(
			{flow.out, static_cast<std::uint16_t>(nw_tick_of(now_ns) - flow.idle_ticks)});
}

void FlowSender::restart()
{
	for (const std::uint32_t index : std::exchange(changed_, {}))
		table_.mark(index).is_queued = 0;
	ended_ = {};
	unacknowledged_.reset();
	stream_++;
	sequence_ = 0;
	cursor_ = 0;
}

void FlowSender::on_receipt(const v1::BatchReceipt &receipt, std::uint64_t now_ns)
{
	if (!unacknowledged_ || receipt.stream() != stream_ || receipt.sequence() != sequence_)
		return;
	table_.note_peer(receipt.process());
	if (receipt.outcome() == v1::BatchReceipt::BUSY) {
		sent_ns_ = now_ns; // The peer is there, and another bulk copy would only add to its load.
		return;
	}
	if (receipt.outcome() != v1::BatchReceipt::APPLIED)
		return restart();
	if (!unacknowledged_->has_more())
		current_ns_ = sent_ns_;
	unacknowledged_.reset();
	if (sequence_++ == 0)
		table_.status.set_bulk_copies(table_.status.bulk_copies() + 1);
}

bool FlowSender::has_more() const
{
	return cursor_ || !changed_.empty() || !ended_.empty();
}

bool FlowSender::has_space() const
{
	return batch_.flows_size() + batch_.ended_size() < batch_limit_count &&
	       chain_bytes_ < batch_chain_limit_bytes;
}

v1::NextBatchReply FlowSender::next(std::uint64_t now_ns)
{
	if (unacknowledged_ && now_ns - sent_ns_ > batch_lifetime_ns)
		restart();
	if (unacknowledged_)
		return *unacknowledged_;
	const bool is_copying = cursor_.has_value();
	batch_.Clear();
	chain_bytes_ = 0;
	if (sequence_ != 0)
		fill(now_ns);
	if (!is_copying && !has_more() && batch_.flows().empty() && batch_.ended().empty() &&
	    now_ns - sent_ns_ < heartbeat_ns) {
		current_ns_ = now_ns;
		return {};
	}
	batch_.set_format(flow_batch_format);
	batch_.set_process(process_);
	batch_.set_stream(stream_);
	batch_.set_sequence(sequence_);
	batch_.set_is_complete(!cursor_);
	sent_ns_ = now_ns;
	table_.status.set_sent_flows(table_.status.sent_flows() + batch_.flows_size());
	v1::NextBatchReply &reply = unacknowledged_.emplace();
	batch_.SerializeToString(reply.mutable_batch());
	reply.set_has_more(has_more());
	std::set<std::string_view> addresses;
	for (const v1::SharedFlow &flow : batch_.flows())
		if (addresses.insert(flow.remote()).second)
			reply.add_remote_addresses(flow.remote());
	return reply;
}

// A flow may have the tuple of one that has ended, so all ends go first.
void FlowSender::fill(std::uint64_t now_ns)
{
	for (; !ended_.empty() && has_space(); ended_.pop_front()) {
		const auto &[out, last_used_ticks] = ended_.front();
		encode_flow({{.out = out, .idle_ticks = ticks_between(last_used_ticks, nw_tick_of(now_ns))}},
			    table_.access.config(), *batch_.add_ended());
	}
	std::uint32_t budget = scan_limit_entries;
	for (; !changed_.empty() && has_space() && budget > 0; changed_.pop_front(), budget--) {
		table_.mark(changed_.front()).is_queued = 0;
		add(changed_.front(), false, now_ns);
	}
	for (; cursor_ && has_space() && budget > 0; budget--)
		if (*cursor_ < table_.access.entry_count())
			add((*cursor_)++, true, now_ns);
		else
			cursor_.reset();
}

void FlowSender::add(std::uint32_t index, bool is_forced, std::uint64_t now_ns)
{
	auto record = table_.read(index, now_ns);
	// The peer's copy may still have the Host check that an earlier poller took with it.
	if (!record || record->inspection.is_lost || (record->flow.is_copy && table_.is_leased(index)))
		return;
	if (!record->flow.is_copy)
		assume_answer(record->flow);
	FlowMark &mark = table_.mark(index);
	const std::uint32_t digest = digest_of(*record) & digest_mask;
	const std::uint32_t state = flow_state(record->flow.out, record->flow.seen_in) + 1;
	if (!is_forced && mark.sent_state == state && mark.sent_digest == digest)
		return;
	mark.sent_digest = digest;
	mark.sent_state = record->flow.is_copy ? 0 : state;
	if (!check_of(*record) && record->flow.is_copy)
		return;
	encode_flow(*record, table_.access.config(),
		    check_of(*record) ? *batch_.add_flows() : *batch_.add_ended());
	chain_bytes_ += record->inspection.metadata.chain.size();
}

} // namespace neuwerk::dataplane
