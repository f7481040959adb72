// A flow that the peer owns replaces a copy. Between two owners, the one with the later traffic wins.
#include "dataplane/sharing/flow_importer.h"

namespace neuwerk::dataplane {

namespace {

constexpr std::uint64_t first_retry_ns = 10'000'000;

bool was_used_later(const FlowSnapshot &flow, const FlowSnapshot &other)
{
	return flow.idle_ticks + FlowImporter::idle_margin_ticks < other.idle_ticks;
}

bool is_same_flow(const FlowRecord &a, const FlowRecord &b)
{
	return is_same_translation(a.flow.out, b.flow.out) && digest_of(a) == digest_of(b);
}

bool awaits_payload(const FlowRecord &record)
{
	return record.flow.client_first || record.inspection.client_first;
}

} // namespace

FlowImporter::FlowImporter(SharedTable &table, FlowSender &sender)
    : table_(table), sender_(sender), waiting_(0, TupleHash{table.access.config().hash_seed})
{
}

void FlowImporter::put(const v1::SharedFlow &message, std::uint64_t now_ns)
{
	table_.status.set_received_flows(table_.status.received_flows() + 1);
	auto record = decode_flow(message, table_.access.config());
	if (!record)
		return refuse(record.error().what);
	take_waiting(nw_outbound_tuple(&record->flow.out));
	attempt({std::move(*record), message.is_copy() ? 0 : table_.lease, now_ns}, now_ns);
}

void FlowImporter::end(const v1::SharedFlow &message, bool is_active, std::uint64_t now_ns)
{
	const auto record = decode_flow(message, table_.access.config());
	if (!record)
		return;
	const nw_tuple tuple = nw_outbound_tuple(&record->flow.out);
	take_waiting(tuple);
	const auto index = table_.flows.find(tuple);
	const auto local = index ? table_.snapshot(*index, now_ns) : std::nullopt;
	if (!index || !local)
		return;
	if (!is_same_translation(local->out, record->flow.out) ||
	    !(local->is_copy || was_used_later(record->flow, *local)))
		return sender_.resend(*index);
	// The policy of the standby may have ended it. The timeout and the policy of the active node decide.
	if (is_active) {
		table_.mark(*index).lease = 0;
		table_.mark(*index).sent_state = 0;
		return table_.flows.set_last_use(*index, record->flow.idle_ticks, now_ns);
	}
	remove(*index, now_ns);
}

void FlowImporter::attempt(Import import, std::uint64_t now_ns)
{
	const std::string_view obstacle = install(import, now_ns);
	if (obstacle.empty())
		return;
	const std::uint64_t waited_ns = now_ns - import.since_ns;
	if (waited_ns >= wait_limit_ns)
		return refuse(obstacle);
	const nw_tuple tuple = nw_outbound_tuple(&import.record.flow.out);
	import.retry = retries_.emplace(
		std::min(now_ns + first_retry_ns + waited_ns / 2, import.since_ns + wait_limit_ns), tuple);
	waiting_bytes_ += sizeof import + import.record.inspection.metadata.chain.size();
	waiting_.emplace(tuple, std::move(import));
}

std::string_view FlowImporter::install(Import &import, std::uint64_t now_ns)
{
	using enum FlowCopies::Evaluation::Result;
	auto &[flow, inspection] = import.record;
	const nw_tuple tuples[] = {nw_outbound_tuple(&flow.out),
				   nw_inbound_tuple(&flow.out, &table_.access.config())};
	for (const nw_tuple &tuple : tuples)
		if (const auto index = table_.flows.find(tuple)) {
			if (keeps_local(*index, import, now_ns))
				return {};
			// A flow that only changes its owner keeps forwarding while the proxy is asked.
			if (const auto local = table_.read(*index, now_ns);
			    !local || !is_same_flow(*local, import.record))
				remove(*index, now_ns);
		}
	const FlowCopies::Evaluation evaluation = table_.flows.evaluate(flow);
	const bool has_tls_rules = evaluation.result == needs_tls_rules;
	if (evaluation.result == denied || (has_tls_rules && !flow.client_first &&
					    !is_allowed_by_proxy(import, evaluation.policy_version, now_ns)))
		return "the policy of this node does not allow it";
	if (const auto former = table_.flows.find(tuples[0]))
		remove(*former, now_ns);
	const auto index = table_.flows.insert(flow, evaluation, now_ns);
	if (!index)
		return index.error() == NW_VERDICT_dropped_table_full
			       ? "the flow table is full"
			       : "this node has no route or neighbour for it";
	table_.mark(*index).lease = import.lease;
	if (!flow.is_copy)
		table_.flows.set_last_use(*index, 0, now_ns);
	if (has_tls_rules || flow.out.kind & NW_LINE_CHECKS_HOST)
		table_.inspector.adopt_copy(
			*index, inspection,
			has_tls_rules ? std::optional(evaluation.policy_version) : std::nullopt, now_ns);
	return {};
}

// A copy that stays is updated.
bool FlowImporter::keeps_local(std::uint32_t index, const Import &import, std::uint64_t now_ns)
{
	const FlowRecord &remote = import.record;
	const auto local = table_.read(index, now_ns);
	if (!local)
		return true;
	const bool is_same = is_same_translation(local->flow.out, remote.flow.out);
	if (const auto flow = table_.access.at(index); flow && is_same && local->inspection.is_lost) {
		table_.access.set_name(*flow, remote.flow.name);
		table_.inspector.adopt_copy(index, remote.inspection, std::nullopt, now_ns);
		sender_.enqueue(index);
	}
	if (remote.flow.is_copy)
		return true;
	if (local->flow.is_copy) {
		if (!is_same_flow(*local, remote))
			return false;
		table_.flows.set_seen(index, remote.flow);
		table_.flows.set_last_use(index, 0, now_ns);
		table_.mark(index).lease = import.lease;
		return true;
	}
	if (was_used_later(remote.flow, local->flow) ||
	    (is_same && awaits_payload(*local) && !awaits_payload(remote) &&
	     !was_used_later(local->flow, remote.flow)))
		return false;
	// Its next visit sends it, so the nodes compare again until one has later traffic.
	table_.mark(index).sent_state = 0;
	if (was_used_later(local->flow, remote.flow))
		sender_.enqueue(index);
	return true;
}

bool FlowImporter::is_allowed_by_proxy(Import &import, std::uint32_t version, std::uint64_t now_ns)
{
	if (import.question_id != 0 && import.asked_version == version) {
		if (import.is_allowed == false) // The next attempt asks again, because a grant may arrive.
			import.question_id = 0;
		return import.is_allowed.value_or(false);
	}
	import.is_allowed.reset();
	import.asked_version = version;
	import.question_id = table_.inspector.ask(nw_outbound_tuple(&import.record.flow.out),
						  import.record.inspection.metadata, now_ns);
	return false;
}

void FlowImporter::on_answer(const TlsAnswer &answer, std::uint64_t now_ns)
{
	const auto found = waiting_.find(answer.tuple);
	if (found == waiting_.end() || found->second.question_id != answer.id)
		return;
	found->second.is_allowed = answer.verdict.step == inspection::Verdict::Step::allow;
	if (auto import = take_waiting(answer.tuple))
		attempt(std::move(*import), now_ns);
}

void FlowImporter::retry(std::uint64_t now_ns)
{
	for (int i = 0; i < retries_per_round && next_due_ns() <= now_ns; i++)
		if (auto import = take_waiting(retries_.begin()->second))
			attempt(std::move(*import), now_ns);
}

std::optional<FlowImporter::Import> FlowImporter::take_waiting(const nw_tuple &tuple)
{
	auto node = waiting_.extract(tuple);
	if (!node)
		return {};
	retries_.erase(node.mapped().retry);
	waiting_bytes_ -= sizeof(Import) + node.mapped().record.inspection.metadata.chain.size();
	return std::move(node.mapped());
}

void FlowImporter::remove(std::uint32_t index, std::uint64_t now_ns)
{
	is_removing_ = true;
	table_.flows.remove(index, now_ns);
	is_removing_ = false;
}

void FlowImporter::refuse(std::string_view why)
{
	table_.status.set_refused_flows(table_.status.refused_flows() + 1);
	table_.status.set_last_refusal(std::string(why));
}

} // namespace neuwerk::dataplane
