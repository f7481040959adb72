// Reads the expectations that an author wrote beside the rules.
#include "policy/read.h"

#include "abi/flow.h"
#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/url.h"
#include "path/packet.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

constexpr std::string_view code = "E_TEST";
constexpr std::uint32_t port_max = 65535;
constexpr std::uint32_t octet_max = 255;
constexpr std::uint32_t some_source_port = 49152; // the first of the dynamic ports, RFC 6335

Address read_address(Reading &reading, Object &object, std::string_view key)
{
	const std::string_view word = trimmed(object.required_text(key));
	const auto address = parse_address(word);
	if (!address)
		reading.fail(code, object.path(key), text(quoted(word), " is not an IP address"));
	return address.value_or(Address());
}

model::HttpCall read_call(Reading &reading, Object &object, const hosts::Url &url)
{
	model::HttpCall call{url.is_https, std::string(object.optional_text("method").value_or("GET")),
			     url.target};
	if (!hosts::is_http_token(call.method))
		reading.fail(code, object.path("method"),
			     text(quoted(call.method), " is not an HTTP method"));
	object.each_entry("headers", [&](std::string_view name, const Node &item, const Path &path) {
		const std::string_view value = trimmed(as_text(reading, item, path));
		if (!hosts::is_http_token(name) || value.empty())
			reading.fail(code, path,
				     "a header needs a name without spaces or colons, and a value");
		else if (std::ranges::count(call.headers, lower(name),
					    &std::pair<std::string, std::string>::first))
			reading.fail(code, path, "this header is given twice");
		call.headers.emplace_back(lower(name), value);
	});
	std::ranges::sort(call.headers);
	return call;
}

// Returns the URL in `to`, if that is one.
std::optional<hosts::Url> read_url(Reading &reading, Object &object)
{
	const std::string_view word = trimmed(object.required_text("to"));
	if (!hosts::looks_like_url(word)) {
		for (const char *key : {"method", "headers"})
			if (object.find(key))
				reading.fail(code, object.path(key),
					     "only a test with a URL in `to` takes this key");
		return std::nullopt;
	}
	const auto url = hosts::parse_url(word);
	if (!url)
		reading.fail(code, object.path("to"), url.error().what);
	return url.value_or(hosts::Url{});
}

void read_destination(Reading &reading, Object &object, const std::optional<hosts::Url> &url,
		      model::PolicyTest &test)
{
	const std::string_view word = url ? std::string_view(url->host) : object.required_text("to");
	if (!hosts::looks_like_name(word)) {
		test.packet.destination =
			url ? parse_address(word).value_or(Address()) : read_address(reading, object, "to");
		if (object.find("address"))
			reading.fail(code, object.path("address"),
				     "only a test with a hostname in `to` takes this key");
		return;
	}
	const auto name = hosts::parse_name(word);
	if (!name)
		reading.fail(code, object.path("to"), name.error().what);
	test.hostname = name.value_or("");
	test.packet.destination = object.find("address") ? read_address(reading, object, "address")
							 : model::placeholder_for(test.packet.source);
}

std::uint8_t read_protocol(Reading &reading, Object &object)
{
	const Node *node = object.find_required("proto");
	if (!node)
		return 0;
	const Path path = object.path("proto");
	if (node->kind() == Node::Kind::integer)
		return static_cast<std::uint8_t>(as_number(reading, *node, path, octet_max));
	const std::string_view word = as_text(reading, *node, path);
	const auto protocol = parse_protocol(trimmed(word));
	if (!protocol)
		reading.fail(code, path,
			     text(quoted(word),
				  " is not tcp, udp, icmp, icmpv6, esp, gre or a number from 0 to 255"));
	return protocol.value_or(0);
}

// Absent: nullopt.
std::optional<std::uint32_t> read_number(Reading &reading, Object &object, std::string_view key,
					 std::uint32_t max)
{
	const Node *node = object.find(key);
	if (!node)
		return std::nullopt;
	const Path path = object.path(key);
	if (node->kind() != Node::Kind::text)
		return as_number(reading, *node, path, max);
	const auto number = parse_number(trimmed(node->text()), max);
	if (!number)
		reading.fail(code, path, text(quoted(node->text()), " is not a number from 0 to ", max));
	return static_cast<std::uint32_t>(number.value_or(0));
}

model::PolicyTest read_test(Reading &reading, const Node &node, const Path &path)
{
	Object object(reading, node, path, Kind::test);
	model::PolicyTest test{};
	test.name = object.optional_text("name").value_or("");
	test.packet.source = read_address(reading, object, "from");
	const std::optional<hosts::Url> url = read_url(reading, object);
	if (url)
		test.call = Indirect(read_call(reading, object, *url));
	read_destination(reading, object, url, test);
	if (!test.packet.is_of_one_family())
		reading.fail(code, path, "from and to are of two families: a packet is IPv4 or IPv6");
	test.packet.protocol =
		url && !object.find("proto") ? std::uint8_t{NW_PROTOCOL_TCP} : read_protocol(reading, object);
	const bool has_ports =
		test.packet.protocol == NW_PROTOCOL_TCP || test.packet.protocol == NW_PROTOCOL_UDP;
	const auto source_port = read_number(reading, object, "sport", port_max);
	auto destination_port = read_number(reading, object, "dport", port_max);
	if (url &&
	    (test.packet.protocol != NW_PROTOCOL_TCP || destination_port.value_or(url->port) != url->port))
		reading.fail(code, path,
			     text("the URL means TCP port ", url->port, ": remove proto and dport"));
	if (url)
		destination_port = url->port;
	if (has_ports && !destination_port && !reading.failed())
		reading.fail(code, path, "dport is missing: which port does the packet go to?");
	test.packet.source_port = static_cast<std::uint16_t>(source_port.value_or(some_source_port));
	test.packet.destination_port = static_cast<std::uint16_t>(destination_port.value_or(0));
	test.packet.icmp_type =
		static_cast<std::uint8_t>(read_number(reading, object, "icmp_type", octet_max)
						  .value_or(nw_echo_request(test.packet.protocol)));
	test.packet.icmp_code =
		static_cast<std::uint8_t>(read_number(reading, object, "icmp_code", octet_max).value_or(0));
	test.expect = read_action(reading, code, object.required_text("expect"), object.path("expect"),
				  test.expects_reject);
	test.target = read_target(reading, object);
	test.is_inbound = read_flag(reading, object, "inbound") || test.target;
	if (test.is_inbound && (url || !test.hostname.empty()))
		reading.fail(code, object.path("to"), "an inbound test needs an address");
	if (test.is_inbound && test.expects_reject)
		reading.fail(code, object.path("expect"), "inbound traffic is never rejected: expect deny");
	if (test.target && test.expect != model::Action::allow)
		reading.fail(code, object.path("forward_to"),
			     "only a test that expects allow takes this key");
	if (const auto rule = object.optional_text("rule"))
		test.rule = std::string(*rule);
	return test;
}

} // namespace

void read_tests(Reading &reading, Object &document, std::vector<model::PolicyTest> &out)
{
	document.each("tests", [&](const Node &item, const Path &path) {
		if (out.size() == test_limit_count)
			reading.fail(code, path, text("more than ", test_limit_count, " tests"));
		else
			out.push_back(read_test(reading, item, path));
	});
}

} // namespace neuwerk::policy
