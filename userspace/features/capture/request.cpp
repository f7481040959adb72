// Checks each parameter of a capture, and turns the filters into its settings.
#include "features/capture/request.h"

#include "api/handling/diagnostics_query.h"
#include "base/printable.h"
#include "base/text.h"
#include "features/capture/filter.h"
#include "policy/model/verdicts.h"

namespace neuwerk::capture {

namespace {

std::unexpected<Error> invalid_value(std::string_view key, std::string_view value, std::string_view reason)
{
	return fail(ErrorKind::invalid_argument,
		    text("invalid ", key, " value: ", printable(value), ": ", reason));
}

Result<> read_number(const api::Call &call, std::string_view key, std::uint64_t min, std::uint64_t max,
		     std::uint64_t &into)
{
	const auto value = call.query_value(key);
	if (!value)
		return {};
	const auto number = parse_number(*value, max);
	if (!number || *number < min)
		return invalid_value(key, *value, text("expected a number from ", min, " to ", max));
	into = *number;
	return {};
}

bool is_verdict_of(std::string_view word, unsigned verdict)
{
	const std::string_view label = verdict_label(verdict);
	if (verdict >= NW_VERDICT_COUNT)
		return verdict == NW_CAPTURE_GENERATED && word == label;
	if (word == "dropped")
		return model::verdict_fate(verdict) == "drop";
	return word == "forwarded" || word == "denied" ? label.starts_with(word) : label == word;
}

Result<> read_verdicts(const api::Call &call, nw_capture_settings &settings)
{
	for (const std::string &word : call.query_values("verdict")) {
		__u64 selected = 0;
		for (unsigned verdict = 0; verdict < NW_VERDICT_ROOM; verdict++)
			selected |= __u64{is_verdict_of(word, verdict)} << verdict;
		if (selected == 0)
			return invalid_value("verdict", word,
					     "expected forwarded, denied, dropped, generated or a name from "
					     "`neuwerkctl counters --all`");
		settings.verdicts |= selected;
	}
	if (settings.verdicts == 0) // A packet with one of these two gets its final verdict later.
		settings.verdicts = ~(1ull << NW_VERDICT_handed_to_poller | 1ull << NW_VERDICT_held_for_tls);
	return {};
}

Result<> read_interfaces(const api::Call &call, std::span<const dataplane::PortSpec> ports, Request &request)
{
	std::string known;
	for (const dataplane::PortSpec &port : ports) {
		if (port.side == NW_SIDE_OUTSIDE)
			request.settings.outside_ports |= 1ULL << request.interfaces.size();
		request.interfaces.push_back(port.interface);
		known += port.interface + ", ";
	}
	for (const std::string &name : call.query_values("interface")) {
		const auto found = std::ranges::find(ports, name, &dataplane::PortSpec::interface);
		if (found == ports.end() && name != "any")
			return invalid_value("interface", name, text("expected ", known, "or any"));
		request.settings.ports |= found == ports.end() ? ~0ULL : 1ULL << (found - ports.begin());
	}
	return {};
}

std::string expression_of(const api::FlowFilter &filter)
{
	std::string all;
	const auto require_one_of = [&](const auto &values, const auto &term_of) {
		std::string terms;
		for (const auto &value : values)
			terms += text(terms.empty() ? "" : " or ", term_of(value));
		if (!terms.empty())
			all += text(all.empty() ? "(" : " and (", terms, ')');
	};
	require_one_of(filter.networks,
		       [](const Network &network) { return "net " + format_network(network); });
	require_one_of(filter.ports,
		       [](auto range) { return text("portrange ", range.first, '-', range.second); });
	require_one_of(filter.protocols, [](unsigned protocol) { return text("proto ", protocol); });
	return all;
}

Result<> read_filters(const api::Call &call, Request &request)
{
	request.expression = call.query_value("filter").value_or("");
	return api::flow_filter(call)
		.and_then([&](const api::FlowFilter &flows) {
			request.rules = flows.rules;
			return compile_filter(expression_of(flows));
		})
		.and_then([&](const nw_filter &flow) {
			request.settings.flow = flow;
			return compile_filter(request.expression);
		})
		.transform([&](const nw_filter &expression) { request.settings.expression = expression; });
}

} // namespace

std::string_view verdict_label(unsigned verdict)
{
	return verdict == NW_CAPTURE_GENERATED ? "generated" : model::verdict_name(verdict);
}

Result<Request> read_request(const api::Call &call, std::span<const dataplane::PortSpec> ports)
{
	constexpr std::uint64_t tcpdump_snap_bytes = 262'144;
	Request request;
	std::uint64_t snap_bytes = 0;
	for (const Result<> &read :
	     {read_number(call, "duration", 1, duration_limit_s, request.duration_s),
	      read_number(call, "count", 1, packet_limit_count, request.packet_count),
	      read_number(call, "size", file_min_bytes, file_limit_bytes, request.file_bytes),
	      read_number(call, "snaplen", 0, tcpdump_snap_bytes, snap_bytes),
	      read_verdicts(call, request.settings), read_interfaces(call, ports, request),
	      read_filters(call, request)})
		if (!read)
			return std::unexpected(read.error());
	if (snap_bytes == 0 || snap_bytes > NW_CAPTURE_FRAME_BYTES)
		snap_bytes = NW_CAPTURE_FRAME_BYTES;
	request.settings.snap_bytes = static_cast<__u32>(snap_bytes);
	return request;
}

} // namespace neuwerk::capture
