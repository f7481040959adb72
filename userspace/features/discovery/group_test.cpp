// Tests listings and the rules for forgetting a node against prepared responses of EC2.
#include "features/discovery/group.h"

#include "controller/aws/fake_ec2.h"
#include "features/discovery/discovery_config.h"

#include <doctest/doctest.h>

namespace neuwerk::discovery {

namespace {

using Texts = std::vector<std::string>;

std::string id_of(std::size_t number)
{
	return text("i-", 10'000'000 + number);
}

std::string instance_xml(std::size_t number, std::string_view state, std::string_view more = "")
{
	return text("<item><instanceId>", id_of(number), "</instanceId><instanceState><code>0</code><name>",
		    state, "</name></instanceState>", more, "</item>");
}

std::string running_xml(std::size_t number)
{
	return instance_xml(number, "running",
			    text("<privateIpAddress>10.0.0.", number, "</privateIpAddress>"));
}

api::OutboundResponse page_of(const std::string &instances, std::string_view token = "")
{
	return {200, text("<DescribeInstancesResponse><reservationSet><item><instancesSet>", instances,
			  "</instancesSet></item></reservationSet><nextToken>", token,
			  "</nextToken></DescribeInstancesResponse>")};
}

struct FakeGroup {
	aws::FakeEc2 ec2;
	Group group{"g", {"group", "a*"}, ec2.clock};
	std::vector<Node> nodes;
	std::function<void()> after_list = [] {};
	Result<> forgetting;
	Texts forgotten;
	NodeRegistry registry{[this] {
				      auto listed = nodes;
				      after_list();
				      return listed;
			      },
			      [this](const Node &node) {
				      return forgetting.transform([&] { forgotten.push_back(node.id); });
			      }};

