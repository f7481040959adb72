// neuwerkctl explain: what would happen to this packet, and which line of the policy says so?
#include "nouns.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/url.h"

namespace neuwerk::cli {

namespace {

Result<> check_request(const Words &words)
{
	if (const auto url = hosts::parse_url(words.get("--to")); !url)
		return fail(ErrorKind::invalid_argument, text("--to: ", url.error().what));
	for (const char *option : {"--proto", "--dport", "--icmp-type", "--icmp-code"})
		if (words.has(option))
			return fail(ErrorKind::invalid_argument,
				    text(option, ": the URL gives the protocol and the port"));
	for (const std::string &header : words.all("--header"))
		if (header.find(':') == std::string::npos)
			return fail(ErrorKind::invalid_argument, "--header: write it as 'Name: value'");
	return {};
}

Result<> check(const Words &words)
{
	if (const auto from = parse_address(words.get("--from")); !from)
		return fail(ErrorKind::invalid_argument, text("--from: ", from.error().what));
	if (words.has("--hostname") && words.has("--server-name"))
		return fail(ErrorKind::invalid_argument, "give either --hostname or --server-name");
	for (const char *option : {"--hostname", "--server-name"})
		if (words.has(option) && !parse_address(words.get("--to")))
			return fail(ErrorKind::invalid_argument, text(option, ": --to must be an address"));
	if (hosts::looks_like_url(words.get("--to")))
		return check_request(words);
	for (const char *option : {"--method", "--header"})
		if (words.has(option))
			return fail(ErrorKind::invalid_argument, text(option, ": --to must be a URL"));
	if (!words.has("--proto"))
		return fail(ErrorKind::invalid_argument, "missing --proto");
	if (const auto to = parse_address(words.get("--to"));
	    !to && !hosts::looks_like_name(words.get("--to")))
		return fail(ErrorKind::invalid_argument, text("--to: ", to.error().what));
	const std::string protocol = words.get("--proto");
	if (const auto number = parse_protocol(protocol); !number)
		return fail(ErrorKind::invalid_argument, text("--proto: ", number.error().what));
	if (has_ports(protocol) && !words.has("--dport"))
		return fail(ErrorKind::invalid_argument,
			    text("--dport: ", protocol, " needs a destination port"));
	return {};
}

std::uint64_t number_of(const Words &words, const char *name, std::uint64_t otherwise)
{
	return words.has(name) ? std::stoull(words.get(name)) : otherwise;
}

Json request_question(const Words &words)
{
	Json headers = Json::object({});
	for (const std::string &header : words.all("--header")) {
		const std::size_t colon = header.find(':');
		const std::size_t value = std::min(header.find_first_not_of(" \t", colon + 1), header.size());
		headers.set(header.substr(0, colon), header.substr(value));
	}
	return Json::object({{"source", words.get("--from")},
			     {"destination", words.get("--to")},
			     {"source_port", number_of(words, "--sport", 0)},
			     {"method", words.has("--method") ? words.get("--method") : std::string("GET")},
			     {"headers", headers}});
}

Json packet_question(const Words &words)
{
	const std::string protocol = format_protocol(*parse_protocol(words.get("--proto")));
	const std::uint64_t echo_request = protocol == "icmpv6" ? 128 : 8;
	return Json::object({
		{"source", words.get("--from")},
		{"destination", words.get("--to")},
		{"protocol", protocol},
		{"source_port", number_of(words, "--sport", 0)},
		{"destination_port", has_ports(protocol) ? number_of(words, "--dport", 0) : 0},
		{"icmp_type", number_of(words, "--icmp-type", echo_request)},
		{"icmp_code", number_of(words, "--icmp-code", 0)},
	});
}

Result<> explain(const Session &session)
{
	const Words &words = session.words;
	Json question =
		hosts::looks_like_url(words.get("--to")) ? request_question(words) : packet_question(words);
	for (const char *option : {"--hostname", "--server-name"})
		if (words.has(option))
			question.set("hostname", words.get(option));
	if (words.has("--server-name"))
		question.set("shows_hostname", true);
	return session.send("POST", "/api/v1/policy/explain", question, [&](const Json &answer) {
		return render_explanation(question, answer, session.style);
	});
}

} // namespace

std::vector<Handler> explain_handlers()
{
	return {{.words = "explain", .run = explain, .check = check},
		{.words = "policy explain", .run = explain, .check = check}};
}

} // namespace neuwerk::cli
