// Matches contacts and stored audit findings against the feeds, and saves the findings.
#include "features/threats/threats.h"

#include "base/json_fields.h"
#include "base/log.h"
#include "controller/component/metrics_page.h"
#include "store/records/records.h"
#include "features/dns/dns.h"
#include "features/status/status.h"
#include "telemetry/events/dns_events.h"
#include "telemetry/events/traffic_events.h"

#include <set>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

// A publisher's confidence in an entry replaces the severity of the feed.
std::string severity_of(const sets::FeedHit &hit)
{
	if (!hit.line.confidence)
		return hit.state->head.severity;
	constexpr std::array<std::uint8_t, 3> bounds{40, 70, 90};
	return std::string(
		api::severities.at(std::ranges::upper_bound(bounds, *hit.line.confidence) - bounds.begin()));
}

std::int64_t age_s(const feeds::Status &status, std::int64_t now_ms)
{
	return status.succeeded_ms == 0 ? 0 : std::max<std::int64_t>(now_ms - status.succeeded_ms, 0) / 1000;
}

std::uint64_t version_of(const sets::EnforcedFeeds &feeds)
{
	std::uint64_t version = 0;
	for (const auto &[feed, state] : feeds.states)
		version += state->head.severity.empty() ? 0 : state->head.version;
	return version;
}

// Both forms of the status have these members, and omit the unknown ones.
void add_times(json::object &view, const feeds::Status &status)
{
	for (const auto &[key, time_ms] : {std::pair("last_refresh_started_at", status.started_ms),
					   {"last_refresh_completed_at", status.finished_ms},
					   {"last_successful_refresh_at", status.succeeded_ms}})
		if (time_ms / 1000 > json_fields::integer_member(view, key).value_or(0))
			view[key] = time_ms / 1000;
	if (status.finished_ms != 0 && json_fields::text_member(view, "last_refresh_outcome") != "failed")
		view["last_refresh_outcome"] = !status.error.empty()        ? "failed"
					       : status.hold_reason.empty() ? "success"
									    : "skipped";
}

// Returns each client with the names that it resolved for a connection that audit mode let pass.
std::set<std::pair<std::string, std::string>> reached_names(const std::vector<observe::Finding> &findings)
{
	std::set<std::pair<std::string, std::string>> names;
	for (const observe::Finding &finding : findings)
		if (finding.audited && finding.dst_ip && finding.fqdn)
			for (const std::string &client : finding.fqdn_resolved_by)
				names.emplace(client, *finding.fqdn);
	return names;
}

} // namespace

Threats::Threats(Context &context, ClusterNode &cluster, NamedSets &sets, Feeds &feeds, Dns &dns,
		 Status &status)
    : context_(context), cluster_(cluster), sets_(sets), feeds_(feeds), dns_(dns), status_(status)
{
	telemetry::EventFeed &events = context.events;
	subscriptions_.push_back(
		events.subscribe<telemetry::QueriedName>("threats", [this](const auto &query) {
			if (sets_.tables().is_watched(query.name))
				enqueue({.name = std::string(query.name),
					 .group = std::string(query.group),
					 .client = query.client},
					1);
		}));
	subscriptions_.push_back(
		events.subscribe<telemetry::LiveTraffic>("threats", [this](const auto &live) {
			// Other denials are only samples here. DeniedPackets has their counts.
			if (live.event.kind == NW_EVENT_flow_started || live.event.is_tls_denial())
				check(live.event, live.count);
		}));
	subscriptions_.push_back(
		events.subscribe<telemetry::DeniedPackets>("threats", [this](const auto &denied) {
			if (denied.last.kind != NW_EVENT_audited) // An audited flow counts when it starts.
				check(denied.last, denied.count);
		}));
	subscriptions_.push_back(events.subscribe<telemetry::WatchedConnection>(
		"threats", [this](const auto &watched) { check(watched.event, 1); }));
}

