// Follows the peer's stream of batches, and passes the tracker's changes to the sender.
#include "dataplane/sharing/sharing.h"

#include "dataplane/flows/flow_state.h"

namespace neuwerk::dataplane {

FlowSharing::FlowSharing(Tracker &tracker, Inspector &inspector, std::uint64_t process, std::uint64_t now_ns)
    : process_(process), table_(tracker, inspector), sender_(table_, process, now_ns)
{
	table_.flows.attach(this);
	inspector.on_other_answers(std::bind_front(&FlowImporter::on_answer, &importer_));
}

FlowSharing::~FlowSharing()
{
	table_.flows.attach(nullptr);
	table_.inspector.on_other_answers({});
}

v1::NextBatchReply FlowSharing::next_batch(const v1::NextBatchRequest &request, std::uint64_t now_ns)
{
	if (standby_until_ns_ != 0 && !request.is_standby())
		takeover_until_ns_ = now_ns + visit_period_ns;
	standby_until_ns_ = request.is_standby() ? now_ns + peer_timeout_ns : 0;
	if (request.has_receipt())
		sender_.on_receipt(request.receipt(), now_ns);
	v1::NextBatchReply reply = sender_.next(now_ns);
	if (request.has_recovered() && (lacks_flows() || importer_.next_due_ns() != UINT64_MAX)) {
		incoming_.is_void = true;
		is_repairing_ = false;
	}
	const bool is_imported = incoming_.completed_ns != 0 && !incoming_.is_void &&
				 (importer_.next_due_ns() == UINT64_MAX || table_.status.has_peer_flows() ||
				  now_ns >= incoming_.completed_ns + FlowImporter::wait_limit_ns);
	is_repairing_ &= is_connected(now_ns);
	table_.status.set_has_peer_flows(is_connected(now_ns) && (is_imported || is_repairing_));
	if (table_.status.has_peer_flows()) {
		in_sync_ns_ = now_ns;
		table_.flows.ports().avoid_none();
	}
	table_.status.set_lag_ms(sender_.lag_ns(now_ns) / 1'000'000);
	*reply.mutable_status() = table_.status;
	return reply;
}

v1::BatchReceipt FlowSharing::apply(const v1::FlowBatch &batch, std::uint64_t now_ns)
{
	v1::BatchReceipt receipt;
	receipt.set_outcome(batch.format() == flow_batch_format ? receive(batch, now_ns)
								: v1::BatchReceipt::UNKNOWN_FORMAT);
	receipt.set_process(process_);
	receipt.set_stream(batch.stream());
	receipt.set_sequence(batch.sequence());
	return receipt;
}

v1::BatchReceipt::Outcome FlowSharing::receive(const v1::FlowBatch &batch, std::uint64_t now_ns)
{
	table_.note_peer(batch.process());
	if (batch.sequence() == 0 &&
	    (batch.process() != incoming_.process || batch.stream() > incoming_.stream)) {
		table_.lease++;
		incoming_ = {batch.process(), batch.stream(), 0, table_.status.refused_flows(),
			     table_.access.policy_version()};
	}
	if (batch.process() != incoming_.process || batch.stream() != incoming_.stream ||
	    batch.sequence() > incoming_.next_sequence || incoming_.is_void)
		return v1::BatchReceipt::NEEDS_BULK_COPY;
	heard_ns_ = now_ns;
	if (batch.sequence() < incoming_.next_sequence)
		return v1::BatchReceipt::APPLIED;
	if (importer_.is_full())
		return v1::BatchReceipt::BUSY;
	for (const v1::SharedFlow &flow : batch.ended())
		importer_.end(flow, !is_standby(now_ns), now_ns);
	for (const v1::SharedFlow &flow : batch.flows())
		importer_.put(flow, now_ns);
	incoming_.next_sequence++;
	if (!batch.is_complete())
		return v1::BatchReceipt::APPLIED;
	if (incoming_.completed_ns == 0)
		incoming_.completed_ns = now_ns;
	is_repairing_ = needs_repair(now_ns);
	return is_repairing_ ? v1::BatchReceipt::NEEDS_BULK_COPY : v1::BatchReceipt::APPLIED;
}

bool FlowSharing::lacks_flows() const
{
	return incoming_.has_lost_copy || incoming_.refused_before != table_.status.refused_flows();
}

bool FlowSharing::needs_repair(std::uint64_t now_ns) const
{
	const bool has_new_policy = incoming_.policy_version != table_.access.policy_version();
	return lacks_flows() &&
	       now_ns >= incoming_.completed_ns + (has_new_policy ? repair_pause_ns : repair_delay_ns);
}

bool FlowSharing::is_connected(std::uint64_t now_ns) const
{
	return heard_ns_ != 0 && now_ns < heard_ns_ + peer_timeout_ns &&
	       incoming_.process == table_.peer_process;
}

void FlowSharing::on_change(std::uint32_t flow)
{
	sender_.enqueue(flow);
}

FlowObserver::Lease FlowSharing::on_visit(std::uint32_t flow, const nw_flow_line &out, const nw_flow_line &in,
					  std::uint64_t now_ns)
{
	if (is_unused(out, in) && !table_.is_leased(flow) && table_.status.has_peer_flows()) {
		table_.mark(flow).is_adopted |= !is_standby(now_ns);
		sender_.enqueue(flow);
	}
	if (!is_unused(out, in) || table_.mark(flow).is_adopted) {
		if (table_.mark(flow).sent_state != flow_state(out, in.seen) + 1u && is_worth_sharing(out))
			sender_.enqueue(flow);
		// The peer may have used it just before the takeover, so its idle timer restarts.
		return now_ns < takeover_until_ns_ && is_worth_sharing(out) ? Lease::valid : Lease::none;
	}
	if (!table_.is_leased(flow) || !is_connected(now_ns))
		return Lease::none;
	return table_.mark(flow).lease == table_.lease || incoming_.completed_ns == 0 ? Lease::valid
										      : Lease::ended;
}

void FlowSharing::on_move(std::uint32_t from, std::uint32_t to)
{
	const FlowMark mark = std::exchange(table_.mark(from), {});
	table_.mark(to) = mark;
	sender_.on_move(to);
}

void FlowSharing::on_end(std::uint32_t flow, std::uint64_t now_ns)
{
	const auto ended = importer_.is_removing() ? std::nullopt : table_.snapshot(flow, now_ns);
	const FlowMark mark = std::exchange(table_.mark(flow), {});
	if (!ended || !is_worth_sharing(ended->out))
		return;
	if (!ended->is_copy)
		sender_.on_end(*ended, now_ns);
	incoming_.has_lost_copy |= ended->is_copy && mark.lease == table_.lease;
	const bool was_shared = ended->age_ms >= (now_ns - in_sync_ns_) / 1'000'000;
	if (!table_.status.has_peer_flows() && was_shared && ended->out.external != NW_NOT_TRANSLATED)
		table_.flows.ports().avoid(ended->out);
}

bool FlowSharing::is_standby(std::uint64_t now_ns) const
{
	return now_ns < standby_until_ns_;
}

} // namespace neuwerk::dataplane