	void add_down(std::size_t count)
	{
		for (std::size_t number = 1; number <= count; number++)
			nodes.push_back({text('n', number), text("node ", number), id_of(number), true});
	}
	Texts sweep()
	{
		group.forget_terminated(ec2.client, registry);
		return std::exchange(forgotten, {});
	}
	// Returns the seeds, or the error.
	std::string seeds(const char *own = "0.0.0.0:9450")
	{
		const auto found = group.find_seeds(ec2.client, *parse_endpoint(own));
		std::string all = found ? "" : found.error().what;
		for (const Endpoint &seed : found.value_or(std::vector<Endpoint>()))
			all += format_endpoint(seed) + ' ';
		return all;
	}
};

constexpr daemon::ConfigSection discovery_section{config_keys};
constexpr std::array discovery_sections{&discovery_section};

std::string fabric_file(const std::string &discovery, const char *membership = "0.0.0.0:9450")
{
	return text("version: 1\nfabrics: [{name: f, addresses: {membership: '", membership,
		    "'}, encryption: {psk: <secrets.f>}, discovery: {", discovery, "}}]\n");
}

} // namespace

TEST_CASE("seeds come from all pages, also after an empty one, and the tag has no wildcards")
{
	FakeGroup fake;
	fake.ec2.answers = {page_of(running_xml(12) + instance_xml(13, "pending"), "a"), page_of("", "b"),
			    page_of(running_xml(11))};
	CHECK(fake.seeds() == "10.0.0.11:9450 10.0.0.12:9450 ");
	CHECK(fake.ec2.forms.back() ==
	      "Action=DescribeInstances&Version=2016-11-15&MaxResults=100&Filter.1.Name=tag%3Agroup"
	      "&Filter.1.Value.1=a%5C%2A&Filter.2.Name=instance-state-name&Filter.2.Value.1=pending"
	      "&Filter.2.Value.2=running&NextToken=b");
	CHECK(fake.group.check().detail == "instances with the tag group=a*: 3");
}

TEST_CASE("an IPv6 fabric gets the address of the primary network interface")
{
	const auto card = [](int index) {
		return text("<item><attachment><deviceIndex>", index, "</deviceIndex></attachment>",
			    "<ipv6AddressesSet><item><ipv6Address>fd00::1", index,
			    "</ipv6Address></item></ipv6AddressesSet></item>");
	};
	FakeGroup fake;
	fake.ec2.answers = {page_of(
		running_xml(1) + instance_xml(2, "running", "<ipv6Address>fd00::2</ipv6Address>") +
		instance_xml(3, "running",
			     text("<networkInterfaceSet>", card(1), card(0), "</networkInterfaceSet>")))};
	CHECK(fake.seeds("[::]:7") == "[fd00::2]:7 [fd00::10]:7 ");
}

TEST_CASE("an empty or incomplete listing gives no seeds, and warns without failing the check")
{
	FakeGroup fake;
	fake.ec2.answers = {page_of(""), page_of(running_xml(1), "a"),
			    aws::FakeEc2::error(503, "RequestLimitExceeded")};
	CHECK(fake.seeds() == "no running instance has the tag group=a*");
	CHECK(fake.seeds().ends_with("(RequestLimitExceeded)"));
	CHECK(fake.group.check().ok);
	CHECK(fake.group.check().is_warning);
	CHECK(fake.group.status().failed_listing_count == 2);
}

TEST_CASE("only a terminated instance lets its node be forgotten")
{
	FakeGroup fake;
	fake.add_down(7);
	fake.nodes.push_back({"silent", "node 8", "", true});
	fake.nodes.push_back({"wildcard", "node 9", "i-*", true});
	fake.nodes.push_back({"up", "node 10", id_of(7), false});
	fake.ec2.answers = {page_of(instance_xml(2, "stopped") + instance_xml(3, "stopping") +
				    running_xml(4) + instance_xml(5, "pending") +
				    instance_xml(6, "shutting-down") + instance_xml(7, "terminated"))};
	CHECK(fake.sweep() == Texts{"n7"});
	CHECK(fake.ec2.forms.at(0).ends_with("&Filter.1.Value.7=i-10000007"));
	CHECK(fake.group.status().forgotten_count == 1);
	CHECK(fake.group.check().detail ==
	      "node 1 is down and not forgotten: EC2 does not list its instance i-10000001; "
	      "node 2 is down and not forgotten: its instance i-10000002 is stopped; "
	      "node 3 is down and not forgotten: its instance i-10000003 is stopping; and 5 more");
}

TEST_CASE("EC2 is not called while no node with an instance id is down")
{
	FakeGroup fake;
	fake.nodes = {{"up", "node 1", id_of(1), false}, {"silent", "node 2", "", true}};
	CHECK(fake.sweep().empty());
	CHECK(fake.ec2.forms.empty());
}

TEST_CASE("no node is forgotten if a later page or batch fails")
{
	FakeGroup fake;
	fake.add_down(101);
	const std::string terminated = instance_xml(1, "terminated");
	for (const char *token : {"more", ""}) {
		fake.ec2.answers = {page_of(terminated, token), aws::FakeEc2::error(500, "InternalError")};
		CHECK(fake.sweep().empty());
		CHECK(fake.group.check().detail.starts_with("no node is forgotten: DescribeInstances: "));
	}
	fake.ec2.answers = {page_of(terminated), page_of(instance_xml(101, "terminated"))};
	CHECK(fake.sweep() == Texts{"n1", "n101"});
	CHECK(fake.ec2.forms.back().ends_with("=instance-id&Filter.1.Value.1=i-10000101"));
}

TEST_CASE("a node that returns on another instance during the listing stays")
{
	FakeGroup fake;
	fake.add_down(2);
	fake.after_list = [&] {
		fake.nodes[0].is_down = false;
		fake.nodes[1].instance_id = id_of(3);
	};
	fake.ec2.answers = {page_of(instance_xml(1, "terminated") + instance_xml(2, "terminated"))};
	CHECK(fake.sweep().empty());
	CHECK(fake.group.status().kept.empty());
}

TEST_CASE("a refusal to forget is reported, unless the node is gone already")
{
	FakeGroup fake;
	fake.add_down(1);
	fake.ec2.answers.assign(2, page_of(instance_xml(1, "terminated")));
	fake.forgetting = fail(ErrorKind::conflict, "the disk is full");
	CHECK(fake.sweep().empty());
	CHECK(fake.group.check().detail.ends_with("is terminated, but the disk is full"));
	fake.forgetting = fail(ErrorKind::not_found, "no such member");
	CHECK(fake.sweep().empty());
	CHECK_FALSE(fake.group.check().is_warning);
}

TEST_CASE("a tagged instance without a data plane is named after it had time to boot")
{
	FakeGroup fake;
	fake.nodes = {{"up", "node 1", id_of(1), false}};
	const auto unreported = [&](const std::string &instances) {
		fake.ec2.answers = {page_of(instances)};
		fake.group.find_unreported(fake.ec2.client, fake.registry);
		return fake.group.status().unreported;
	};
	CHECK(unreported(running_xml(1) + running_xml(2)).empty());
	fake.ec2.clock.advance(Group::boot_timeout);
	const Texts lines = unreported(running_xml(1) + running_xml(2) + running_xml(3));
	REQUIRE(lines.size() == 1);
	CHECK(lines[0].starts_with("instance i-10000002 has the tag"));
	CHECK(unreported(running_xml(1)).empty());
}

TEST_CASE("the output of config explain has the same tags as the file")
{
	const std::string file =
		fabric_file("method: aws, aws: {tag_key: 'aws:a b', tag_value: x, pollInterval: 2s}") +
		"cloud: {aws: {data_planes: {tag_key: k, tag_value: v, poll_secs: 7}}}";
	const auto config =
		daemon::explain_config(file, {}, discovery_sections).and_then([](const std::string &page) {
			return daemon::parse_config(page, {}, discovery_sections);
		});
	REQUIRE_MESSAGE(config, (config ? "" : config.error().what));
	CHECK(config->of<daemon::FabricTags>().by_fabric.at("f").label() == "aws:a b=x");
	CHECK(config->gossip.fabrics.at(0).poll_interval == std::chrono::seconds(2));
	CHECK(config->of<DataPlaneDiscovery>().tag.label() == "k=v");
	CHECK(config->of<DataPlaneDiscovery>().poll_s == 7);
}

TEST_CASE("an incomplete tag is refused with the reason")
{
	const std::string tag = "aws: {tag_key: k, tag_value: v}";
	const std::pair<std::string, const char *> mistakes[] = {
		{fabric_file("method: aws"), "discovery: aws is missing"},
		{fabric_file("method: aws, aws: {tag_key: k}"), "discovery.aws: tag_value is missing"},
		{fabric_file("method: aws, aws: {tag_key: k, tagValue: v}"), "tagValue: unknown key"},
		{fabric_file("method: aws, aws: {tag_key: '', tag_value: v}"), "expected 1 to 128 printable"},
		{fabric_file("method: static, static: {nodes: []}, " + tag),
		 "aws: conflicts with method static"},
		{fabric_file("method: aws, " + tag, "wss://a.test"),
		 "aws needs an addresses.membership with a port"},
		{"version: 1\ncloud: {aws: {data_planes: {poll_secs: 5}}}",
		 "data_planes: tag_key is missing"}};
	for (const auto &[file, reason] : mistakes) {
		const auto config = daemon::parse_config(file, {}, discovery_sections);
		const std::string said = config ? "accepted" : config.error().what;
		CHECK_MESSAGE(said.contains(reason), said);
	}
}

} // namespace neuwerk::discovery
