// Derives the text of a configuration from the interfaces and sockets.
#include "daemon/setup/setup_plan.h"

#include "base/address.h"
#include "base/text.h"
#include "daemon/setup/setup_access.h"

#include <arpa/nameser.h>

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// A name may hold any character but blanks, slashes and colons.
std::string yaml_word(const std::string &name)
{
	const bool is_plain = std::ranges::all_of(name, [](unsigned char c) {
		return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
	});
	return is_plain && std::isalpha(static_cast<unsigned char>(name.front())) != 0
		       ? name
		       : boost::json::serialize(boost::json::string(name));
}

std::string config_of(const SetupWish &request, const HostAccess &access)
{
	std::string config = "# All keys are described in: man neuwerk-config\nversion: 1\n";
	if (!request.management.empty())
		config += text("bootstrap: {management_interface: ", yaml_word(request.management), "}\n");
	config += access.http_section + access.metrics_section + "dataplane:\n  ports:\n";
	for (const auto &[name, side] : {std::pair(request.inside, "inside"), {request.outside, "outside"}})
		config += text("    - {interface: ", yaml_word(name), ", side: ", side, ", mode: auto}\n");
	return config + access.host_services;
}

std::vector<std::string> warnings_about(const SetupInterface &inside, const SetupInterface &outside,
					const std::vector<Loss> &losses)
{
	std::vector<std::string> warnings;
	for (const SetupInterface &each : {inside, outside})
		if (each.addresses.empty() && !each.is_ipv6_only && !each.is_unnumbered)
			warnings.push_back(text(
				each.name, " has no IPv4 address: no traffic is forwarded until it has one"));
	if (!inside.is_ipv6_only && (outside.is_ipv6_only || outside.is_unnumbered))
		warnings.push_back(text(outside.name,
					" has no IPv4 address for SNAT: the appliance is not ready "
					"until it has one, or dataplane.snat is an address or none"));
	if (!outside.has_default_route)
		warnings.push_back(inside.has_default_route ? text("the default route uses ", inside.name,
								   ": are inside and outside swapped?")
							    : text("no default route on ", outside.name));
	for (const Loss &loss : losses)
		if (loss.is_ipv6)
			warnings.push_back(text(format_protocol(loss.protocol), ' ', loss.port,
						" is in use over IPv6, which is off by default: connect over "
						"IPv4 before you start neuwerkd"));
	return warnings;
}

Result<> add_port_report(const dataplane::PortReport &report, SetupPlan &plan)
{
	std::string problems;
	for (const std::string &problem : report.problems)
		problems += text(problems.empty() ? "" : "\n", problem);
	if (!problems.empty())
		return fail(ErrorKind::conflict, problems);
	std::ranges::copy(report.warnings, std::back_inserter(plan.warnings));
	return {};
}

} // namespace

Result<SetupInterface> find_interface(const SetupHost &host, std::string_view role, const std::string &name)
{
	const auto found = std::ranges::find(host.interfaces, name, &SetupInterface::name);
	if (found == host.interfaces.end()) {
		std::string names;
		for (const SetupInterface &each : host.interfaces)
			names += text(names.empty() ? "" : ", ", each.name);
		return fail(ErrorKind::invalid_argument,
			    text(role, ": there is no interface '", name, "': this host has ",
				 names.empty() ? "none" : names));
	}
	if (!found->master.empty())
		return fail(ErrorKind::invalid_argument, text(role, ": ", name, " belongs to ", found->master,
							      ": use that interface instead"));
	return *found;
}

Result<SetupPlan> plan_setup(const SetupWish &request, const SetupHost &host)
{
	const auto inside = find_interface(host, "inside", request.inside),
		   outside = find_interface(host, "outside", request.outside);
	if (!inside && !outside)
		return fail(inside.error().kind, text(inside.error().what, '\n', outside.error().what));
	if (!inside || !outside)
		return std::unexpected(inside ? outside.error() : inside.error());
	if (request.inside == request.outside)
		return fail(ErrorKind::invalid_argument,
			    text(request.inside, " cannot be both inside and outside: for a single port, set "
						 "bootstrap.data_interface in the file: man neuwerk-config"));
	if (request.management == request.inside || request.management == request.outside)
		return fail(ErrorKind::invalid_argument,
			    text("management: ", request.management,
				 " is a data port: choose a third interface, or omit --management"));
	if (!request.management.empty())
		NW_TRY(find_interface(host, "management", request.management));
	auto losses = losses_of(host.view, {{request.inside, request.outside}, {}}, request.management);
	std::erase_if(losses, [&](const Loss &loss) { // A running DNS proxy needs no entry.
		return loss.port == NS_DEFAULTPORT && host.program_of(loss.inode) == "neuwerkd";
	});
	const bool needs_ipv6 = inside->is_ipv6_only || outside->is_ipv6_only;
	if (needs_ipv6) // a host service then keeps IPv6 sessions too
		for (Loss &loss : losses)
			loss.is_ipv6 = false;
	const auto access = NW_TRY(plan_access(request, host, losses));
	SetupPlan plan{config_of(request, access), warnings_about(*inside, *outside, losses)};
	plan.warnings.insert(plan.warnings.end(), access.warnings.begin(), access.warnings.end());
	if (needs_ipv6) // `dataplane` is the last section
		plan.config += "  ipv6: true  # a data port has only IPv6\n";
	const auto valid = parse_config(plan.config);
	if (!valid)
		return fail(ErrorKind::conflict,
			    text("this host must be configured manually: ", valid.error().what));
	NW_TRY(add_port_report(host.survey_ports(valid->dataplane.ports), plan));
	if (host.survey_conflicts)
		std::ranges::move(host.survey_conflicts(*valid), std::back_inserter(plan.warnings));
	return plan;
}

} // namespace neuwerk::daemon
