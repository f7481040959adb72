// Reads the address lists of cloud and software providers.
#include "policy/sets/formats/json_readers.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/value.h"

#include <boost/json/serialize.hpp>

namespace neuwerk::feeds {

namespace {

void warn_of_customers(std::string_view what, Collector &collector)
{
	collector.warn(text(
		what, " includes addresses that anybody can rent, so allowing them allows any server there"));
}

void add_each(const Json &list, Collector &collector, const Traits &traits = {})
{
	for (const Json &item : items_of(list))
		collector.add(string_of(item), traits);
}

void read_sync_token(const Json &document, std::uint64_t units_per_s, Collector &collector)
{
	if (const auto token = parse_number(text_field(document, "syncToken"), UINT32_MAX * units_per_s))
		collector.published_s = static_cast<std::int64_t>(*token / units_per_s);
}

// GitHub's document also has lists of keys.
void read_github_list(std::string_view service, const Json &list, Collector &collector)
{
	if (list.is_object())
		for (const auto &member : list.get_object())
			read_github_list(
				text(service, service.empty() ? "" : ".", std::string_view(member.key())),
				member.value(), collector);
	if (std::ranges::none_of(items_of(list),
				 [](const Json &item) { return parse_value(string_of(item)).has_value(); }))
		return;
	collector.position++;
	const std::string_view outer = service.substr(0, service.find('.', service.find('.') + 1));
	if (!collector.selection.matches({{"service", service}, {"service", outer}}))
		return;
	if (service.starts_with("actions") || service == "codespaces" || service == "pages")
		warn_of_customers(text("the service ", service.substr(0, service.find('_'))), collector);
	add_each(list, collector);
}

std::vector<std::uint16_t> port_list(std::string_view written)
{
	std::vector<std::uint16_t> ports;
	for (const std::string_view port : words_of(written, ", "))
		ports.push_back(port_of(port));
	std::ranges::sort(ports);
	return ports;
}

} // namespace

void read_aws(const Json &document, Collector &collector)
{
	read_sync_token(document, 1, collector);
	for (const auto &[list, key] : {std::pair{"prefixes", "ip_prefix"}, {"ipv6_prefixes", "ipv6_prefix"}})
		for (const Json &record : items_of(field(document, list))) {
			collector.position++;
			const std::string_view service = text_field(record, "service");
			if (!collector.selection.matches(
				    {{"service", service},
				     {"region", text_field(record, "region")},
				     {"network_border_group", text_field(record, "network_border_group")}}))
				continue;
			if (service == "AMAZON" || service == "EC2")
				warn_of_customers(text("the service ", service), collector);
			collector.add(text_field(record, key));
		}
}

void read_google(const Json &document, Collector &collector)
{
	read_sync_token(document, 1000, collector);
	for (const Json &record : items_of(field(document, "prefixes"))) {
		collector.position++;
		if (!collector.selection.matches({{"service", text_field(record, "service")},
						  {"scope", text_field(record, "scope")}}))
			continue;
		warn_of_customers("Google's list", collector);
		collector.add(text_field(record, field(record, "ipv4Prefix").is_null() ? "ipv6Prefix"
										       : "ipv4Prefix"));
	}
}

void read_azure(const Json &document, Collector &collector)
{
	for (const Json &record : items_of(field(document, "values"))) {
		collector.position++;
		const Json &properties = field(record, "properties");
		const std::string_view tag = text_field(record, "name");
		if (!collector.selection.matches({{"tag", tag},
						  {"region", text_field(properties, "region")},
						  {"service", text_field(properties, "systemService")}}))
			continue;
		if (tag.starts_with("AzureCloud"))
			warn_of_customers("the tag AzureCloud", collector);
		add_each(field(properties, "addressPrefixes"), collector);
	}
}

void read_github(const Json &document, Collector &collector)
{
	read_github_list("", document, collector);
}

void read_microsoft365(const Json &document, Collector &collector)
{
	for (const Json &record : items_of(document)) {
		collector.position++;
		if (!collector.selection.matches({{"id", serialize(field(record, "id"))},
						  {"required", serialize(field(record, "required"))},
						  {"category", text_field(record, "category")},
						  {"service", text_field(record, "serviceArea")}}))
			continue;
		const Traits traits{{port_list(text_field(record, "tcpPorts")),
				     port_list(text_field(record, "udpPorts"))}};
		if (std::ranges::count(traits.ports.tcp, 0) + std::ranges::count(traits.ports.udp, 0) != 0) {
			collector.skip("a port is not a number from 1 to 65535");
			continue;
		}
		add_each(field(record, "ips"), collector, traits);
		add_each(field(record, "urls"), collector, traits);
	}
}

} // namespace neuwerk::feeds
