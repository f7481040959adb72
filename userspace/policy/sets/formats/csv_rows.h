// Splits CSV into rows (RFC 4180). It also accepts comment lines and blanks around quotes, as abuse.ch writes
// them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::feeds {

inline constexpr std::string_view csv_separators = ",;\t|";

struct CsvRow {
	std::vector<std::string> cells; // trimmed, and without the empty ones at the end
	std::uint32_t line = 0;
	bool is_comment = false;
	bool has_open_quote = false; // The text ends within a cell.
};

class CsvRows {
public:
	// The separator is the most frequent one in the first lines.
	explicit CsvRows(std::string_view text);

	// Reads the next row that has a cell. Returns false at the end.
	[[nodiscard]] bool next(CsvRow &row);

private:
	void read_cells(std::string_view &rest, CsvRow &row);

	std::string_view rest_;
	char separator_ = ',';
	std::uint32_t line_ = 1;
};

} // namespace neuwerk::feeds
