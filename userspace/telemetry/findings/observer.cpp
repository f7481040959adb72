// The observer: what arrives is summed up in memory under one lock, and written in one transaction under
// another.
#include "telemetry/findings/observe.h"

#include "base/address.h"
#include "base/log.h"
#include "base/text.h"
#include "path/inspect.h"
#include "telemetry/events/traffic_events.h"
#include "telemetry/findings/audit_store.h"
#include "telemetry/findings/client_lookups.h"
#include "telemetry/findings/finding.h"
#include "telemetry/findings/wiretap.h"

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>

namespace neuwerk::observe {

namespace {

constexpr std::int64_t hour_ms = 3'600'000;

using Pending = std::unordered_map<std::string, Finding>; // by dedup key
using Hits = std::map<std::pair<std::string, std::int64_t>, std::uint64_t>;

// XDP counts packets by these: destination, protocol, port, kind, generation, group and rule.
using Counter = std::tuple<Address, std::uint8_t, std::uint16_t, std::uint8_t, std::uint32_t, std::uint32_t,
			   std::uint32_t>;

Counter counter_of(const dataplane::TrafficEvent &event)
{
	const model::Packet &packet = event.packet;
	return {packet.destination, packet.protocol, packet.destination_port, event.kind, event.generation,
		event.group,        event.rule};
}

bool is_denial(std::uint8_t kind)
{
	return kind == NW_EVENT_denied || kind == NW_EVENT_audited || kind == NW_EVENT_flow_denied ||
	       kind == NW_EVENT_no_port || kind == NW_EVENT_table_full;
}

std::string type_of(const dataplane::TrafficEvent &event)
{
	if (event.verdict == NW_VERDICT_dropped_blocked)
		return "blocked";
	if (event.kind == NW_EVENT_no_port)
		return "nat_exhausted";
	if (event.is_tls_denial())
		return "tls_deny";
	if (event.kind == NW_EVENT_table_full)
		return "admission_deny";
	return event.is_icmp() ? "icmp_deny" : "l4_deny";
}

} // namespace

struct Observer::State {
	explicit State(const Options &given)
	    : options(given), path(given.directory + "/audit.db"), wiretap(given.node_id, given.name_for)
	{
	}

	Options options;
	std::string path;
	Wiretap wiretap;
	ClientLookups lookups;
	std::mutex pending_mutex;
	Pending pending;
	Hits hits;
	std::multimap<Counter, Finding> samples; // with a name, whose packets are not counted yet
	std::mutex store_mutex;                  // taken before pending_mutex where both are
	std::optional<AuditStore> store;
	std::mutex missing_mutex; // The readiness check takes only this one, so it never waits for the disk.
	std::string missing;      // why there is none; written under both mutexes
	bool is_damaged = false;  // a question met a bad page
	std::atomic<bool> records_findings = true;
	std::atomic<std::uint64_t> lost = 0;
	std::atomic<std::uint64_t> transactions = 0;

	[[nodiscard]] Finding finding_of(const dataplane::TrafficEvent &event, std::uint64_t count,
					 std::int64_t now_s) const;
	void add(const Finding &finding);
	[[nodiscard]] Finding finding_of(const NameDenial &denial) const;
	[[nodiscard]] std::vector<std::string> audited_names(const dataplane::TrafficEvent &event);
	Finding add_packets(const dataplane::TrafficEvent &event, std::uint64_t count, std::int64_t now_s);
	void add_sample(const dataplane::TrafficEvent &event, std::int64_t now_s);
	void add_count(const dataplane::TrafficEvent &last, std::uint64_t count, std::int64_t now_s);
	void hit(const std::string &group, std::uint64_t count, std::int64_t now_ms);