void Threats::check(const dataplane::TrafficEvent &event, std::uint64_t count)
{
	const sets::SetTables tables = sets_.tables();
	const model::Packet &packet = event.packet;
	if (tables.is_watched(event.server_name) || tables.is_watched(packet.destination))
		enqueue({event.server_name, packet.destination, packet.protocol, packet.destination_port,
			 event.group_name, packet.source},
			count);
}

std::string Threats::path() const
{
	return context_.config.paths.state + "/threat-findings.json";
}

Result<> Threats::start(Phase phase)
{
	if (phase != Phase::serve)
		return {};
	auto saved =
		json_fields::object_of(context_.files.read(path()).value_or("")).value_or(json::object());
	if (saved["format"] == findings_format && saved["items"].is_array()) {
		const std::scoped_lock lock(mutex_);
		table_.restore(saved["items"].get_array());
	}
	settings_watch_ = cluster_.store().watch(std::string(records::key::settings),
						 [this](const auto &) { have_settings_changed_ = true; });
	thread_.emplace().start(tick_period, [this] { tick(); });
	return {};
}

void Threats::stop()
{
	settings_watch_.reset();
	if (!thread_)
		return;
	thread_->stop();
	save();
}

void Threats::enqueue(Contact contact, std::uint64_t count)
{
	const std::scoped_lock lock(queue_mutex_);
	if (queue_.size() < queue_limit_count || queue_.contains(contact))
		queue_[std::move(contact)] += count;
	else
		dropped_count_++;
}

// An event names the group that decided. After a block or the default policy, the client still has a group.
std::string Threats::group_of(const Contact &contact) const
{
	const auto active = dns_.active_rules();
	if (!active || !(contact.group.empty() || contact.group == "default"))
		return contact.group;
	return std::string(active->rules.group_name(active->rules.group_of(contact.client)));
}

std::vector<threats::Sighting> Threats::sightings_of(const Contact &contact) const
{
	const auto feeds = sets_.feeds();
	const std::int64_t now_s = context_.now_ms() / 1000;
	std::vector<threats::Sighting> sightings;
	const auto add = [&](const std::vector<sets::FeedHit> &hits, bool is_hostname) {
		std::vector<threats::FeedHit> listed;
		for (const sets::FeedHit &hit : hits)
			if (feeds->is_threat(*hit.state) &&
			    (listed.empty() || listed.back().feed != hit.feed) &&
			    (!contact.destination || hit.covers_port(contact.protocol, contact.port)))
				listed.push_back({hit.feed, severity_of(hit), std::string(hit.line.target),
						  hit.line.confidence});
		if (!listed.empty())
			sightings.push_back(
				{is_hostname ? contact.name
					     : format_address(contact.destination.value_or(Address())),
				 is_hostname,
				 !is_hostname          ? "l4"
				 : contact.destination ? "tls"
						       : "dns",
				 group_of(contact), format_address(contact.client),
				 sets_.selectors().workload_of(contact.client), std::move(listed), now_s,
				 now_s, 1});
	};
	add(feeds->find(contact.name), true);
	if (contact.destination)
		add(feeds->find(*contact.destination), false);
	return sightings;
}

void Threats::record(const threats::Sighting &sighting, const api::ThreatQuery &settings)
{
	const std::scoped_lock lock(mutex_);
	const bool is_backfill = !sighting.audit_link.empty();
	if (settings.silences.covers(sighting.indicator, sighting.is_hostname) ||
	    (is_backfill && table_.has_seen(sighting)))
		return;
	const std::size_t size_before = table_.size();
	table_.add(sighting, cluster_.node_id());
	is_saved_ = false;
	if (is_backfill && table_.size() == size_before)
		return;
	for (const threats::FeedHit &hit : sighting.hits) {
		auto &[all, alertable] =
			matches_[{sighting.is_hostname ? "hostname" : "ip", sighting.layer, hit.severity,
				  hit.feed, is_backfill ? "backfill" : "stream"}];
		all += sighting.count;
		alertable += threats::rank_of(hit.severity) >= threats::rank_of(settings.threshold)
				     ? sighting.count
				     : 0;
	}
}

