// Builds the EC2 calls of route takeover, and reads their responses.
#include "features/takeover/aws_cloud.h"

#include "base/printable.h"
#include "base/text.h"

#include <algorithm>
#include <future>
#include <set>

namespace neuwerk::takeover {

namespace {

using Kind = Resource::Kind;

constexpr std::chrono::seconds call_timeout{8};
constexpr std::size_t id_limit_bytes = 64;
constexpr std::string_view route_target_fields[] = {"networkInterfaceId", "natGatewayId",
						    "gatewayId",          "egressOnlyInternetGatewayId",
						    "transitGatewayId",   "vpcPeeringConnectionId",
						    "localGatewayId",     "carrierGatewayId",
						    "coreNetworkArn",     "instanceId"};

CloudError cloud_error_of(const aws::Ec2Error &error)
{
	const char *fallback = error.failure == aws::Ec2Failure::unreachable ? "Unreachable" : "BadResponse";
	// New credentials arrive without an operator.
	return {error.what, error.code.empty() ? fallback : error.code,
		error.is_transient() || error.failure == aws::Ec2Failure::credentials};
}

CloudError metadata_error_of(const Error &error)
{
	return {error.what, "Metadata", true};
}

std::string metadata_path(const std::string &mac, std::string_view leaf)
{
	return text("network/interfaces/macs/", mac, '/', leaf);
}

std::string printable_id(const std::string &id)
{
	return printable_ascii(id.substr(0, id_limit_bytes));
}

aws::Settings in_own_region(aws::Settings settings)
{
	settings.common.region = settings.ec2.region = "";
	return settings;
}

// Runs `call` for all indexes at once, so that the delay of the API counts only once.
template <typename Call>
auto call_in_parallel(const std::vector<std::size_t> &indexes, const Call &call)
{
	using Value = decltype(call(std::size_t()));
	std::vector<std::future<Value>> running;
	for (const std::size_t index : indexes)
		running.push_back(std::async(std::launch::async, call, index));
	std::vector<Value> values;
	for (auto &each : running)
		values.push_back(each.get());
	return values;
}

// A propagated route can have the same destination, but ReplaceRoute cannot change it.
Observation observation_in(const aws::XmlElement &table, const Network &destination,
			   const std::string &own_interface)
{
	for (const aws::XmlElement &route : table.items("routeSet")) {
		const auto network = parse_network(route.text_of(
			destination.address.is_ipv4() ? "destinationCidrBlock" : "destinationIpv6CidrBlock"));
		if (!network || *network != destination ||
		    route.text_of("origin") == "EnableVgwRoutePropagation")
			continue;
		std::string target;
		for (const std::string_view field : route_target_fields)
			if (target.empty())
				target = printable_id(route.text_of(field));
		return {target == own_interface                 ? Location::here
			: route.text_of("state") == "blackhole" ? Location::blackhole
			: target.starts_with("eni-")            ? Location::elsewhere
								: Location::foreign,
			target};
	}
	return {Location::missing};
}

} // namespace

AwsCloud::AwsCloud(TakeoverConfig config, std::vector<Address> floating, aws::Settings settings,
		   aws::Client::Dependencies deps)
    : config_(std::move(config)), floating_(std::move(floating)),
      client_(in_own_region(std::move(settings)), std::move(deps))
{
}

std::vector<Resource> AwsCloud::resources() const
{
	std::vector<Resource> all;
	for (const TableRoute &route : config_.routes)
		all.push_back({Kind::route, format_route(route)});
	for (const Address &address : floating_)
		all.push_back({Kind::floating_address, format_address(address)});
	if (!config_.elastic_address.empty())
		all.push_back({Kind::elastic_address, config_.elastic_address});
	return all;
}

Kind AwsCloud::kind_of(std::size_t index) const
{
	return index < config_.routes.size()                      ? Kind::route
	       : index < config_.routes.size() + floating_.size() ? Kind::floating_address
								  : Kind::elastic_address;
}

CloudResult<std::string> AwsCloud::interface_for(const HostPorts &ports, std::size_t index)
{
	std::string mac = kind_of(index) == Kind::route ? ports.inside_mac : ports.outside_mac;
	if (kind_of(index) == Kind::floating_address) {
		const auto found = ports.floating_macs.find(floating_[index - config_.routes.size()]);
		mac = found == ports.floating_macs.end() ? "" : found->second;
	}
	if (mac.empty())
		return std::unexpected(CloudError{"the data port for it is missing", "NoPort", true});
	std::unique_lock lock(mutex_);
	if (const auto known = interfaces_.find(mac); known != interfaces_.end())
		return known->second;
	lock.unlock();
	const auto id = client_.metadata().read(metadata_path(mac, "interface-id"));
	if (!id)
		return std::unexpected(metadata_error_of(id.error()));
	if (!id->starts_with("eni-") || printable_id(*id) != *id)
		return std::unexpected(CloudError{"instance metadata: the id of the interface is malformed",
						  "Metadata", true});
	lock.lock();
	return interfaces_[mac] = *id;
}

CloudResult<aws::Ec2Request> AwsCloud::request_for(const HostPorts &ports, std::size_t index)
{
	const auto interface = NW_TRY(interface_for(ports, index));
	if (kind_of(index) == Kind::route) {
		const auto &[table, destination] = config_.routes[index];
		return aws::Ec2Request{
			"ReplaceRoute",
			{{"RouteTableId", table},
			 {destination.address.is_ipv4() ? "DestinationCidrBlock" : "DestinationIpv6CidrBlock",
			  format_network(destination)},
			 {"NetworkInterfaceId", interface}},
			call_timeout};
	}
	if (kind_of(index) == Kind::floating_address)
		return aws::Ec2Request{
			"AssignPrivateIpAddresses",
			{{"NetworkInterfaceId", interface},
			 {"PrivateIpAddress.1", format_address(floating_[index - config_.routes.size()])},
			 {"AllowReassignment", "true"}},
			call_timeout};
	if (ports.snat_address.is_unspecified())
		return std::unexpected(CloudError{"this node has no SNAT address yet", "NoPort", true});
	return aws::Ec2Request{"AssociateAddress",
			       {{"AllocationId", config_.elastic_address},
				{"NetworkInterfaceId", interface},
				{"PrivateIpAddress", format_address(ports.snat_address)},
				{"AllowReassociation", "true"}},
			       call_timeout};
}

CloudResult<std::string> AwsCloud::claim_one(const HostPorts &ports, std::size_t index)
{
	const auto request = NW_TRY(request_for(ports, index));
	NW_TRY(aws::call_ec2(client_, request).transform_error(cloud_error_of));
	return interface_for(ports, index);
}

// A primary address can have a public address of its own. If a route arrived before the elastic address, the
// servers would see that one, and would reset the connections.
std::vector<CloudResult<std::string>> AwsCloud::claim(const HostPorts &ports,
						      const std::vector<std::size_t> &indexes)
{
	std::optional<CloudResult<std::string>> elastic;
	if (ports.is_snat_primary && !indexes.empty() && kind_of(indexes.back()) == Kind::elastic_address)
		elastic = claim_one(ports, indexes.back());
	return call_in_parallel(indexes, [&](std::size_t index) {
		return elastic && (!*elastic || index == indexes.back()) ? *elastic : claim_one(ports, index);
	});
}

// With a list of ids in the place of the filter, one deleted table would fail the whole call.
AwsCloud::Observations AwsCloud::observe_routes(const HostPorts &ports)
{
	aws::Ec2Request request{"DescribeRouteTables", {{"Filter.1.Name", "route-table-id"}}, call_timeout};
	std::set<std::string> tables;
	for (const TableRoute &route : config_.routes)
		if (tables.insert(route.table).second)
			request.parameters.emplace_back(text("Filter.1.Value.", tables.size()), route.table);
	Observations found(config_.routes.size(), Observation{Location::missing});
	const auto listed = interface_for(ports, 0).and_then([&](const std::string &own) {
		const auto read_page = [&](const aws::XmlElement &page) {
			for (const aws::XmlElement &table : page.items("routeTableSet"))
				for (std::size_t i = 0; i < found.size(); i++)
					if (table.text_of("routeTableId") == config_.routes[i].table)
						found[i] = observation_in(table,
									  config_.routes[i].destination, own);
		};
		return aws::list_ec2(client_, request, read_page).transform_error(cloud_error_of);
	});
	if (!listed)
		found.assign(found.size(), std::unexpected(listed.error()));
	return found;
}

// The AWS documentation of AssignPrivateIpAddresses names the metadata as the proof of a move.
CloudResult<Observation> AwsCloud::observe_floating(const HostPorts &ports, std::size_t index)
{
	const Address &address = floating_[index - config_.routes.size()];
	const auto own = NW_TRY(interface_for(ports, index));
	return client_.metadata()
		.read(metadata_path(ports.floating_macs.at(address), "local-ipv4s"))
		.transform_error(metadata_error_of)
		.transform([&](const std::string &lines) {
			const bool is_listed =
				text('\n', lines, '\n').contains(text('\n', format_address(address), '\n'));
			return is_listed ? Observation{Location::here, own}
					 : Observation{Location::elsewhere};
		});
}

CloudResult<Observation> AwsCloud::observe_elastic(const HostPorts &ports, std::size_t index)
{
	const auto own = NW_TRY(interface_for(ports, index));
	const auto response = aws::call_ec2(
		client_, {"DescribeAddresses", {{"AllocationId.1", config_.elastic_address}}, call_timeout});
	if (!response && response.error().failure != aws::Ec2Failure::not_found)
		return std::unexpected(cloud_error_of(response.error()));
	if (!response || response->items("addressesSet").empty())
		return Observation{Location::missing};
	const aws::XmlElement &address = response->items("addressesSet").front();
	const std::string target = printable_id(address.text_of("networkInterfaceId")),
			  private_address = address.text_of("privateIpAddress");
	if (target != own)
		return Observation{target.empty() ? Location::foreign : Location::elsewhere, target};
	if (private_address.empty() || private_address == format_address(ports.snat_address))
		return Observation{Location::here, target};
	return Observation{Location::foreign, text(target, ' ', printable_id(private_address))};
}

CloudCheck AwsCloud::check(const HostPorts &ports, bool with_dry_run)
{
	CloudCheck found;
	auto routes = std::async(std::launch::async, [&] { return observe_routes(ports); });
	Observations addresses;
	for (std::size_t i = config_.routes.size(), count = resources().size(); i < count; i++)
		addresses.push_back(kind_of(i) == Kind::floating_address ? observe_floating(ports, i)
									 : observe_elastic(ports, i));
	for (const Observations &part : {routes.get(), addresses})
		for (const auto &observation : part)
			found.resources.push_back({observation});
	// AssignPrivateIpAddresses has no DryRun.
	std::vector<std::size_t> testable;
	for (std::size_t i = 0; with_dry_run && i < found.resources.size(); i++)
		if (const auto &seen = found.resources[i].observation;
		    seen && seen->location != Location::missing && kind_of(i) != Kind::floating_address)
			testable.push_back(i);
	const auto dry_runs = call_in_parallel(testable, [&](std::size_t index) {
		return request_for(ports, index).and_then([&](const aws::Ec2Request &request) {
			return aws::dry_run_ec2(client_, request).transform_error(cloud_error_of);
		});
	});
	for (std::size_t i = 0; i < testable.size(); i++)
		found.resources[testable[i]].dry_run = dry_runs[i];
	const std::lock_guard lock(mutex_);
	for (const auto &[mac, interface] : interfaces_)
		found.own_targets.push_back(interface);
	return found;
}

} // namespace neuwerk::takeover
