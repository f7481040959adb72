// Repairs the header fields and chunk sizes of a response.
#include "proxy/protocols/untidy_response.h"

#include "base/http/first_line.h"
#include "base/spelling.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

// Replaces the fields of a name by one that lists their items, without repetitions and without `ignored`.
void merge_items(Fields &fields, std::string_view name, std::string_view ignored)
{
	std::string merged;
	std::string_view last;
	for (const inspection::Header &field : fields.all())
		for (std::string_view rest = equal_ignoring_case(field.name, name) ? field.value : "";
		     !rest.empty();) {
			const std::string_view written = rest.substr(0, rest.find(',')),
					       item = trimmed(written);
			rest.remove_prefix(std::min(written.size() + 1, rest.size()));
			if (!item.empty() && !equal_ignoring_case(item, ignored) &&
			    !equal_ignoring_case(item, last))
				merged.append(merged.empty() ? "" : ", ").append(last = item);
		}
	fields.remove(name);
	if (!merged.empty())
		fields.add(name, merged);
}

// Takes a line with its continuation lines. RFC 9110 §5.5 makes spaces of CR, LF and NUL.
std::string take_field(std::string_view &lines)
{
	std::size_t end = lines.find('\n');
	while (end < lines.size() - 1 && (lines[end + 1] == ' ' || lines[end + 1] == '\t'))
		end = lines.find('\n', end + 1);
	std::string field(lines.substr(0, end));
	lines.remove_prefix(std::min(field.size() + 1, lines.size()));
	std::ranges::replace_if(
		field, [](char each) { return each == '\r' || each == '\n' || each == '\0'; }, ' ');
	return field;
}

} // namespace

Fields read_untidy_fields(std::string_view lines)
{
	Fields fields;
	while (!lines.empty()) {
		const std::string field = take_field(lines);
		const std::size_t colon = field.find(':');
		const std::string_view name = trimmed(std::string_view(field).substr(0, colon));
		if (colon != std::string::npos && is_http_token_character(field.front()) &&
		    std::ranges::all_of(name, is_http_token_character))
			fields.add(name, trimmed(std::string_view(field).substr(colon + 1)));
	}
	merge_items(fields, "Transfer-Encoding", "identity");
	merge_items(fields, "Content-Length", "");
	if (fields.find("transfer-encoding"))
		fields.remove("content-length");
	return fields;
}

std::string repaired_chunk_header(std::string_view input)
{
	const std::size_t begin = input.starts_with("\r\n") ? 2 : 0;
	const std::size_t blanks = input.find_first_not_of("0123456789abcdefABCDEF", begin);
	const std::size_t end = input.find_first_not_of(" \t", blanks);
	if (blanks == begin || end == blanks || end == std::string_view::npos || input[end] != '\r')
		return {};
	const bool is_last = input.find_first_not_of('0', begin) == blanks;
	std::string header(input.substr(0, is_last ? input.size() : end + 2));
	return header.erase(blanks, end - blanks).insert(begin, end - blanks, '0');
}

} // namespace neuwerk::proxy
