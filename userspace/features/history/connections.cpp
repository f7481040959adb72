// Follows each flow by its addresses and ports, and moves its amounts between records.
#include "features/history/connections.h"

namespace neuwerk::daemon {

namespace {

using history::NameSource, history::Verdict;

// Two processes stamp the events of a connection, and a scan only knows its age.
constexpr std::int64_t slack_ms = 1000;

bool shows_name(const history::Record &record)
{
	return record.hostname_source == NameSource::observed;
}

void set_name(history::Record &record, const std::string &server_name)
{
	record.hostname = server_name;
	record.hostname_source = NameSource::observed;
}

} // namespace

// A flow that had ended by `time_ms` is an earlier one with the same ports.
ConnectionHistory::Tracked *ConnectionHistory::find(const Key &key, std::int64_t time_ms)
{
	const auto scanned = scanned_.find(key);
	Tracked *flow = scanned != scanned_.end() ? &scanned->second : recent_.find(key);
	if (!flow || time_ms - slack_ms > (flow->is_early ? flow->start_ms + handshake_ms : flow->end_ms))
		return nullptr;
	return flow;
}

void ConnectionHistory::track(const Key &key, Tracked flow)
{
	scanned_.erase(key);
	recent_.put(key, std::move(flow));
}

// The previous neuwerkd has recorded the bytes that a flow had until then.
ConnectionHistory::Tracked ConnectionHistory::adopt(const Reading &flow) const
{
	const bool is_inherited = flow.start_ms < since_ms_;
	return {.start_ms = flow.start_ms,
		.bytes_out = is_inherited ? flow.bytes_out : 0,
		.bytes_in = is_inherited ? flow.bytes_in : 0};
}

// `verdict` has counted the connection already.
void ConnectionHistory::replace(Tracked &flow, Handle verdict)
{
	if (!verdict || !flow.entry)
		return;
	aggregator_.add_to(flow.entry, {-1});
	aggregator_.move(flow.entry, verdict, {0, flow.amounts.bytes_out, flow.amounts.bytes_in});
	flow.entry = std::move(verdict);
	flow.latest = nullptr;
}

void ConnectionHistory::rename(Tracked &flow, const Key &key, const std::string &server_name)
{
	const bool is_first = flow.name_hash == 0;
	flow.name_hash = std::hash<std::string>()(server_name);
	if (!is_first || !flow.entry || flow.entry->record.is_aggregate || shows_name(flow.entry->record))
		return;
	history::Record named = aggregator_.record_of(flow.entry);
	named.position.time_ms = flow.start_ms;
	const bool is_other_name = named.hostname != server_name;
	set_name(named, server_name);
	if (is_other_name)
		set_rule_(named, key, flow.generation);
	named.amounts = flow.amounts;
	flow.entry = aggregator_.correct(flow.entry, named);
}

// If another name has passed, as in an earlier request, the connection was allowed.
void ConnectionHistory::apply_denial(Tracked &flow)
{
	Handle denial = std::exchange(flow.denial, nullptr);
	if (denial &&
	    (flow.name_hash == 0 || flow.name_hash == std::hash<std::string>()(denial->record.hostname)))
		replace(flow, std::move(denial));
}

void ConnectionHistory::on_start(Event start)
{
	set_rule_(start.record, start.key, start.generation);
	const std::scoped_lock lock(mutex_);
	const std::int64_t time_ms = start.record.position.time_ms;
	const Tracked *known = find(start.key, time_ms);
	Tracked flow = known && known->is_early && known->generation == start.generation ? *known : Tracked();
	flow.start_ms = time_ms;
	flow.generation = start.generation;
	flow.is_early = false;
	if (!flow.entry)
		flow.entry = aggregator_.add(start.record);
	if (shows_name(start.record))
		rename(flow, start.key, start.record.hostname);
	track(start.key, std::move(flow));
}

// The first packet and the server name of one connection can both be audited.
void ConnectionHistory::on_audited(Event audited)
{
	history::Record &record = audited.record;
	const std::scoped_lock lock(mutex_);
	Tracked *flow = find(audited.key, record.position.time_ms);
	if (!flow)
		return track(audited.key, {.start_ms = record.position.time_ms,
					   .generation = audited.generation,
					   .is_early = true,
					   .entry = aggregator_.add(record)});
	const history::Record *known = flow->entry ? &flow->entry->record : nullptr;
	if (!known && flow->is_early && flow->generation == audited.generation) {
		flow->entry = aggregator_.add(record);
		return;
	}
	if (!known || flow->generation != audited.generation ||
	    (shows_name(record) && shows_name(*known) && record.hostname != known->hostname)) {
		aggregator_.add(record);
		return;
	}
	if (shows_name(*known))
		set_name(record, known->hostname);
	if (known->verdict == Verdict::allowed ||
	    (known->verdict == Verdict::audited && shows_name(record) && !shows_name(*known)))
		replace(*flow, aggregator_.add(record));
}

void ConnectionHistory::on_denied(const Event &denied, Denial kind)
{
	const std::int64_t time_ms = denied.record.position.time_ms;
	Handle denial = aggregator_.add(denied.record);
	const std::scoped_lock lock(mutex_);
	Tracked *flow = find(denied.key, time_ms);
	if (!flow && kind == Denial::of_name)
		track(denied.key, {.start_ms = time_ms,
				   .generation = denied.generation,
				   .is_early = true,
				   .was_denied = true,
				   .denial = denial});
	if (!flow || time_ms < flow->start_ms - (kind == Denial::of_name ? slack_ms : 0) ||
	    std::exchange(flow->was_denied, true))
		return;
	if (kind == Denial::of_open_flow || flow->generation != denied.generation ||
	    time_ms > flow->start_ms + handshake_ms)
		return;
	flow->denial = std::move(denial);
	if (flow->has_ended())
		apply_denial(*flow);
}

// Returns the record for further bytes of a long flow. It keeps the verdict and the inferred name of the
// start, because the client may since have resolved another name to the address.
std::optional<history::Record> ConnectionHistory::continuation(const Tracked &flow,
							       const Describe &describe) const
{
	const Handle &model = flow.latest && !flow.latest->record.is_aggregate ? flow.latest : flow.entry;
	if (!model || model->record.is_aggregate)
		return describe ? std::optional(describe()) : std::nullopt;
	history::Record record = aggregator_.record_of(model);
	if (describe && record.verdict == Verdict::allowed) {
		history::Record now = describe();
		record.group = std::move(now.group);
		record.rule = std::move(now.rule);
	}
	return record;
}

void ConnectionHistory::read(Tracked &flow, const Reading &reading, const Describe &describe)
{
	if (!reading.server_name.empty())
		rename(flow, reading.key, reading.server_name);
	apply_denial(flow);
	const history::Amounts more{0, std::max<std::int64_t>(reading.bytes_out - flow.bytes_out, 0),
				    std::max<std::int64_t>(reading.bytes_in - flow.bytes_in, 0)};
	if (more == history::Amounts())
		return;
	if (flow.entry && reading.last_packet_ms - flow.start_ms < long_flow_ms) {
		flow.amounts += more;
		aggregator_.add_to(flow.entry, more, reading.last_packet_ms);
	} else if (auto record = continuation(flow, describe)) {
		if (!reading.server_name.empty())
			set_name(*record, reading.server_name);
		record->position = {reading.last_packet_ms};
		record->amounts = more;
		flow.latest = aggregator_.add(*record);
	} else {
		return;
	}
	flow.bytes_out += more.bytes_out;
	flow.bytes_in += more.bytes_in;
}

// The flow stays known, because its verdict may still arrive, and a running scan may have read it before.
void ConnectionHistory::on_end(const Reading &flow, std::int64_t end_ms, const Describe &describe)
{
	const std::scoped_lock lock(mutex_);
	Tracked *known = find(flow.key, flow.start_ms);
	const bool is_known = known && !known->is_early && !known->has_ended();
	Tracked adopted = adopt(flow);
	Tracked &ended = is_known ? *known : adopted;
	read(ended, flow, describe);
	ended.end_ms = end_ms;
	const bool is_short = flow.last_packet_ms - ended.start_ms < long_flow_ms;
	if (!is_known || (is_short && scanned_.contains(flow.key)))
		track(flow.key, ended);
}

void ConnectionHistory::on_open(const Reading &flow, const Describe &describe)
{
	const std::scoped_lock lock(mutex_);
	Tracked *known = find(flow.key, flow.start_ms);
	if (known && known->is_early)
		known = nullptr;
	if (known && (known->has_ended() || flow.start_ms + handshake_ms < known->start_ms))
		return;
	const bool is_long = flow.last_packet_ms - flow.start_ms >= long_flow_ms;
	if (!known && !is_long && flow.start_ms >= since_ms_) // Its start may be on the way.
		return;
	if (!known || !scanned_.contains(flow.key)) {
		if (scanned_.size() >= scanned_limit_count / (is_long ? 1 : 4))
			return;
		known = &(scanned_[flow.key] = known ? std::move(*known) : adopt(flow));
		recent_.erase(flow.key);
	}
	known->scans_since_seen = 0;
	read(*known, flow, describe);
}

void ConnectionHistory::end_scan()
{
	constexpr int unseen_limit_count = 3; // Until then, the end of the flow may still arrive.
	const std::scoped_lock lock(mutex_);
	for (auto &[key, flow] : scanned_)
		flow.scans_since_seen++;
	std::erase_if(scanned_,
		      [](const auto &each) { return each.second.scans_since_seen > unseen_limit_count; });
}

bool ConnectionHistory::is_scanned(const Key &key)
{
	const std::scoped_lock lock(mutex_);
	return scanned_.contains(key);
}

} // namespace neuwerk::daemon