// A list often names an address only after clients have tried to reach it.
void Threats::backfill(const api::ThreatQuery &settings)
{
	const Instant start = context_.clock.now();
	const auto earlier = status_.observer()
				     ->findings({.limit = backfill_limit_count})
				     .value_or(std::vector<observe::Finding>());
	const auto reached = reached_names(earlier);
	for (const observe::Finding &finding : earlier) {
		const auto destination = parse_address(finding.dst_ip.value_or(""));
		Contact contact{finding.hostname.value_or(finding.sni.value_or("")),
				destination ? std::optional(*destination) : std::nullopt,
				static_cast<std::uint8_t>(finding.proto.value_or(0)),
				static_cast<std::uint16_t>(finding.dst_port.value_or(0)),
				finding.source_group,
				{}};
		for (std::size_t sample = 0; sample < finding.sample_src_ips.size(); sample++) {
			const std::string &client = finding.sample_src_ips[sample];
			contact.client = parse_address(client).value_or(Address());
			for (threats::Sighting &sighting : sightings_of(contact)) {
				sighting.workload = sample < finding.sample_workloads.size()
							    ? finding.sample_workloads[sample]
							    : "";
				sighting.first_s = finding.first_seen_s;
				sighting.last_s = finding.last_seen_s;
				sighting.count = finding.count;
				sighting.audit_link = observe::dedup_key(finding);
				sighting.is_audited = finding.audited;
				sighting.is_reached =
					finding.audited &&
					(destination || reached.contains({client, contact.name}));
				record(sighting, settings);
			}
		}
	}
	const std::scoped_lock lock(mutex_);
	backfill_count_++;
	backfill_time_ += context_.clock.now() - start;
}

void Threats::tick()
{
	if (have_settings_changed_.exchange(false))
		settings_ = api::stored_threat_query(cluster_.store()).value_or(settings_);
	std::unique_lock lock(queue_mutex_);
	const auto contacts = std::exchange(queue_, {});
	lock.unlock();
	for (const auto &[contact, count] : contacts)
		for (threats::Sighting &sighting : sightings_of(contact)) {
			sighting.count = count;
			record(sighting, settings_);
		}
	const auto feeds = sets_.feeds();
	std::string digests;
	for (const auto &[feed, state] : feeds->states)
		digests += feeds->is_threat(*state) ? state->list->digest : "";
	if (std::exchange(backfilled_, digests) != digests && !digests.empty())
		backfill(settings_);
	if (context_.clock.now() >= save_due_)
		save();
}

void Threats::save()
{
	if (is_saved_)
		return;
	save_due_ = context_.clock.now() + save_period;
	std::unique_lock lock(mutex_);
	const json::object saved{{"format", findings_format}, {"items", table_.items()}};
	lock.unlock();
	const auto written = write_whole(context_.files, path(), json::serialize(saved));
	is_saved_ = written.has_value();
	if (!written)
		log::warning("threat findings are not saved: " + written.error().what);
}

json::array Threats::findings(const api::ThreatQuery &query) const
{
	std::unique_lock lock(mutex_);
	const json::array all = table_.items();
	lock.unlock();
	return threats::select(all, query);
}

json::object Threats::feed_status() const
{
	const auto enforced = sets_.feeds();
	json::object whole{{"snapshot_version", version_of(*enforced)}, {"feeds", json::array()}};
	std::int64_t updated_ms = 0;
	const auto all = feeds_.recent();
	for (const auto &[feed, status, revision] : *all) {
		if (feed.severity.empty())
			continue;
		json::object view{
			{"feed", feed.name},
			{"enabled", true},
			{"indicator_counts",
			 {{"hostname", status.enforced.name_count}, {"ip", status.enforced.network_count}}}};
		if (const auto state = enforced->states.find(feed.name);
		    state != enforced->states.end() && status.has_entries()) {
			updated_ms = std::max(updated_ms, state->second->head.updated_ms);
			view["snapshot_age_seconds"] = age_s(status, context_.now_ms());
		}
		add_times(view, status);
		add_times(whole, status);
		whole["feeds"].get_array().push_back(std::move(view));
	}
	if (updated_ms != 0)
		whole["snapshot_generated_at"] = updated_ms / 1000;
	return whole;
}

