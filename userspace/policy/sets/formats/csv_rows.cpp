// Reads one row at a time, so that a large file needs no copy.
#include "policy/sets/formats/csv_rows.h"

#include "policy/sets/formats/lines.h"

#include <map>

namespace neuwerk::feeds {

namespace {

constexpr std::size_t separator_sample_bytes = 64 << 10, column_limit_count = 1000;

} // namespace

CsvRows::CsvRows(std::string_view text) : rest_(text)
{
	std::map<char, std::size_t> counts;
	for (std::string_view sample = text.substr(0, separator_sample_bytes); !sample.empty();) {
		const std::string_view line = take_line(sample);
		bool is_quoted = false;
		for (const char letter : line.starts_with('#') ? "" : line) {
			is_quoted ^= letter == '"';
			if (!is_quoted && csv_separators.contains(letter))
				counts[letter]++;
		}
	}
	for (const char separator : csv_separators)
		if (counts[separator] > counts[separator_])
			separator_ = separator;
}

bool CsvRows::next(CsvRow &row)
{
	for (row = {}; row.cells.empty() && !row.has_open_quote && !rest_.empty();) {
		row.line = line_++;
		row.is_comment = rest_.starts_with('#');
		if (row.is_comment) {
			std::string_view comment = take_line(rest_).substr(1);
			read_cells(comment, row);
			row.has_open_quote = false;
		} else {
			read_cells(rest_, row);
		}
	}
	return !row.cells.empty() || row.has_open_quote;
}

void CsvRows::read_cells(std::string_view &rest, CsvRow &row)
{
	std::string cell;
	const auto end_cell = [&] {
		// A spreadsheet keeps the quotes that follow a blank as a part of the cell.
		if (row.cells.size() < column_limit_count)
			row.cells.emplace_back(without(cell, " \t\r\n\""));
		cell.clear();
	};
	bool is_quoted = false, may_open_quote = true;
	while (!rest.empty()) {
		const char letter = rest.front();
		rest.remove_prefix(1);
		if (letter == '"' && is_quoted && rest.starts_with('"')) {
			cell += letter;
			rest.remove_prefix(1);
		} else if (letter == '"' && (is_quoted || may_open_quote)) {
			is_quoted = !is_quoted;
			may_open_quote = false;
		} else if (!is_quoted && letter == '\n') {
			break;
		} else if (!is_quoted && letter == separator_) {
			end_cell();
			may_open_quote = true;
		} else {
			cell += letter;
			line_ += letter == '\n' ? 1 : 0;
			may_open_quote &= letter == ' ';
		}
	}
	end_cell();
	row.has_open_quote = is_quoted;
	while (!row.cells.empty() && row.cells.back().empty())
		row.cells.pop_back();
}

} // namespace neuwerk::feeds
