// Compiles the wiretap filters into one predicate on a flow. No other file of this module uses RE2.
#include "api/handling/diagnostics_query.h"

#include "api/handling/written_uuid.h"
#include "base/address.h"
#include "base/text.h"

#include <re2/re2.h>

#include <algorithm>
#include <memory>

namespace neuwerk::api {

namespace {

constexpr std::int64_t regex_limit_bytes = 1 << 20; // of one compiled pattern, as in a policy

struct PortRange {
	std::uint16_t first, last;
};

// OR within a list, AND across; an empty list: all.
struct Wanted {
	std::vector<Network> sources, destinations;
	std::vector<std::unique_ptr<RE2>> hostnames;
	std::vector<std::uint8_t> protocols;
	std::vector<PortRange> source_ports, destination_ports;
};

std::unexpected<Error> refused(std::string_view key, std::string_view value, std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text("invalid ", key, " value: ", value, ": ", why));
}

// Parses "10.0.0.0/8" or "10.0.0.7". Host bits are allowed, because users often type them.
Result<Network> read_network(std::string_view key, std::string_view value)
{
	const auto host = parse_address_and_length(value.substr(0, value.find('/')));
	if (!host)
		return refused(key, value, "neither an IP address nor a CIDR");
	const auto written = parse_address_and_length(value);
	if (!written)
		return refused(key, value, text("a prefix length is 0 to ", host->length));
	return Network::around(written->address, written->length);
}

// "443" or "1000-2000"
Result<PortRange> read_ports(std::string_view key, std::string_view value)
{
	const auto dash = value.find('-');
	const auto first = parse_number(value.substr(0, dash), 65535);
	const auto last =
		dash == std::string_view::npos ? first : parse_number(value.substr(dash + 1), 65535);
	if (!first || !last)
		return refused(key, value, "neither a port (0 to 65535) nor a range of ports");
	if (*first > *last)
		return refused(key, value, "the range ends before it starts");
	return PortRange{static_cast<std::uint16_t>(*first), static_cast<std::uint16_t>(*last)};
}

// Calls `read` with each value of the key that is not blank; the first error stays.
template <typename Read>
Result<> each_value(const Call &call, std::string_view key, const Read &read)
{
	for (const std::string &raw : call.query_values(key)) {
		const std::string_view value = trimmed(raw);
		if (value.empty())
			continue;
		NW_TRY(read(value));
	}
	return {};
}

template <typename Value>
Result<> collect(const Call &call, std::string_view key,
		 Result<Value> (*read)(std::string_view key, std::string_view value),
		 std::vector<Value> &into)
{
	return each_value(call, key, [&](std::string_view value) -> Result<> {
		const auto one = NW_TRY(read(key, value));
		into.push_back(one);
		return {};
	});
}

Result<> collect_hostnames(const Call &call, Wanted &wanted)
{
	return each_value(call, "hostname", [&](std::string_view value) -> Result<> {
		RE2::Options options;
		options.set_max_mem(regex_limit_bytes);
		options.set_case_sensitive(false);
		options.set_log_errors(false);
		auto pattern = std::make_unique<RE2>(re2::StringPiece(value.data(), value.size()), options);
		if (!pattern->ok())
			return refused("hostname", value, pattern->error());
		wanted.hostnames.push_back(std::move(pattern));
		return {};
	});
}

Result<> collect_protocols(const Call &call, Wanted &wanted)
{
	bool is_any = false;
	auto read = each_value(call, "proto", [&](std::string_view value) -> Result<> {
		if (lower(value) == "any") {
			is_any = true;
			return {};
		}
		const auto protocol = parse_protocol(value);
		if (!protocol)
			return refused("proto", value, "neither any, tcp, udp, icmp nor 0 to 255");
		wanted.protocols.push_back(*protocol);
		return {};
	});
	if (is_any)
		wanted.protocols.clear();
	return read;
}

bool has_address(const std::vector<Network> &networks, Address address)
{
	return networks.empty() || std::ranges::any_of(networks, [&](const Network &network) {
		       return network.contains(address);
	       });
}

bool has_port(const std::vector<PortRange> &ranges, std::uint16_t port)
{
	return ranges.empty() || std::ranges::any_of(ranges, [&](const PortRange &range) {
		       return range.first <= port && port <= range.last;
	       });
}

bool has_hostname(const std::vector<std::unique_ptr<RE2>> &patterns, std::string_view hostname)
{
	if (patterns.empty())
		return true;
	const re2::StringPiece name(hostname.data(), hostname.size());
	return !hostname.empty() && std::ranges::any_of(patterns, [&](const auto &pattern) {
		return RE2::PartialMatch(name, *pattern);
	});
}

bool wants(const Wanted &wanted, const WiretapFlow &flow)
{
	const bool has_protocol =
		wanted.protocols.empty() ||
		std::ranges::find(wanted.protocols, flow.packet.protocol) != wanted.protocols.end();
	return has_protocol && has_address(wanted.sources, flow.packet.source) &&
	       has_address(wanted.destinations, flow.packet.destination) &&
	       has_port(wanted.source_ports, flow.packet.source_port) &&
	       has_port(wanted.destination_ports, flow.packet.destination_port) &&
	       has_hostname(wanted.hostnames, flow.hostname);
}

} // namespace

Result<WiretapFilter> wiretap_filter(const Call &call)
{
	const auto wanted = std::make_shared<Wanted>();
	for (const auto &read :
	     {collect(call, "src_cidr", read_network, wanted->sources),
	      collect(call, "dst_cidr", read_network, wanted->destinations), collect_hostnames(call, *wanted),
	      collect_protocols(call, *wanted), collect(call, "src_port", read_ports, wanted->source_ports),
	      collect(call, "dst_port", read_ports, wanted->destination_ports)})
		if (!read)
			return std::unexpected(read.error());
	return [wanted](const WiretapFlow &flow) { return wants(*wanted, flow); };
}

} // namespace neuwerk::api
