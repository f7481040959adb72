// Drains the denial counts and writes the findings.
#include "features/status/finding_collector.h"

#include "base/log.h"
#include "features/status/traffic_recorder.h"
#include "telemetry/events/traffic_events.h"

#include <utility>

namespace neuwerk::daemon {

FindingCollector::FindingCollector(Dependencies deps) : deps_(deps)
{
	telemetry::EventFeed &events = deps_.events;
	subscriptions_.push_back(events.subscribe<telemetry::LiveTraffic>(
		"findings", [this](const auto &live) { deps_.observer.on_event(live.event, live.count); }));
	subscriptions_.push_back(
		events.subscribe<telemetry::DeniedPackets>("findings", [this](const auto &denied) {
			deps_.observer.on_denied(denied.last, denied.count);
		}));
	subscriptions_.push_back(
		events.subscribe<telemetry::ProxiedConnections>("findings", [this](const auto &proxied) {
			deps_.observer.on_proxied(proxied.group, proxied.count);
		}));
}

FindingCollector::~FindingCollector()
{
	stop();
}

void FindingCollector::start()
{
	thread_.emplace().start(period, [this] { tick(false); });
}

void FindingCollector::stop()
{
	if (!thread_)
		return;
	thread_.reset();
	tick(true);
}

void FindingCollector::tick(bool is_last)
{
	round();
	if (deps_.traffic)
		deps_.traffic->tick(is_last);
}

void FindingCollector::round()
{
	const std::uint64_t overflow_packets = deps_.enforcer.drain_denials(
		std::bind_front(&telemetry::TrafficDecoder::add_denied, &deps_.decoder));
	uncounted_packets_ += overflow_packets;
	deps_.decoder.end_denial_round(overflow_packets);
	v1::ListFlowsRequest question;
	question.set_limit(observe::Observer::tapped_limit_count);
	if (deps_.observer.is_tapped())
		(void)deps_.poller.list_flows(question, [this](const v1::Flow &flow) {
			deps_.observer.on_flow(flow);
			return true;
		}); // Without a poller there are no flows to report.
	const auto flushed = deps_.observer.flush();
	// The same fault is logged once, not once a second.
	std::string error = flushed ? "" : flushed.error().what;
	if (!error.empty() && error != last_error_)
		log::error(error);
	last_error_ = std::move(error);
}

} // namespace neuwerk::daemon
