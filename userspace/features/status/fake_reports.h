// Provides reports for tests of routes. They refuse everything that a test does not override.
#pragma once

#include "api/handling/fake_appliance.h"
#include "features/status/status_routes.h"

namespace neuwerk::api {

class FakeReports : public FakeAppliance, public Reports {
public:
	// clang-format off
	std::string readiness(bool, bool &is_ready) override { is_ready = false; return "{}"; }
	Result<std::string> node_status() override { return refuse(); }
	Result<std::string> counters() override { return refuse(); }
	Result<std::string> flows(const FlowFilter &) override { return refuse(); }
	Result<std::string> nat() override { return refuse(); }
	Result<boost::json::object> stats_object() override { return refuse(); }
	std::optional<std::string> recent_stats() override { return std::nullopt; }
	Result<std::shared_ptr<StreamSource>> events() override { return refuse(); }
	Result<std::shared_ptr<StreamSource>> wiretap(const WiretapFilter &) override { return refuse(); }
	Result<std::string> audit_findings(const FindingFilter &) override { return refuse(); }
	Result<std::string> policy_telemetry() override { return refuse(); }
	Result<std::string> sysdump() override { return refuse(); }
	// clang-format on
};

// For a RouteFixture whose appliance is a FakeReports.
inline void add_diagnostics_routes(Routes &routes, Services &services)
{
	add_status_routes(routes, services, dynamic_cast<FakeReports &>(services.policies));
}

} // namespace neuwerk::api
