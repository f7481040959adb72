// Tests the check, the JSON and the metrics of admission.
#include "features/status/admission_report.h"

#include <boost/json.hpp>
#include <doctest/doctest.h>

using namespace neuwerk;
using neuwerk::daemon::AdmissionReport;

namespace {

struct Admitted {
	v1::AdmissionStatus status;
	AdmissionReport report{
		status, [](std::uint32_t group) { return std::string(group == 0 ? "a\"b" : "default"); }};

	void throttle(const char *address, const char *resource, std::uint64_t packets)
	{
		v1::Throttled &entry = *status.add_throttled();
		entry.set_address(address);
		entry.set_resource(resource);
		entry.set_remote("198.51.100.7:53");
		entry.set_packets(packets);
	}
	[[nodiscard]] bool exports(const std::string &words) const
	{
		return report.to_metrics().contains(words);
	}
};

} // namespace

TEST_CASE_FIXTURE(Admitted, "the admission check stays ok, and names the three most refused sources")
{
	CHECK_FALSE(report.check().is_warning);
	throttle("10.0.0.1", "flows", 1);
	throttle("10.0.0.2", "ports", 20);
	throttle("10.0.0.3", "rate", 30);
	throttle("10.0.0.4", "limit", 10);
	const auto check = report.check();
	CHECK(check.ok);
	CHECK(check.is_warning);
	CHECK(check.detail == "throttled in the last minute: "
			      "10.0.0.3 (a\"b) has reached its share of the new-flow rate; "
			      "10.0.0.2 (a\"b) has reached its share of the NAT ports; "
			      "10.0.0.4 (a\"b) has reached a limit in dataplane.admission; "
			      "neuwerkctl nat show lists more");
}

TEST_CASE_FIXTURE(Admitted, "admission metrics omit light sources and repeat no series")
{
	CHECK(exports("\ndp_admission_throttled_packets 0\n"));
	CHECK(exports("dp_admission_refused_packets_total{resource=\"rate\"} 0\n"));
	status.set_flow_capacity(1000);
	for (const std::uint32_t flows : {10, 9}) {
		v1::FlowUsage &source = *status.add_sources();
		source.set_address("10.0.0." + std::to_string(flows));
		source.set_group(flows);
		source.set_flows(flows);
		*status.add_groups() = source;
	}
	throttle("10.0.0.2", "ports", 20);
	CHECK(exports("dp_admission_source_flows{source=\"10.0.0.10\"} 10\n"));
	CHECK_FALSE(exports("10.0.0.9"));
	CHECK(exports("dp_admission_group_flows{source_group=\"default\"} 19\n"));
	CHECK(exports(R"({resource="ports",source="10.0.0.2",source_group="a\"b"} 20)"));
}

TEST_CASE_FIXTURE(Admitted, "admission JSON names groups, and counts every resource")
{
	throttle("10.0.0.2", "ports", 20);
	(*status.mutable_refused_packets())["ports"] = 21;
	const auto object = report.to_json();
	CHECK(object.at("throttled").at(0).at("group_name") == "a\"b");
	CHECK(boost::json::serialize(object.at("refused_packets")) ==
	      R"({"flows":0,"ports":21,"rate":0,"limit":0})");
}
