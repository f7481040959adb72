// Implements `neuwerkctl feed preview`, which shows what a published list contains.
#include "nouns.h"

#include "base/address.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/sets/formats/feed_formats.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

constexpr std::uint64_t previewed_entry_count = 20;

Json json_of_ports(const std::vector<std::uint16_t> &ports)
{
	Json::Array list;
	for (const std::uint64_t port : ports)
		list.emplace_back(port);
	return list;
}

Json json_of_entry(const feeds::Entry &entry, const feeds::Ports &ports)
{
	const Network *network = std::get_if<Network>(&entry.target);
	return Json::object(
		{{"entry", network ? format_network(*network) : std::get<std::string>(entry.target)},
		 {"kind", entry.is_exception  ? "exception"
			  : entry.is_from_url ? "url_host"
			  : network           ? "network"
					      : "host"},
		 {"tcp_ports", json_of_ports(ports.tcp)},
		 {"udp_ports", json_of_ports(ports.udp)},
		 {"expires",
		  entry.expires_s == feeds::Entry::never ? Json() : format_time_s(entry.expires_s)},
		 {"position", std::uint64_t{entry.position}}});
}

Json json_of_omissions(const feeds::Omissions &omissions)
{
	Json::Array examples;
	for (const auto &[position, what] : omissions.examples)
		examples.push_back(Json::object({{"position", std::uint64_t{position}}, {"what", what}}));
	return Json::object({{"count", std::uint64_t{omissions.count}}, {"examples", std::move(examples)}});
}

Json json_of_feed(const feeds::Feed &feed, std::size_t limit)
{
	Json::Array entries;
	for (const feeds::Entry &entry : std::span(feed.entries).first(std::min(limit, feed.entries.size())))
		entries.push_back(json_of_entry(entry, feed.ports[entry.ports]));
	Json json = Json::object({{"format", std::string(name_of(feed.format))},
				  {"published", feed.published_s ? format_time_s(*feed.published_s) : Json()},
				  {"entry_count", std::uint64_t{feed.entries.size()}},
				  {"skipped", json_of_omissions(feed.skipped)},
				  {"reserved", json_of_omissions(feed.reserved)},
				  {"ignored", json_of_omissions(feed.ignored)},
				  {"warnings", Json::Array(feed.warnings.begin(), feed.warnings.end())}});
	json.set("entries", std::move(entries));
	return json;
}

Result<> preview_feed(Session &session)
{
	const Words &words = session.words;
	std::vector<std::string> paths = words.all("--page"), contents;
	paths.insert(paths.begin(), words.get("FILE"));
	for (const std::string &path : paths) {
		auto content = NW_TRY(read_file(session.world, path));
		contents.push_back(std::move(content));
	}
	feeds::ReadOptions options{.selection = words.all("--select"),
				   .keeps_reserved = words.has("--keep-reserved"),
				   .now_s = session.world.now_s(),
				   .includes_subdomains = words.has("--include-subdomains")};
	if (words.has("--list-format"))
		options.format = static_cast<feeds::Format>(
			std::ranges::find(feeds::format_names, words.get("--list-format")) -
			feeds::format_names.begin());
	const auto feed =
		feeds::read_feed(std::vector<std::string_view>(contents.begin(), contents.end()), options);
	if (!feed)
		return fail(feed.error().kind, text(paths.front(), ": ", feed.error().what));
	const Json json = json_of_feed(
		*feed,
		parse_number(words.get("--limit"), feeds::entry_limit_count).value_or(previewed_entry_count));
	session.print(session.is_table() ? render_feed_preview(json, session.style)
					 : structured(json, session.style.format));
	for (const std::string &warning : feed->warnings)
		session.warn(warning);
	return {};
}

} // namespace

std::vector<Handler> feed_preview_handlers()
{
	return {{.words = "feed preview", .run = preview_feed, .offline = true}};
}

} // namespace neuwerk::cli
