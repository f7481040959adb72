// Reads lists with one item on each line, Squid's ACLs, and hosts files.
#include "policy/sets/formats/readers.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/resolver_lines.h"

namespace neuwerk::feeds {

namespace {

constexpr std::string_view squid_types[] = {"src", "dst", "srcdomain", "dstdomain", "ssl::server_name"};

void add_resolver_line(std::string_view line, Collector &collector)
{
	read_resolver_line(line, collector, [&](std::string_view name, bool is_exception) {
		collector.add(name, {.is_exception = is_exception});
	});
}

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
	const bool is_squid_conf = list.starts_with("acl ") || list.contains("\nacl ");
	std::set<std::string_view> acl_names;
	for_each_line(list, collector.position, [&](std::string_view line) {
		const std::string_view item = plain_item(line);
		const auto words = words_of(is_squid_conf ? item : "");
		if (words.size() > 3 && words[0] == "acl")
			read_squid_acl(words, acl_names, collector);
		else if (resolver_syntax_of(line))
			add_resolver_line(line, collector);
		else if (words.size() > 1)
			collector.ignore(text(quoted(words[0]), " is another directive of Squid"));
		else if (!item.empty())
			collector.add(item);
	});
	if (acl_names.size() > 1 && !collector.selection.has("acl"))
		collector.refuse(
			text("it has the ACLs ", collector.selection.offered("acl"), ": select acl=NAME"));
}

void read_hosts(std::string_view list, Collector &collector)
{
	for_each_line(list, collector.position, [&](std::string_view line) {
		const std::string_view item = plain_item(line);
		if (item.empty())
			return;
		if (collector.options.format || item.find_first_of(" \t=") != std::string_view::npos)
			add_resolver_line(line, collector);
		else
			collector.add(item);
	});
}

} // namespace neuwerk::feeds
