// Tests the calls to EC2 against its API reference, and the exit codes of a takeover command.
#include "base/temporary_directory.h"
#include "controller/aws/fake_ec2.h"
#include "features/takeover/aws_cloud.h"
#include "features/takeover/command_cloud.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

using namespace neuwerk;
using namespace neuwerk::takeover;

namespace {

Address address_of(const char *written)
{
	return parse_address(written).value();
}

std::string table_xml(const char *id, const std::string &routes)
{
	return text("<item><routeTableId>", id, "</routeTableId><routeSet>", routes, "</routeSet></item>");
}

std::string route_xml(const char *destination, const char *rest)
{
	const char *field = std::string_view(destination).ends_with("::/0") ? "destinationIpv6CidrBlock>"
									    : "destinationCidrBlock>";
	return text("<item><", field, destination, "</", field, rest, "</item>");
}

// It has three routes, a floating address and an elastic address, in that order.
struct AwsNode {
	aws::FakeEc2 credentials;
	std::mutex mutex;
	std::vector<std::string> forms;
	std::map<std::string, std::deque<std::string>> bodies; // by action
	std::map<std::string, api::OutboundResponse> errors;
	HostPorts ports{"02:00:00:00:00:01",
			"02:00:00:00:00:02",
			{{address_of("10.0.0.5"), "02:00:00:00:00:01"}},
			address_of("10.0.0.21")};
	AwsCloud cloud{{.routes = {{"rtb-1", parse_network("0.0.0.0/0").value()},
				   {"rtb-1", parse_network("::/0").value()},
				   {"rtb-2", parse_network("0.0.0.0/0").value()}},
			.elastic_address = "eipalloc-1"},
		       {address_of("10.0.0.5")},
		       {{"us-east-1", ""}, "http://metadata.test"},
		       {credentials.clock, [] { return 0; }, {}, std::bind_front(&AwsNode::fetch, this)}};

	Result<api::OutboundResponse> fetch(const api::OutboundRequest &request,
					    const api::OutboundOptions &options)
	{
		const std::lock_guard lock(mutex);
		for (const auto &[path, value] : {std::pair{":01/interface-id", "eni-in"},
						  {":02/interface-id", "eni-out"},
						  {":01/local-ipv4s", "10.0.0.11\n10.0.0.50"},
						  {"placement/region", "eu-west-1"}})
			if (request.url.ends_with(path))
				return api::OutboundResponse{200, value};
		if (!options.signing)
			return credentials.fetch(request, options);
		CHECK(request.url == "https://ec2.eu-west-1.amazonaws.com/");
		forms.push_back(request.form);
		const std::size_t start = request.form.find('=') + 1;
		const std::string action = request.form.substr(start, request.form.find('&') - start);
		if (errors.contains(action))
			return errors[action];
		if (request.form.ends_with("&DryRun=true"))
			return aws::FakeEc2::error(412, "DryRunOperation");
		std::string body;
		if (!bodies[action].empty()) {
			body = bodies[action].front();
			bodies[action].pop_front();
		}
		return api::OutboundResponse{200,
					     text('<', action, "Response>", body, "</", action, "Response>")};
	}
	[[nodiscard]] bool has_sent(const char *action, const char *parameters) const
	{
		return std::ranges::count(forms,
					  text("Action=", action, "&Version=2016-11-15&", parameters)) == 1;
	}
};

} // namespace

TEST_CASE_FIXTURE(AwsNode, "a claim names the interface of each resource, in the region of the instance")
{
	const auto results = cloud.claim(ports, {0, 1, 3, 4});
	CHECK(results.at(0).value() == "eni-in");
	CHECK(results.at(3).value() == "eni-out");
	CHECK(forms.size() == 4);
	CHECK(has_sent("ReplaceRoute",
		       "RouteTableId=rtb-1&DestinationCidrBlock=0.0.0.0%2F0&NetworkInterfaceId=eni-in"));
	CHECK(has_sent("ReplaceRoute",
		       "RouteTableId=rtb-1&DestinationIpv6CidrBlock=%3A%3A%2F0&NetworkInterfaceId=eni-in"));
	CHECK(has_sent("AssignPrivateIpAddresses",
		       "NetworkInterfaceId=eni-in&PrivateIpAddress.1=10.0.0.5&AllowReassignment=true"));
	CHECK(has_sent("AssociateAddress", "AllocationId=eipalloc-1&NetworkInterfaceId=eni-out&"
					   "PrivateIpAddress=10.0.0.21&AllowReassociation=true"));
}

