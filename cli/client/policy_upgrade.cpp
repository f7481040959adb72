// Finds the patterns with the YAML parser, and replaces their text in place.
#include "client/policy_upgrade.h"

#include "base/saved_text.h"
#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/regex_entries.h"
#include "base/yaml/parser.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

namespace neuwerk::cli {

namespace {

constexpr std::string_view old_key = "dns_hostname";
constexpr std::size_t nesting_limit_count = 32, not_found = std::string_view::npos;

struct Pattern {
	yaml::Mark key;
	std::string value; // empty for an alias
};

Result<std::vector<Pattern>> patterns_in(std::string_view source)
{
	using enum yaml::Event::Type;
	enum class Next { key, value, item };
	yaml::Parser parser(source);
	std::vector<Pattern> found;
	std::vector<Next> open{Next::item};
	std::optional<yaml::Mark> key;
	for (;;) {
		const auto event = NW_TRY(parser.next());
		if (event.type == stream_end)
			return found;
		if (open.size() > nesting_limit_count)
			return fail(ErrorKind::invalid_argument, "the document is nested too deeply");
		if (key && !(event.is_plain && yaml::is_null(event.value)))
			found.push_back({*key, std::string(event.value)});
		key = open.back() == Next::key && event.value == old_key ? std::optional(event.mark)
									 : std::nullopt;
		if (open.back() != Next::item)
			open.back() = open.back() == Next::key ? Next::value : Next::key;
		if (event.type == collection_end)
			open.pop_back();
		else if (event.type == mapping || event.type == sequence)
			open.push_back(event.type == mapping ? Next::key : Next::item);
	}
}

// The length of `dns_hostname: VALUE` at the start of `text`. It is 0 for a form that is not rewritten: an
// anchor, a tag or a block scalar.
std::size_t pair_bytes(std::string_view text, std::string_view value)
{
	const std::size_t begin = text.find_first_not_of(" \t\r\n", text.find(':') + 1);
	if (begin == not_found)
		return 0;
	if (text[begin] != '"' && text[begin] != '\'')
		return text.substr(begin).starts_with(value) ? begin + value.size() : 0;
	return value.find(text[begin]) == not_found ? text.find(text[begin], begin + 1) + 1 : 0;
}

// Empty if the pattern has no valid list.
std::string list_for(const hosts::RegexEntries &meaning)
{
	std::string items;
	for (const std::string &entry : meaning.entries) {
		if (!hosts::parse_entry(entry).and_then(hosts::check_scope))
			return {};
		items += text(items.empty() ? "[" : ", ", '"', entry, '"');
	}
	return items.empty() ? items : items + ']';
}

// Moves forward through a text. The parser counts columns in characters.
struct TextCursor {
	std::string_view text;
	std::size_t offset = 0;
	yaml::Mark mark = {};

	std::size_t offset_of(yaml::Mark wanted)
	{
		for (; offset < text.size() &&
		       std::pair(mark.line, mark.column) < std::pair(wanted.line, wanted.column);
		     offset++)
			if (text[offset] == '\n' ||
			    (text[offset] == '\r' && text.substr(offset, 2) != "\r\n"))
				mark = {mark.line + 1, 0};
			else if ((text[offset] & 0xc0) != 0x80)
				mark.column++;
		return offset;
	}
};

} // namespace

Result<UpgradedPolicy> upgrade_policy(std::string_view bytes)
{
	std::string converted;
	const auto document = utf8_of(bytes, converted);
	const auto patterns = NW_TRY(document.and_then(patterns_in));
	UpgradedPolicy out;
	TextCursor cursor{*document};
	std::size_t copied = 0;
	for (const auto &[mark, value] : patterns) {
		const std::string_view rest = document->substr(cursor.offset_of(mark));
		const bool is_quoted = rest.starts_with('"') || rest.starts_with('\'');
		const hosts::RegexEntries meaning = hosts::entries_of_regex(trimmed(value));
		const std::string list = list_for(meaning), place = text("line ", mark.line + 1);
		const std::size_t length =
			rest.substr(is_quoted).starts_with(old_key) ? pair_bytes(rest, value) : 0;
		if (trimmed(value).empty() || list.empty() || length == 0) {
			out.warnings.push_back(text(place, ": ", neuwerk::quoted(value),
						    " is left as it is: rewrite it by hand"));
			continue;
		}
		if (!meaning.is_exact)
			out.warnings.push_back(text(place, ": ", list,
						    meaning.unintended.empty()
							    ? " may match other names than the pattern did"
							    : " no longer matches names such as ",
						    meaning.unintended));
		const std::string pair = text(is_quoted ? "\"hosts\": " : "hosts: ", list);
		out.difference += text(place, "\n- ", rest.substr(0, length), "\n+ ", pair, '\n');
		out.document.append(document->substr(copied, cursor.offset - copied)).append(pair);
		copied = cursor.offset + length;
		out.rule_count++;
	}
	out.document += document->substr(copied);
	return out;
}

Result<> replace_file(Files &files, const std::string &path, std::string_view content)
{
	std::error_code error;
	const std::string real = std::filesystem::canonical(path, error);
	struct stat old {};
	if (error || stat(real.c_str(), &old) != 0 || !S_ISREG(old.st_mode))
		return fail(ErrorKind::invalid_argument, path + " is not a regular file");
	// Only root can give a file away.
	return write_whole(files, real, content, old.st_mode & ACCESSPERMS).transform([&] {
		std::ignore = chown(real.c_str(), old.st_uid, old.st_gid);
	});
}

} // namespace neuwerk::cli