void Threats::add_routes(api::Routes &routes, api::Services &services)
{
	api::add_threats_routes(routes, services, *this);
}

// Every family has a sample, so that it exists without feeds too.
void Threats::add_feed_metrics(MetricsPage &page) const
{
	std::vector<feeds::StoredFeed> listed = *feeds_.recent();
	std::erase_if(listed, [](const feeds::StoredFeed &feed) { return feed.definition.severity.empty(); });
	const auto family = [&](std::string_view name, MetricType type, std::string_view help,
				const auto &add_feed) {
		page.family(name, type, help);
		for (const feeds::StoredFeed &feed : listed)
			add_feed(feed.definition.name, feed.status);
		if (listed.empty())
			page.add(0);
	};
	family("neuwerk_threat_feed_indicators", MetricType::gauge, "Entries of a threat feed",
	       [&](const std::string &feed, const feeds::Status &status) {
		       page.add(static_cast<double>(status.enforced.name_count),
				{{"feed", feed}, {"indicator_type", "hostname"}});
		       page.add(static_cast<double>(status.enforced.network_count),
				{{"feed", feed}, {"indicator_type", "ip"}});
	       });
	family("neuwerk_threat_feed_snapshot_age_seconds", MetricType::gauge,
	       "Time since a threat feed was last known to be current",
	       [&](const std::string &feed, const feeds::Status &status) {
		       page.add(static_cast<double>(age_s(status, context_.now_ms())), {{"feed", feed}});
	       });
	family("neuwerk_threat_feed_refresh_total", MetricType::counter, "Downloads of a threat feed",
	       [&](const std::string &feed, const feeds::Status &status) {
		       page.add(static_cast<double>(status.download_count - status.failed_download_count),
				{{"feed", feed}, {"outcome", "success"}});
		       page.add(static_cast<double>(status.failed_download_count),
				{{"feed", feed}, {"outcome", "failed"}});
	       });
	page.gauge("neuwerk_threat_cluster_snapshot_version", static_cast<double>(version_of(*sets_.feeds())),
		   "The sum of the versions of the enforced threat feeds");
}

void Threats::add_metrics(MetricsPage &page) const
{
	add_feed_metrics(page);
	const std::scoped_lock lock(mutex_, queue_mutex_);
	for (const bool is_alertable : {false, true}) {
		if (is_alertable)
			page.family("neuwerk_threat_alertable_matches_total", MetricType::counter,
				    "Matches at or above the alert threshold");
		else
			page.family("neuwerk_threat_matches_total", MetricType::counter,
				    "Queries, flows and denied packets that match a threat feed");
		for (const auto &[labels, counts] : matches_)
			page.add(static_cast<double>(counts.at(is_alertable ? 1 : 0)),
				 {{"indicator_type", labels[0]},
				  {"observation_layer", labels[1]},
				  {"severity", labels[2]},
				  {"feed", labels[3]},
				  {"match_source", labels[4]}});
		if (matches_.empty())
			page.add(0);
	}
	page.gauge("neuwerk_threat_findings_active", static_cast<double>(table_.size()),
		   "Threat findings that this node keeps");
	page.counter("neuwerk_threat_backfill_runs_total", backfill_count_,
		     "Comparisons of stored denials with a new version of the threat feeds");
	page.family("neuwerk_threat_backfill_duration_seconds", MetricType::histogram,
		    "The time that they took");
	page.add_histogram({}, backfill_count_, std::chrono::duration<double>(backfill_time_).count(), {});
	page.counter("neuwerk_threat_observation_enqueue_failures_total", dropped_count_,
		     "Matches that were dropped because too many arrived at once");
}

} // namespace neuwerk::daemon
