// Keys, merging and the JSON of findings; the names of the keys are those of spec/http-api §5.8.
#include "telemetry/findings/finding.h"

#include "base/text.h"
#include "path/packet.h"

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::observe {

namespace json = boost::json;

namespace {

template <typename T>
json::value value_of(const std::optional<T> &field)
{
	return field ? json::value(*field) : json::value(nullptr);
}

json::value value_or_null(const std::string &field)
{
	return field.empty() ? json::value(nullptr) : json::value(field);
}

json::object object_of(const Finding &finding)
{
	json::object object{{"finding_type", finding.type},
			    {"policy_id", value_or_null(finding.policy_id)},
			    {"source_group", finding.source_group},
			    {"hostname", value_of(finding.hostname)},
			    {"dst_ip", value_of(finding.dst_ip)},
			    {"dst_port", value_of(finding.dst_port)},
			    {"proto", value_of(finding.proto)},
			    {"fqdn", value_of(finding.fqdn)},
			    {"sni", value_of(finding.sni)},
			    {"icmp_type", value_of(finding.icmp_type)},
			    {"icmp_code", value_of(finding.icmp_code)},
			    {"query_type", value_of(finding.query_type)},
			    {"first_seen", finding.first_seen_s},
			    {"last_seen", finding.last_seen_s},
			    {"count", finding.count},
			    {"node_ids", json::value_from(finding.node_ids)},
			    {"rule", value_or_null(finding.rule)},
			    {"revision", finding.revision},
			    {"enforced_since", value_or_null(finding.enforced_since)},
			    {"sample_src_ips", json::value_from(finding.sample_src_ips)},
			    {"audited", finding.audited}};
	if (!finding.resolved_ip.empty())
		object["resolved_ip"] = finding.resolved_ip;
	if (!finding.sample_workloads.empty())
		object["sample_workloads"] = json::value_from(finding.sample_workloads);
	if (!finding.sample_requests.empty())
		object["sample_requests"] = json::value_from(finding.sample_requests);
	if (!finding.fqdn_resolved_by.empty())
		object["fqdn_resolved_by"] = json::value_from(finding.fqdn_resolved_by);
	if (!finding.sample_ports.empty())
		object["sample_ports"] = json::value_from(finding.sample_ports);
	if (!finding.reason.empty())
		object["reason"] = finding.reason;
	if (!finding.reason.empty() || !finding.detail.empty())
		object["detail"] = finding.detail;
	return object;
}

std::optional<std::string> text_of(const json::object &object, const char *key)
{
	const json::value &value = object.at(key);
	return value.is_null() ? std::nullopt
			       : std::optional<std::string>(json::value_to<std::string>(value));
}

// Older findings lack some keys.
std::string text_if_present(const json::object &object, const char *key)
{
	return object.contains(key) ? text_of(object, key).value_or("") : "";
}

template <typename Item = std::string>
std::vector<Item> list_if_present(const json::object &object, const char *key)
{
	return object.contains(key) ? json::value_to<std::vector<Item>>(object.at(key)) : std::vector<Item>();
}

std::optional<std::uint32_t> number_of(const json::object &object, const char *key)
{
	const json::value &value = object.at(key);
	return value.is_null() ? std::nullopt : std::optional(value.to_number<std::uint32_t>());
}

// Throws what Boost throws when a key is missing or of another kind.
Finding finding_of(const json::object &object)
{
	return {.type = text_of(object, "finding_type").value_or(""),
		.policy_id = text_of(object, "policy_id").value_or(""),
		.source_group = text_of(object, "source_group").value_or(""),
		.hostname = text_of(object, "hostname"),
		.dst_ip = text_of(object, "dst_ip"),
		.fqdn = text_of(object, "fqdn"),
		.sni = text_of(object, "sni"),
		.dst_port = number_of(object, "dst_port"),
		.proto = number_of(object, "proto"),
		.icmp_type = number_of(object, "icmp_type"),
		.icmp_code = number_of(object, "icmp_code"),
		.query_type = number_of(object, "query_type"),
		.first_seen_s = object.at("first_seen").to_number<std::int64_t>(),
		.last_seen_s = object.at("last_seen").to_number<std::int64_t>(),
		.count = object.at("count").to_number<std::uint64_t>(),
		.node_ids = json::value_to<std::vector<std::string>>(object.at("node_ids")),
		.rule = text_of(object, "rule").value_or(""),
		.revision = object.at("revision").to_number<std::uint64_t>(),
		.enforced_since = text_if_present(object, "enforced_since"),
		.sample_src_ips = json::value_to<std::vector<std::string>>(object.at("sample_src_ips")),
		.audited = object.at("audited").as_bool(),
		.resolved_ip = text_if_present(object, "resolved_ip"),
		.reason = text_if_present(object, "reason"),
		.detail = text_if_present(object, "detail"),
		.sample_workloads = list_if_present(object, "sample_workloads"),
		.sample_requests = list_if_present(object, "sample_requests"),
		.fqdn_resolved_by = list_if_present(object, "fqdn_resolved_by"),
		.sample_ports = list_if_present<std::uint16_t>(object, "sample_ports")};
}

template <typename Item>
void add_samples(std::vector<Item> &into, const std::vector<Item> &from, std::size_t limit_count)
{
	for (const Item &item : from)
		if (into.size() < limit_count && !std::ranges::contains(into, item))
			into.push_back(item);
}

std::string folded_or(const std::optional<std::string> &field, std::string_view otherwise)
{
	return field ? folded(*field) : std::string(otherwise);
}

} // namespace

std::string folded(std::string_view text)
{
	while (text.ends_with('.'))
		text.remove_suffix(1);
	std::string lower(text);
	for (char &c : lower)
		if (c >= 'A' && c <= 'Z')
			c = static_cast<char>(c - 'A' + 'a');
	return lower;
}

std::string dedup_key(const Finding &finding)
{
	const std::string owner = text(finding.policy_id.empty() ? "none" : folded(finding.policy_id), ':',
				       folded(finding.source_group), ':');
	const std::string address = folded_or(finding.dst_ip, "0.0.0.0");
	const std::string port = text(finding.dst_port.value_or(0));
	if (finding.type == "dns_deny")
		return text("dns:", owner, folded_or(finding.hostname, ""));
	if (finding.type == "l4_deny")
		return text("l4:", owner, address, ':', port, ':', finding.proto.value_or(0), ':',
			    folded_or(finding.fqdn, ""));
	if (finding.type == "tls_deny") // Each reason needs its own remedy, so none may hide another.
		return text("tls:", owner, folded_or(finding.sni, ""), ':', address, ':', port,
			    finding.proto == NW_PROTOCOL_UDP ? "/udp" : "",
			    finding.reason.empty() || finding.reason == "policy" ? "" : ':' + finding.reason);
	if (finding.type == "icmp_deny")
		return text("icmp:", owner, address, ':', finding.icmp_type.value_or(255), ':',
			    finding.icmp_code.value_or(255));
	if (finding.type == "auth_sso")
		return text("auth_sso:", owner, folded_or(finding.hostname, ""), ':',
			    folded_or(finding.fqdn, ""));
	return text(finding.type, ':', owner, address, ':', port, ':', finding.proto.value_or(0));
}

std::string_view family_of(std::string_view request)
{
	const std::size_t first = request.find('/', request.find('/') + 1);
	if (first == std::string_view::npos)
		return request;
	const std::size_t second = request.find('/', first + 1);
	return request.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

void merge(Finding &into, const Finding &from)
{
	into.count += from.count;
	// The new policy may allow the sampled requests, and they must not keep the others out.
	if (from.revision > into.revision && into.sample_requests.size() == request_sample_count)
		into.sample_requests.clear();
	if (!from.resolved_ip.empty())
		into.resolved_ip = from.resolved_ip;
	into.first_seen_s = std::min(into.first_seen_s, from.first_seen_s);
	if (from.last_seen_s >= into.last_seen_s) {
		into.last_seen_s = from.last_seen_s;
		into.rule = from.rule;
		into.revision = from.revision;
		into.enforced_since = from.enforced_since;
		into.audited = from.audited;
		into.reason = from.reason;
		into.detail = from.detail;
	}
	for (const std::string &node : from.node_ids)
		if (const auto place = std::ranges::lower_bound(into.node_ids, node);
		    place == into.node_ids.end() || *place != node)
			into.node_ids.insert(place, node);
	for (const std::string &request : from.sample_requests)
		if (auto &kept = into.sample_requests;
		    kept.size() < request_sample_count && std::ranges::count(kept, request) == 0 &&
		    std::cmp_less(std::ranges::count(kept, family_of(request), family_of),
				  family_sample_count))
			kept.push_back(request);
	add_samples(into.sample_workloads, from.sample_workloads, source_sample_count);
	add_samples(into.sample_ports, from.sample_ports, port_sample_count);
	add_samples(into.sample_src_ips, from.sample_src_ips, source_sample_count);
	for (const std::string &source : from.fqdn_resolved_by)
		if (from.fqdn == into.fqdn && std::ranges::count(into.sample_src_ips, source) != 0 &&
		    std::ranges::count(into.fqdn_resolved_by, source) == 0)
			into.fqdn_resolved_by.push_back(source);
}

std::string to_json(const Finding &finding)
{
	return json::serialize(object_of(finding));
}

Result<Finding> finding_of_json(std::string_view text_of_row)
{
	try {
		return finding_of(json::parse({text_of_row.data(), text_of_row.size()}).as_object());
	} catch (const std::exception &exception) {
		return fail(ErrorKind::corrupt, text("finding '", text_of_row.substr(0, 80),
						     "': not what was stored: ", exception.what()));
	}
}

std::string to_json(const std::vector<Finding> &findings)
{
	json::array items;
	for (const Finding &finding : findings)
		items.push_back(object_of(finding));
	return json::serialize(items);
}

std::string to_json(const std::vector<GroupHits> &hits)
{
	json::array items;
	for (const GroupHits &each : hits)
		items.push_back({{"source_group_id", each.group},
				 {"current_24h_hits", each.current_24h},
				 {"previous_24h_hits", each.previous_24h}});
	return json::serialize(items);
}

} // namespace neuwerk::observe
