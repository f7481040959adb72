// Builds the filters of DescribeInstances, and reads its pages.
#include "features/discovery/instances.h"

#include "base/printable.h"
#include "base/text.h"
#include "controller/aws/ec2.h"

namespace neuwerk::discovery {

namespace {

constexpr std::size_t page_size_count = 100;
constexpr std::size_t filter_value_limit_count = 100; // EC2 accepts 200.
constexpr std::size_t state_limit_bytes = 32;
constexpr std::chrono::seconds listing_timeout{5};

struct Filter {
	std::string name;
	std::vector<std::string> values;
};

std::string escape_wildcards(std::string_view value)
{
	std::string escaped;
	for (const char each : value)
		escaped += text(each == '*' || each == '?' || each == '\\' ? "\\" : "", each);
	return escaped;
}

std::optional<Address> address_at(const aws::XmlElement &element, std::string_view path)
{
	const auto address = parse_address(element.text_of(path));
	return address ? std::optional(*address) : std::nullopt;
}

// An instance has `ipv6Address` only if one of its addresses is marked as primary.
Instance instance_of(const aws::XmlElement &item)
{
	Instance instance{printable(item.text_of("instanceState/name").substr(0, state_limit_bytes)),
			  address_at(item, "privateIpAddress"), address_at(item, "ipv6Address")};
	for (const aws::XmlElement &interface : item.items("networkInterfaceSet"))
		if (!instance.ipv6 && interface.text_of("attachment/deviceIndex") == "0")
			instance.ipv6 = address_at(interface, "ipv6AddressesSet/item/ipv6Address");
	return instance;
}

Result<Instances> describe_instances(aws::Client &client, const std::vector<Filter> &filters)
{
	aws::Ec2Request request{
		"DescribeInstances", {{"MaxResults", text(page_size_count)}}, listing_timeout};
	for (std::size_t i = 0; i < filters.size(); i++) {
		request.parameters.emplace_back(text("Filter.", i + 1, ".Name"), filters[i].name);
		for (std::size_t j = 0; j < filters[i].values.size(); j++)
			request.parameters.emplace_back(text("Filter.", i + 1, ".Value.", j + 1),
							escape_wildcards(filters[i].values[j]));
	}
	Instances found;
	const auto listed = aws::list_ec2(client, request, [&](const aws::XmlElement &page) {
		for (const aws::XmlElement &reservation : page.items("reservationSet"))
			for (const aws::XmlElement &item : reservation.items("instancesSet"))
				if (const std::string id = item.text_of("instanceId"); is_instance_id(id))
					found[id] = instance_of(item);
	});
	if (!listed)
		return std::unexpected(listed.error().to_error());
	return found;
}

} // namespace

bool is_instance_id(std::string_view id)
{
	constexpr std::size_t shortest_bytes = 10, longest_bytes = 34;
	return id.starts_with("i-") && id.size() >= shortest_bytes && id.size() <= longest_bytes &&
	       id.find_first_not_of("0123456789abcdef", 2) == std::string_view::npos;
}

Result<std::string> read_own_instance_id(const aws::Client &client)
{
	auto id = client.metadata().read("instance-id");
	if (id && !is_instance_id(*id))
		return fail(ErrorKind::unavailable, "instance metadata: the instance id is malformed");
	return id;
}

Result<Instances> list_tagged(aws::Client &client, const daemon::InstanceTag &tag)
{
	return describe_instances(
		client, {{"tag:" + tag.key, {tag.value}}, {"instance-state-name", {"pending", "running"}}});
}

// The parameter InstanceId would fail the whole call for one unknown id, and it excludes MaxResults.
Result<Instances> list_by_id(aws::Client &client, const std::set<std::string> &ids)
{
	Instances found;
	for (auto next = ids.begin(); next != ids.end();) {
		Filter filter{"instance-id", {}};
		while (next != ids.end() && filter.values.size() < filter_value_limit_count)
			filter.values.push_back(*next++);
		auto part = NW_TRY(describe_instances(client, {filter}));
		found.merge(part);
	}
	return found;
}

} // namespace neuwerk::discovery
