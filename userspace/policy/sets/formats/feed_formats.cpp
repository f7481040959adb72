// Decodes the pages of a list, recognises the format by the first lines, and calls its reader.
#include "policy/sets/formats/feed_formats.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "policy/sets/formats/csv_rows.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/readers.h"
#include "policy/sets/formats/resolver_lines.h"
#include "policy/sets/formats/value.h"
#include "policy/sets/formats/unpack.h"

#include <deque>

namespace neuwerk::feeds {

namespace {

constexpr std::size_t sample_limit_lines = 200, sample_limit_bytes = 4096; // of one line

std::unexpected<Error> refuse_feed(std::string why)
{
	return fail(ErrorKind::invalid_argument, std::move(why));
}

// A legacy code page is accepted, because it usually appears only in remarks. An item with such a byte is
// skipped.
Result<std::string_view> text_of_page(std::string_view bytes, std::string &converted)
{
	Result<std::string_view> page = utf8_of(bytes, converted);
	if (!page && !bytes.contains('\0'))
		page = bytes.substr(bytes.starts_with("\xef\xbb\xbf") ? 3 : 0);
	if (page && is_blank(*page))
		return refuse_feed("it is empty");
	if (page && trimmed(*page).starts_with('<'))
		return refuse_feed("it is an HTML or XML page, such as an error or a login form");
	return page;
}

// Returns the format that one line suggests.
std::optional<Format> format_of_line(std::string_view line)
{
	const std::string item = lower(plain_item(line));
	const auto words = words_of(item);
	if (words.empty())
		return {};
	if (item.starts_with("[adblock") || item.starts_with("||") || item.starts_with("@@"))
		return Format::adguard;
	if (words[0] == "acl" || parse_value(item))
		return Format::plain;
	if (const auto syntax = resolver_syntax_of(line))
		return syntax;
	if (words[0] == "$ttl" || words[0] == "$origin" ||
	    std::ranges::count(words, "cname") + std::ranges::count(words, "soa") != 0)
		return Format::rpz;
	return item.find_first_of(csv_separators) != std::string::npos ? std::optional(Format::csv)
								       : std::nullopt;
}

// Returns nothing for a JSON document, which read_json() recognises.
std::optional<Format> recognise_text(std::string_view page)
{
	const std::string_view start = trimmed(page);
	if (start.starts_with('{'))
		return start.substr(0, start.find_first_of("\n[")).contains("\"cidr\"")
			       ? std::optional(Format::spamhaus)
			       : std::nullopt;
	if (start.starts_with('[') && trimmed(start.substr(1)).find_first_of("{]\"") == 0)
		return {};
	std::map<Format, std::size_t> votes{{Format::plain, 0}};
	for (std::size_t count = 0; count < sample_limit_lines && !page.empty();)
		if (const auto format = format_of_line(take_line(page).substr(0, sample_limit_bytes))) {
			votes[*format]++;
			count++;
		}
	const Format most =
		std::ranges::max_element(votes, {}, [](const auto &vote) { return vote.second; })->first;
	const bool has_filters = most != Format::csv && most != Format::rpz &&
				 (start.contains("\n||") || start.contains("\n@@"));
	// That reader also takes the lines of plain lists, hosts files and dnsmasq.
	return has_filters || votes.contains(Format::adguard) ? Format::adguard : most;
}

} // namespace

Result<Feed> read_feed(std::span<const std::string_view> pages, const ReadOptions &options)
{
	static const std::map<Format, void (*)(std::string_view, Collector &)> line_readers{
		{Format::plain, read_plain},  {Format::hosts, read_hosts}, {Format::adguard, read_adguard},
		{Format::rpz, read_rpz},      {Format::csv, read_csv},     {Format::spamhaus, read_spamhaus},
		{Format::dnsmasq, read_plain}};
	auto selection = NW_TRY(Selection::parse(options.selection));
	std::deque<std::string> converted;
	std::vector<std::string_view> texts;
	std::size_t total_bytes = 0;
	for (std::string_view page : pages) {
		if (is_packed(page)) {
			auto content = NW_TRY(unpack(page, feed_limit_bytes));
			page = converted.emplace_back(std::move(content));
		}
		total_bytes += page.size();
		if (total_bytes > feed_limit_bytes)
			return refuse_feed(text("it is larger than ", feed_limit_bytes >> 20, " MiB"));
		const auto decoded = NW_TRY(text_of_page(page, converted.emplace_back()));
		texts.push_back(decoded);
	}
	if (texts.empty())
		return refuse_feed("it is empty");
	Collector collector(options, std::move(selection));
	std::optional<Format> format = options.format;
	if (!format)
		format = collector.selection.has("field") ? Format::json : recognise_text(texts.front());
	if (format && line_readers.contains(*format))
		line_readers.at (*format)(texts.front(), collector);
	else
		format = read_json(texts, format, collector);
	if (texts.size() > 1 && format != Format::taxii)
		collector.refuse("only a TAXII collection has several pages");
	return std::move(collector).finish(*format);
}

} // namespace neuwerk::feeds