	// With store_mutex held.
	[[nodiscard]] Result<> ensure_store();
	[[nodiscard]] Result<> set_aside(const Error &damage);
	void note(ErrorKind kind)
	{
		is_damaged = is_damaged || kind == ErrorKind::corrupt;
	}
	template <typename Question>
	[[nodiscard]] auto ask(const Question &question) -> decltype(question(*store))
	{
		const std::scoped_lock lock(store_mutex);
		if (!store)
			return fail(ErrorKind::unavailable, missing);
		auto answer = question(*store);
		if (!answer)
			note(answer.error().kind);
		return answer;
	}
};

// Under a name that tells its time: what is readable of it is the administrator's.
Result<> Observer::State::set_aside(const Error &damage)
{
	store.reset();
	is_damaged = false;
	const auto aside = storage::set_aside(path, options.now_ms());
	if (!aside)
		return std::unexpected(aside.error());
	log::warning(text(damage.what, ": set aside as ", *aside, "; findings and telemetry start empty"));
	return {};
}

Result<> Observer::State::ensure_store()
{
	if (store)
		return {};
	auto opened = AuditStore::open(path, options.audit_limit_bytes);
	const bool is_of_no_use =
		!opened && (opened.error().kind == ErrorKind::corrupt ||
			    opened.error().kind == ErrorKind::conflict); // a newer version's
	if (is_of_no_use) {
		const auto aside = set_aside(opened.error());
		opened = aside ? AuditStore::open(path, options.audit_limit_bytes)
			       : std::unexpected(aside.error());
	}
	std::unique_lock lock(missing_mutex);
	missing = opened ? "" : opened.error().what;
	lock.unlock();
	if (!opened)
		return std::unexpected(opened.error());
	store.emplace(std::move(*opened));
	return {};
}

// The address of a pod may soon belong to another one, so the name is recorded now.
static std::vector<std::string> workloads_of(const Options &options, const Address &client, Instant time)
{
	std::string workload = options.workload_of ? options.workload_of(client, time) : "";
	return workload.empty() ? std::vector<std::string>() : std::vector{std::move(workload)};
}

Finding Observer::State::finding_of(const dataplane::TrafficEvent &event, std::uint64_t count,
				    std::int64_t now_s) const
{
	Finding finding{};
	finding.type = type_of(event);
	if (options.policy_of)
		std::tie(finding.revision, finding.policy_id, finding.enforced_since) =
			options.policy_of(event.generation);
	finding.source_group = event.group_name;
	finding.dst_ip = format_address(event.packet.destination);
	if (finding.type == "icmp_deny" || (finding.type == "blocked" && event.is_icmp())) {
		finding.icmp_type = event.packet.icmp_type;
		finding.icmp_code = event.packet.icmp_code;
	} else {
		finding.dst_port = event.packet.destination_port;
	}
	finding.proto = event.packet.protocol;
	finding.first_seen_s = finding.last_seen_s = now_s;
	finding.count = count;
	finding.node_ids = {options.node_id};
	finding.rule = event.rule_name;
	finding.sample_src_ips = {format_address(event.packet.source)};
	finding.sample_workloads = workloads_of(options, event.packet.source, telemetry::start_of(event));
	finding.audited = event.is_audited();
	if (event.kind == NW_EVENT_tls_denied) {
		finding.reason = event.reason;
		const std::string request = text(event.method, event.path.empty() ? "" : " ", event.path);
		if (event.path.starts_with('/'))
			finding.sample_requests = {request};
		finding.detail =
			text(request, request.empty() || event.detail.empty() ? "" : ": ", event.detail);
	}
	if (options.hint_for && finding.type == "l4_deny" &&
	    (finding.audited || nw_is_policy_denial(static_cast<nw_verdict>(event.verdict))))
		finding.detail = options.hint_for(event.packet);
	if (event.verdict == NW_VERDICT_dropped_asymmetric)
		finding.detail = "the request took another router, and only the reply came here: set "
				 "match.asymmetric on the rule";
	if (!event.server_name.empty())
		finding.sni = event.server_name;
	// A denied or unreadable server name must not appear under the allowed name of its address.
	if (finding.type == "tls_deny" && (!finding.sni || !finding.audited))
		return finding;
	telemetry::Hostname name{event.server_name, telemetry::NameSource::observed};
	if (!finding.sni || finding.type == "tls_deny")
		name = options.name_for ? options.name_for(event) : telemetry::Hostname();
	if (!name.text.empty())
		finding.fqdn = name.text;
	if (name.is_own())
		finding.fqdn_resolved_by = finding.sample_src_ips;
	return finding;
}

// A key that does not fit any more is lost; a known one never is.
void Observer::State::add(const Finding &finding)
{
	const std::string key = dedup_key(finding);
	const std::scoped_lock lock(pending_mutex);
	if (const auto known = pending.find(key); known != pending.end())
		merge(known->second, finding);
	else if (pending.size() < pending_limit_count)
		pending.emplace(key, finding);
	else
		lost += finding.count;
}

// Returns the names for which the client may have opened an audited connection.
std::vector<std::string> Observer::State::audited_names(const dataplane::TrafficEvent &event)
{
	const model::Packet &packet = event.packet;
	const ClientLookups::Connection connection{packet.source, packet.destination,
						   std::uint32_t{packet.protocol} << 16 |
							   packet.destination_port};
	lookups.watch(connection.client);
	// A sample has the time of its packet. A count follows up to a second later, and takes the sample's
	// name.
	if (event.time_ns != 0)
		return lookups.names_for(connection, telemetry::start_of(event));
	std::string name = lookups.likely_name_for(connection, std::chrono::steady_clock::now());
	return name.empty() ? std::vector<std::string>() : std::vector{std::move(name)};
}

// Adds a finding for each possible name, and returns the most likely one.
Finding Observer::State::add_packets(const dataplane::TrafficEvent &event, std::uint64_t count,
				     std::int64_t now_s)
{
	Finding finding = finding_of(event, count, now_s);
	std::vector<std::string> names =
		event.kind == NW_EVENT_audited ? audited_names(event) : std::vector<std::string>();
	if (finding.sni)
		names.clear();
	if (names.empty())
		add(finding);
	for (std::string &name : names) {
		finding.fqdn = std::move(name);
		finding.fqdn_resolved_by = finding.sample_src_ips;
		add(finding);
	}
	return finding;
}

void Observer::State::add_sample(const dataplane::TrafficEvent &event, std::int64_t now_s)
{
	Finding finding = add_packets(event, 0, now_s);
	finding.count = 1;
	const std::scoped_lock lock(pending_mutex);
	if (!finding.fqdn_resolved_by.empty() && samples.size() < sample_limit_count)
		samples.emplace(counter_of(event), std::move(finding));
}

// One count covers all names of an address, so the samples since the last flush divide it.
void Observer::State::add_count(const dataplane::TrafficEvent &last, std::uint64_t count, std::int64_t now_s)
{
	std::vector<Finding> sampled;
	std::unique_lock lock(pending_mutex);
	for (auto [each, end] = samples.equal_range(counter_of(last)); each != end && sampled.size() < count;)
		sampled.push_back(std::move(samples.extract(each++).mapped()));
	lock.unlock();
	for (const Finding &finding : sampled)
		add(finding);
	if (sampled.empty() || sampled.size() < count)
		add_packets(last, count - sampled.size(), now_s);
}

void Observer::State::hit(const std::string &group, std::uint64_t count, std::int64_t now_ms)
{
	const std::pair key{group, now_ms / hour_ms};
	const std::scoped_lock lock(pending_mutex);
	if (const auto known = hits.find(key); known != hits.end())
		known->second += count;
	else if (hits.size() < group_limit_count)
		hits.emplace(key, count);
	else
		lost += count;
}

Observer::Observer(std::unique_ptr<State> state) : state_(std::move(state)) {}

std::unique_ptr<Observer> Observer::open(const Options &options)
{
	auto state = std::make_unique<State>(options);
	(void)state->ensure_store(); // missing() says why not
	return std::unique_ptr<Observer>(new Observer(std::move(state)));
}

Observer::~Observer()
{
	(void)flush(); // nobody is left to hear that it failed
}

void Observer::on_event(const dataplane::TrafficEvent &event, std::uint64_t count)
{
	const std::int64_t now_ms = state_->options.now_ms();
	if (event.kind == NW_EVENT_flow_started) {
		state_->hit(event.group_name, count, now_ms);
		state_->wiretap.flow_started(event, now_ms);
	} else if (event.kind == NW_EVENT_flow_ended) {
		state_->wiretap.flow_ended(event, now_ms);
	} else if (!state_->records_findings) {
		return;
	} else if (event.is_tls_denial()) {
		state_->add(state_->finding_of(event, 1, now_ms / 1000));
	} else if (is_denial(event.kind)) {
		// Only adds a source to a finding that on_denied counts, within the same second or so.
		state_->add_sample(event, now_ms / 1000);
	}
}

void Observer::on_proxied(std::string_view group, std::uint64_t count)
{
	state_->hit(std::string(group), count, state_->options.now_ms());
}

void Observer::on_denied(const dataplane::TrafficEvent &last, std::uint64_t packet_count)
{
	const std::int64_t now_ms = state_->options.now_ms();
	if (state_->records_findings)
		state_->add_count(last, packet_count, now_ms / 1000);
	if (last.verdict == NW_VERDICT_dropped_blocked) // No source group has decided on it.
		return;
	if (last.kind == NW_EVENT_denied ||
	    last.kind == NW_EVENT_flow_denied) // an audited packet began a flow: its hit
		state_->hit(last.group_name, packet_count, now_ms);
}

Finding Observer::State::finding_of(const NameDenial &denial) const
{
	Finding finding{.type = "dns_deny",
			.source_group = std::string(denial.group),
			.hostname = std::string(denial.name),
			.query_type = denial.query_type,
			.count = 1,
			.node_ids = {options.node_id},
			.rule = std::string(denial.rule),
			.sample_src_ips = {format_address(denial.client)},
			.audited = denial.is_audited,
			.sample_workloads = workloads_of(options, denial.client, Instant::max())};
	finding.first_seen_s = finding.last_seen_s = options.now_ms() / 1000;
	if (denial.server_port != 0)
		finding.sample_ports = {denial.server_port};
	if (options.policy_of)
		std::tie(finding.revision, finding.policy_id, finding.enforced_since) =
			options.policy_of(denial.generation);
	return finding;
}

void Observer::on_name_denied(const NameDenial &denial)
{
	if (state_->records_findings)
		state_->add(state_->finding_of(denial));
}

void Observer::on_answer(const NameDenial &query, std::span<const Address> addresses)
{
	if (!state_->records_findings || addresses.empty())
		return;
	if (query.is_audited)
		state_->lookups.watch(query.client);
	const Instant now = std::chrono::steady_clock::now(); // the clock of Event.time_ns
	for (const Address &address : addresses)
		state_->lookups.add(query.client, address, query.name, now);
	if (!query.is_audited || addresses.front().is_ipv4() != query.client.is_ipv4())
		return;
	Finding finding = state_->finding_of(query);
	finding.count = 0;
	finding.resolved_ip = format_address(addresses.front());
	state_->add(finding);
}

void Observer::record_findings(bool is_on)
{
	state_->records_findings = is_on;
}

void Observer::on_flow(const v1::Flow &flow)
{
	state_->wiretap.flow_stands(flow, state_->options.now_ms());
}

bool Observer::is_tapped() const
{
	return state_->wiretap.is_tapped();
}

std::shared_ptr<Observer::WiretapFeed> Observer::tap()
{
	return state_->wiretap.tap();
}

Result<> Observer::flush()
{
	const std::scoped_lock store_lock(state_->store_mutex);
	if (state_->is_damaged)
		if (auto aside = state_->set_aside({ErrorKind::corrupt, state_->path + ": a damaged page"});
		    !aside)
			return aside;
	if (auto opened = state_->ensure_store(); !opened)
		return opened;
	Pending pending;
	Hits hits;
	{
		const std::scoped_lock lock(state_->pending_mutex);
		pending.swap(state_->pending);
		hits.swap(state_->hits);
		state_->samples.clear();
	}
	if (pending.empty() && hits.empty())
		return {};
	std::vector<Finding> findings;
	findings.reserve(pending.size());
	for (auto &[key, finding] : pending)
		findings.push_back(std::move(finding));
	std::vector<HourlyHits> hourly;
	for (const auto &[key, count] : hits)
		hourly.push_back({.group = key.first, .hour = key.second, .count = count});
	const std::int64_t hour = state_->options.now_ms() / hour_ms;
	auto written = state_->store->write(findings, hourly, hour - telemetry_hours + 1);
	if (written) {
		state_->transactions++;
		return {};
	}
	state_->note(written.error().kind);
	for (const Finding &finding : findings)
		state_->add(finding);
	const std::scoped_lock lock(state_->pending_mutex);
	for (const auto &[key, count] : hits)
		state_->hits[key] += count;
	return written;
}

std::string Observer::missing() const
{
	const std::scoped_lock lock(state_->missing_mutex);
	return state_->missing;
}

Result<std::vector<Finding>> Observer::findings(const FindingQuery &query) const
{
	return state_->ask([&](AuditStore &store) { return store.findings(query); });
}

Result<std::vector<GroupHits>> Observer::telemetry() const
{
	return state_->ask([&](AuditStore &store) { return store.hits(state_->options.now_ms() / hour_ms); });
}

Result<std::uint64_t> Observer::finding_count() const
{
	return state_->ask([](AuditStore &store) { return store.finding_count(); });
}

std::uint64_t Observer::lost_count() const
{
	return state_->lost;
}

std::uint64_t Observer::transaction_count() const
{
	return state_->transactions;
}

} // namespace neuwerk::observe
