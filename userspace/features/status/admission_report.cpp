// Renders the poller's AdmissionStatus with the names of the source groups.
#include "features/status/admission_report.h"

#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "controller/policy/policy_controller.h"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t named_source_limit_count = 3; // in the check
// A source has a series from this many flows or this part of the capacity, so that labels rarely change.
constexpr std::uint64_t exported_flow_count = 1000, exported_share = 100;

constexpr struct Resource {
	const char *name;
	std::string_view verdict, reached;
} admission_resources[] = {
	{"flows", "dropped_table_full", "its share of the flow table"},
	{"ports", "dropped_no_port", "its share of the NAT ports"},
	{"rate", "dropped_poller_busy", "its share of the new-flow rate"},
	{"limit", "dropped_over_limit", "a limit in dataplane.admission"},
};

// `cause` is the name of a resource, or its verdict.
std::string describe_throttled(const std::string &source, const std::string &group, const std::string &cause,
			       const std::string &remote)
{
	std::string_view reached = "a limit";
	for (const Resource &resource : admission_resources)
		if (cause == resource.name || cause == resource.verdict)
			reached = resource.reached;
	return text(source, group.empty() ? "" : text(" (", group, ')'), " has reached ", reached,
		    remote.empty() ? "" : ", last towards ", remote);
}

std::uint64_t refused_packets(const v1::AdmissionStatus &status, const Resource &resource)
{
	const auto found = status.refused_packets().find(resource.name);
	return found == status.refused_packets().end() ? 0 : found->second;
}

AdmissionReport::GroupName group_names_of(std::optional<policy::CompiledPolicy> compiled)
{
	return [compiled = std::move(compiled)](std::uint32_t group) -> std::string {
		if (group == NW_TARGET_GROUP)
			return shared_group_name;
		return compiled ? std::string(compiled->group_name({group, NW_NO_RULE}))
				: "(an earlier policy)";
	};
}

// Several groups can have one name, and Prometheus rejects a series that appears twice.
void add_summed(MetricsPage &page, const std::map<Labels, std::uint64_t> &series)
{
	for (const auto &[labels, value] : series)
		page.add(static_cast<double>(value), labels);
}

} // namespace

AdmissionReport::AdmissionReport(const v1::AdmissionStatus &status, GroupName group_name)
    : status_(status), group_name_(std::move(group_name))
{
}

AdmissionReport::AdmissionReport(const v1::AdmissionStatus &status, const Generations &generations)
    : AdmissionReport(status, group_names_of(generations.find(status.generation())))
{
}

Check AdmissionReport::check() const
{
	std::vector<v1::Throttled> all(status_.throttled().begin(), status_.throttled().end());
	std::ranges::stable_sort(all, std::greater(), &v1::Throttled::packets);
	std::string detail = all.empty() ? "no source is throttled" : "throttled in the last minute: ";
	for (std::size_t i = 0; i < all.size() && i < named_source_limit_count; i++)
		detail += text(i == 0 ? "" : "; ",
			       describe_throttled(all[i].address(), group_name_(all[i].group()),
						  all[i].resource(), ""));
	if (all.size() > named_source_limit_count)
		detail += "; neuwerkctl nat show lists more";
	return {.name = "admission", .ok = true, .detail = detail, .is_warning = !all.empty()};
}

boost::json::object AdmissionReport::to_json() const
{
	using boost::json::object;
	boost::json::array sources, groups, throttled;
	for (const v1::FlowUsage &each : status_.sources())
		sources.push_back(object{{"address", each.address()}, {"flows", each.flows()}});
	for (const v1::FlowUsage &each : status_.groups())
		groups.push_back(object{{"group_name", group_name_(each.group())}, {"flows", each.flows()}});
	for (const v1::Throttled &each : status_.throttled())
		throttled.push_back(object{{"resource", each.resource()},
					   {"address", each.address()},
					   {"group_name", group_name_(each.group())},
					   {"remote", each.remote()},
					   {"packets", each.packets()}});
	object refused;
	for (const Resource &resource : admission_resources)
		refused[resource.name] = refused_packets(status_, resource);
	return {{"flow_capacity", status_.flow_capacity()},
		{"evicted_flows", status_.evicted_flows()},
		{"sources", std::move(sources)},
		{"groups", std::move(groups)},
		{"throttled", std::move(throttled)},
		{"refused_packets", std::move(refused)}};
}

std::string AdmissionReport::to_metrics() const
{
	MetricsPage page;
	page.gauge("dp_admission_flow_capacity", static_cast<double>(status_.flow_capacity()),
		   "Flows that the sources share.");
	page.counter("dp_admission_evicted_flows_total", status_.evicted_flows(),
		     "Unanswered flows that were removed to make room for another source.");
	page.family("dp_admission_refused_packets_total", MetricType::counter,
		    "First packets that a fair share or a limit refused.");
	for (const Resource &resource : admission_resources)
		page.add(static_cast<double>(refused_packets(status_, resource)),
			 {{"resource", resource.name}});

	std::map<Labels, std::uint64_t> sources, groups, throttled;
	for (const v1::FlowUsage &each : status_.sources())
		if (each.flows() >= exported_flow_count ||
		    each.flows() * exported_share >= status_.flow_capacity())
			sources[Labels{{"source", each.address()}}] += each.flows();
	for (const v1::FlowUsage &each : status_.groups())
		groups[Labels{{"source_group", group_name_(each.group())}}] += each.flows();
	for (const v1::Throttled &each : status_.throttled())
		throttled[Labels{{"resource", each.resource()},
				 {"source", each.address()},
				 {"source_group", group_name_(each.group())}}] += each.packets();
	if (throttled.empty())
		throttled[Labels()] = 0;
	page.family("dp_admission_source_flows", MetricType::gauge,
		    "Flows of the ten heaviest sources that have 1,000 flows or 1% of the capacity.");
	add_summed(page, sources);
	page.family("dp_admission_group_flows", MetricType::gauge,
		    "Flows of the ten heaviest source groups.");
	add_summed(page, groups);
	page.family("dp_admission_throttled_packets", MetricType::gauge,
		    "Refused packets of the sources that were throttled in the last minute, ten for each "
		    "resource.");
	add_summed(page, throttled);
	return page.text();
}

std::string throttle_warning(const v1::Event &event)
{
	return text("new flows are dropped: ",
		    describe_throttled(
			    event.source_address(), event.group_name(), event.verdict(),
			    event.verdict() == "dropped_poller_busy" ? "" : event.destination_address()),
		    "; see neuwerkctl nat show");
}

} // namespace neuwerk::daemon
