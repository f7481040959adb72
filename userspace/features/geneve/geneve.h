// Makes this node a target of a Gateway Load Balancer. docs/network/geneve.md describes the tunnel.
#pragma once

#include "controller/component/context.h"

namespace neuwerk::geneve {
class Programs;
}

namespace neuwerk::daemon {

struct ConfigSection;

class Geneve final : public Component {
public:
	static const ConfigSection config_section;

	explicit Geneve(Context &context) : context_(context) {}

	[[nodiscard]] Result<> start(Phase phase) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

private:
	void repair();
	[[nodiscard]] bool is_on() const;

	Context &context_;
	std::string fault_;
};

// Creates the tunnel's interface, before the packet pipeline is attached to the data ports. Without
// `balancer.geneve`, it removes the tunnel of an earlier configuration.
[[nodiscard]] Result<> prepare_geneve(const Config &config);

// Creates or repairs the interface, its address, the filters and the routes.
[[nodiscard]] Result<> set_up_geneve(const Config &whole, Files &files, geneve::Programs &programs);

// Removes the interface with its routes, the filters and the pinned maps.
[[nodiscard]] Result<> uninstall_geneve(const Config &config);

} // namespace neuwerk::daemon
