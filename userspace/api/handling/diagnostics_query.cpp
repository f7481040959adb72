// Parses the query parameters for findings and flows.
#include "api/handling/diagnostics_query.h"

#include "api/handling/written_uuid.h"
#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"

#include <algorithm>
#include <charconv>
#include <string_view>

namespace neuwerk::api {

namespace {

// The types from "nat_exhausted" on are additions to the API of the earlier Rust implementation.
constexpr std::string_view finding_types[] = {"dns_deny", "l4_deny",       "tls_deny",       "icmp_deny",
					      "auth_sso", "nat_exhausted", "admission_deny", "blocked"};

constexpr std::uint32_t finding_limit_max = 10'000;

std::vector<std::string> filled_values(const Call &call, std::string_view key)
{
	std::vector<std::string> values;
	for (const std::string &value : call.query_values(key))
		if (!is_blank(value))
			values.emplace_back(trimmed(value));
	return values;
}

template <typename Number>
Result<std::optional<Number>> number_of(const Call &call, std::string_view key)
{
	const auto values = filled_values(call, key);
	if (values.empty())
		return std::nullopt;
	const std::string &value = values.back();
	Number number{};
	const auto read = std::from_chars(value.data(), value.data() + value.size(), number);
	if (read.ec != std::errc() || read.ptr != value.data() + value.size())
		return fail(ErrorKind::invalid_argument,
			    text("invalid ", key, ": '", value, "' is not ",
				 std::is_signed_v<Number> ? "an integer" : "a positive integer"));
	return number;
}

// Parses 64 bits and clamps, so that a very large limit means the maximum.
Result<std::uint32_t> limit_of(const Call &call, std::uint32_t otherwise, std::uint32_t max)
{
	const auto limit = NW_TRY(number_of<std::uint64_t>(call, "limit"));
	return static_cast<std::uint32_t>(
		std::clamp<std::uint64_t>(limit.value_or(otherwise), 1, std::uint64_t{max}));
}

std::unexpected<Error> refused(std::string_view key, std::string_view value, std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text("invalid ", key, " value: ", value, ": ", why));
}

// Parses "10.0.0.7" or "10.0.0.7/24". Host bits are allowed, because users often type them.
Result<Network> network_of(const std::string &value)
{
	return parse_address_and_length(value).transform(
		[](const Network &written) { return Network::around(written.address, written.length); });
}

Result<> read_networks(const Call &call, std::string_view key, std::vector<Network> &out)
{
	for (const std::string &value : filled_values(call, key)) {
		const auto network = network_of(value);
		if (!network)
			return refused(key, value, "neither an IP address nor a CIDR");
		out.push_back(*network);
	}
	return {};
}

Result<> read_ports(const Call &call, std::string_view key,
		    std::vector<std::pair<std::uint16_t, std::uint16_t>> &out)
{
	for (const std::string &value : filled_values(call, key)) {
		const auto dash = value.find('-');
		const auto first = parse_number(value.substr(0, dash), 65535);
		const auto last =
			dash == std::string::npos ? first : parse_number(value.substr(dash + 1), 65535);
		if (!first || !last || *first > *last)
			return refused(key, value,
				       "neither a port (0 to 65535) nor a range such as 1000-2000");
		out.push_back({static_cast<std::uint16_t>(*first), static_cast<std::uint16_t>(*last)});
	}
	return {};
}

} // namespace

Result<FindingFilter> finding_filter(const Call &call)
{
	FindingFilter filter;
	for (const std::string &value : filled_values(call, "policy_id")) {
		const auto id = parse_uuid(value);
		if (!id)
			return fail(ErrorKind::invalid_argument,
				    text("invalid policy_id: '", value, "' is not a UUID"));
		filter.policy_ids.push_back(*id);
	}
	for (const std::string &value : filled_values(call, "finding_type")) {
		const std::string type = lower(value);
		if (std::ranges::find(finding_types, type) == std::end(finding_types))
			return fail(ErrorKind::invalid_argument, text("invalid finding_type value: ", value));
		filter.types.push_back(type);
	}
	for (const std::string &value : filled_values(call, "source_group"))
		filter.source_groups.push_back(lower(value));
	const auto since = number_of<std::int64_t>(call, "since");
	const auto until = number_of<std::int64_t>(call, "until");
	for (const auto *time : {&since, &until})
		if (!*time)
			return std::unexpected(time->error());
	filter.since_s = *since;
	filter.until_s = *until;
	filter.limit = NW_TRY(finding_limit(call));
	filter.is_fresh = call.query_value("fresh") == "true";
	for (const std::string &value : filled_values(call, "host")) {
		const auto entry = hosts::parse_entry(value);
		if (!entry)
			return refused("host", value, entry.error().what);
		filter.names.push_back(*entry);
	}
	NW_TRY(read_networks(call, "src_cidr", filter.sources));
	NW_TRY(read_networks(call, "dst_cidr", filter.destinations));
	NW_TRY(read_ports(call, "dst_port", filter.ports));
	return filter;
}

Result<std::uint32_t> finding_limit(const Call &call)
{
	return limit_of(call, FindingFilter{}.limit, finding_limit_max);
}

Result<FlowFilter> flow_filter(const Call &call)
{
	const auto limit = NW_TRY(limit_of(call, flow_limit_default, flow_limit_max));
	FlowFilter filter{.limit = limit};
	NW_TRY(read_networks(call, "address", filter.networks));
	NW_TRY(read_ports(call, "port", filter.ports));
	for (const std::string &value : filled_values(call, "proto")) {
		const auto protocol = parse_protocol(value);
		if (!protocol)
			return refused("proto", value, "neither tcp, udp, icmp nor 0 to 255");
		filter.protocols.push_back(*protocol);
	}
	for (const std::string &value : filled_values(call, "state"))
		filter.states.push_back(lower(value));
	filter.rules = filled_values(call, "rule");
	return filter;
}

} // namespace neuwerk::api
