// A hosts file names single hosts. dnsmasq names whole domains.
#include "policy/sets/formats/resolver_lines.h"

#include "base/address.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/readers.h"

namespace neuwerk::feeds {

namespace {

constexpr std::string_view sink_addresses[] = {"0.0.0.0", "127.0.0.1", "::", "::1"};
constexpr std::string_view dnsmasq_options[] = {"address", "local", "server", "ipset", "nftset"};
// Every hosts file has these and the names without a dot, for the host itself.
constexpr std::string_view own_names[] = {"localhost.localdomain", "localhost4.localdomain4",
					  "localhost6.localdomain6", "0.0.0.0"};

// `option` is NAME=/DOMAIN/…/TARGET. As a server, the target `#` means the usual resolvers.
void read_dnsmasq_option(std::string_view option, Collector &collector, const TakeName &take)
{
	const std::size_t first = option.find('/'), last = option.rfind('/');
	const auto domains = words_of(option.substr(first, last - first), "/");
	const std::string_view target = option.substr(last + 1);
	const bool is_server = option.starts_with("server") || option.starts_with("local");
	if (domains.empty())
		return collector.skip(text(quoted(option), " has no domain between slashes"));
	if (is_server && !target.empty() && target != "#" && std::ranges::count(sink_addresses, target) == 0)
		return collector.skip(text(quoted(option), " only chooses a resolver"));
	for (const std::string_view domain : domains)
		take(text(domain.find_first_of(".*") == 0 ? "" : ".", domain), is_server && target == "#");
}

} // namespace

std::optional<Format> resolver_syntax_of(std::string_view line)
{
	line = trimmed(line);
	if (const std::size_t end = line.find("=/");
	    end != std::string_view::npos &&
	    std::ranges::count(dnsmasq_options, lower(line.substr(0, end))) != 0)
		return Format::dnsmasq;
	const bool is_hosts =
		std::ranges::count(sink_addresses, line.substr(0, line.find_first_of(blanks))) != 0 &&
		words_of(plain_item(line)).size() > 1 && words_of(line)[1] != "-";
	return is_hosts ? std::optional(Format::hosts) : std::nullopt;
}

void read_resolver_line(std::string_view line, Collector &collector, const TakeName &take)
{
	if (line.contains('=') && resolver_syntax_of(line) == Format::dnsmasq)
		return read_dnsmasq_option(lower(words_of(line).front()), collector, take);
	const auto words = words_of(plain_item(line));
	if (words.size() < 2 || !parse_address(words[0].substr(0, words[0].find('%'))))
		return collector.skip(
			text(quoted(trimmed(line)), " is not an address followed by hostnames"));
	for (const std::string_view name : std::span(words).subspan(1))
		if (parse_address(name) && name != "0.0.0.0")
			collector.skip(text(quoted(name), " is not a hostname"));
		else if (!name.contains('.') || std::ranges::count(own_names, lower(name)) != 0)
			collector.ignore(text(quoted(name), " is a local name"));
		else
			take(name, false);
}

} // namespace neuwerk::feeds
