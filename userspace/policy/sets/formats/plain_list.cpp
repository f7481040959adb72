// Reads lists with one item on each line, Squid's ACLs, and hosts files.
#include "policy/sets/formats/readers.h"

#include "base/address.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"

namespace neuwerk::feeds {

namespace {

constexpr std::string_view squid_types[] = {"src", "dst", "srcdomain", "dstdomain", "ssl::server_name"};
// Every hosts file has these and the names without a dot, for the host itself.
constexpr std::string_view own_names[] = {"localhost.localdomain", "localhost4.localdomain4",
					  "localhost6.localdomain6", "0.0.0.0"};

// `words` are: acl NAME TYPE [OPTION…] VALUE…
void read_squid_acl(std::span<const std::string_view> words, std::set<std::string_view> &names,
		    Collector &collector)
{
	if (std::ranges::count(squid_types, words[2]) == 0)
		return collector.skip(
			text("an ACL of the type ", quoted(words[2]), " has no addresses or hostnames"));
	if (!collector.selection.matches({{"acl", words[1]}}))
		return;
	if (names.size() < 2)
		names.insert(words[1]);
	for (const std::string_view value : words.subspan(3))
		if (value.starts_with('"'))
			collector.skip(
				text(quoted(value), " refers to another file: read that file instead"));
		else if (!value.starts_with('-'))
			collector.add(value);
}

} // namespace

std::string_view plain_item(std::string_view line)
{
	constexpr std::string_view padding = " \t\r\f\v\"',;";
	line = trimmed(line);
	if (line.starts_with(';') || line.starts_with('!') || line.starts_with("//"))
		return {};
	line = line.substr(0,
			   std::min({line.find('#'), line.find(" ;"), line.find("\t;"), line.find(" //")}));
	return without(line, padding);
}

void read_plain(std::string_view list, Collector &collector)
{
	const bool is_squid_conf = list.starts_with("acl ") || list.find("\nacl ") != std::string_view::npos;
	std::set<std::string_view> acl_names;
	for_each_line(list, collector.position, [&](std::string_view line) {
		const std::string_view item = plain_item(line);
		const auto words = words_of(is_squid_conf ? item : "");
		if (words.size() > 3 && words[0] == "acl")
			read_squid_acl(words, acl_names, collector);
		else if (!item.empty() && words.size() < 2) // The other directives of Squid are no items.
			collector.add(item);
	});
	if (acl_names.size() > 1 && !collector.selection.has("acl"))
		collector.refuse(
			text("it has the ACLs ", collector.selection.offered("acl"), ": select acl=NAME"));
}

void read_hosts(std::string_view list, Collector &collector)
{
	for_each_line(list, collector.position, [&](std::string_view line) {
		const auto words = words_of(plain_item(line));
		if (words.empty())
			return;
		if (words.size() == 1 || !parse_address(words[0].substr(0, words[0].find('%'))))
			return collector.skip(
				text(quoted(trimmed(line)), " is not an address followed by hostnames"));
		for (const std::string_view name : std::span(words).subspan(1))
			if (parse_address(name) && name != "0.0.0.0")
				collector.skip(text(quoted(name), " is not a hostname"));
			else if (name.find('.') != std::string_view::npos &&
				 std::ranges::count(own_names, lower(name)) == 0)
				collector.add(name);
	});
}

} // namespace neuwerk::feeds