TEST_CASE_FIXTURE(AwsNode, "no route moves to a primary address before the elastic address has")
{
	ports.is_snat_primary = true;
	errors["AssociateAddress"] = aws::FakeEc2::error(503, "RequestLimitExceeded");
	const auto results = cloud.claim(ports, {0, 4});
	CHECK(forms.size() == 1);
	REQUIRE_FALSE(results.at(0));
	CHECK(results[0].error().code == "RequestLimitExceeded");
	CHECK(results[0].error().is_transient);
	errors.clear();
	CHECK(cloud.claim(ports, {0, 4}).at(0));
	CHECK(forms.at(2).starts_with("Action=ReplaceRoute"));
}

TEST_CASE_FIXTURE(AwsNode, "a check reads all pages, and makes a dry run only where the API has one")
{
	const std::string routes =
		route_xml("10.0.0.0/16", "<gatewayId>local</gatewayId>") +
		route_xml("0.0.0.0/0",
			  "<gatewayId>vgw-1</gatewayId><origin>EnableVgwRoutePropagation</origin>") +
		route_xml("0.0.0.0/0",
			  "<instanceId>i-1</instanceId><networkInterfaceId>eni-in</networkInterfaceId>") +
		route_xml("::/0", "<networkInterfaceId>eni-b</networkInterfaceId><state>blackhole</state>");
	bodies["DescribeRouteTables"] = {
		"<routeTableSet/><nextToken>next</nextToken>",
		text("<routeTableSet>", table_xml("rtb-1", routes), "</routeTableSet>")};
	bodies["DescribeAddresses"] = {
		"<addressesSet><item><networkInterfaceId>eni-out</networkInterfaceId>"
		"<privateIpAddress>10.0.0.11</privateIpAddress></item></addressesSet>"};
	errors["AssociateAddress"] = aws::FakeEc2::error(403, "UnauthorizedOperation");
	const CloudCheck found = cloud.check(ports, true);
	std::vector<Location> locations;
	for (const ResourceCheck &each : found.resources)
		locations.push_back(each.observation.value().location);
	CHECK(locations == std::vector{Location::here, Location::blackhole, Location::missing,
				       Location::elsewhere, Location::foreign});
	CHECK(has_sent(
		"DescribeRouteTables",
		"Filter.1.Name=route-table-id&Filter.1.Value.1=rtb-1&Filter.1.Value.2=rtb-2&NextToken=next"));
	CHECK(has_sent("DescribeAddresses", "AllocationId.1=eipalloc-1"));
	CHECK(forms.size() == 6);
	CHECK(found.resources[0].dry_run.value());
	CHECK_FALSE(found.resources[3].dry_run);
	CHECK_FALSE(found.resources[4].dry_run.value().error().is_transient);
	CHECK(found.own_targets == std::vector<std::string>{"eni-in", "eni-out"});
}

TEST_CASE_FIXTURE(AwsNode, "a failed listing does not make the routes missing, but a released address is")
{
	errors["DescribeRouteTables"] = aws::FakeEc2::error(500, "InternalError");
	errors["DescribeAddresses"] = aws::FakeEc2::error(400, "InvalidAllocationID.NotFound");
	const CloudCheck found = cloud.check(ports, true);
	CHECK_FALSE(found.resources[2].observation);
	CHECK(found.resources[4].observation.value().location == Location::missing);
	CHECK(forms.size() == 2);
}

TEST_CASE("the exit code and the last line of a command are its result")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "a program";
	CommandCloud cloud(path, std::chrono::seconds(1));
	const auto check = [&](const char *script) {
		std::ofstream(path) << "#!/bin/sh\n" << script << '\n';
		std::filesystem::permissions(path, std::filesystem::perms::owner_all);
		return cloud.check({}, true).resources.at(0).observation;
	};
	CHECK(cloud.claim({}, {0}).at(0).error().code == "Exit127");
	CHECK(check("test $1 = check").value().location == Location::here);
	CHECK_FALSE(cloud.claim({}, {0}).at(0));
	CHECK(check("printf 'one\\nserver\\0337\\n'; exit 3").value().target == "server\\u001b7");
	CHECK(cloud.claim({}, {0}).at(0).error().code == "Exit3");
	CHECK(check("echo no token >&2; exit 1")
		      .error()
		      .what.ends_with("check` exited with status 1: no token"));
	CHECK(check("exec >/dev/null 2>&1; sleep 60").error().code == "Timeout");
}
