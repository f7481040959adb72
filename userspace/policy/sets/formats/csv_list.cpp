// Reads one column of a CSV file. It does not guess between two columns that both have addresses or
// hostnames.
#include "policy/sets/formats/readers.h"

#include "base/address.h"
#include "base/printable.h"
#include "base/text.h"
#include "policy/sets/formats/csv_rows.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/value.h"

namespace neuwerk::feeds {

namespace {

constexpr std::size_t sample_limit_rows = 200;
constexpr std::string_view count_remark = "Number of entries:"; // abuse.ch ends a file with it.

struct CsvLayout {
	CsvRow header;                                       // It has no cells if the file has no header.
	std::set<std::size_t> valid_columns;                 // Some cell of these is an item.
	std::optional<std::size_t> start, end, length, port; // columns that are known by their titles

	[[nodiscard]] std::string title(std::size_t column) const
	{
		return column < header.cells.size() && !header.cells[column].empty()
			       ? lower(header.cells[column])
			       : text(column + 1);
	}
	[[nodiscard]] std::optional<std::size_t> find(std::initializer_list<std::string_view> wanted) const
	{
		for (std::size_t column = 0; column < header.cells.size(); column++) {
			std::string letters = title(column);
			std::erase_if(letters, [](char letter) { return letter < 'a' || letter > 'z'; });
			if (std::ranges::count(wanted, letters) != 0)
				return column;
		}
		return {};
	}
};

// DShield's list has no titles. Its rows begin with the first address, the last one and the prefix length.
bool spells_network(const CsvRow &row)
{
	const auto network = parse_network(row.cells.size() < 3 ? "" : text(row.cells[0], '/', row.cells[2]));
	const auto last = parse_address(network ? row.cells[1] : "");
	return network && last && network->contains(*last);
}

// The header is the widest row before the data, which may be a comment. Of equal ones it is the first, since
// the others may be rows with invalid data.
CsvLayout layout_of(std::string_view list)
{
	CsvLayout layout;
	CsvRows rows(list);
	CsvRow row;
	bool has_only_networks = true;
	for (std::size_t count = 0; count < sample_limit_rows && rows.next(row); count++) {
		for (std::size_t column = 0; column < row.cells.size() && !row.is_comment; column++)
			if (parse_value(row.cells[column]))
				layout.valid_columns.insert(column);
		has_only_networks &= row.is_comment || layout.valid_columns.empty() || spells_network(row);
		if (layout.valid_columns.empty() &&
		    row.cells.size() >
			    std::max<std::size_t>(layout.header.cells.size(), row.is_comment ? 1 : 0))
			layout.header = row;
	}
	layout.start =
		layout.find({"start", "startip", "ipstart", "startaddress", "first", "firstip", "ipfrom"});
	layout.end = layout.find({"end", "endip", "ipend", "endaddress", "last", "lastip", "ipto"});
	if (!layout.start && has_only_networks && !layout.valid_columns.empty()) {
		layout.start = 0;
		layout.end = 1;
		layout.valid_columns = {0};
	}
	layout.length = layout.find({"netblock", "prefixlength", "prefixlen", "length", "bits", "mask",
				     "netmask", "subnetmask", "prefix", "cidr"});
	layout.port = layout.find({"port", "dstport", "destinationport"});
	if (layout.start && layout.end && layout.valid_columns.contains(*layout.start))
		layout.valid_columns.erase(*layout.end);
	if (layout.length && layout.valid_columns.size() > 1 &&
	    layout.title(*layout.length).ends_with("mask"))
		layout.valid_columns.erase(*layout.length);
	return layout;
}

std::optional<std::size_t> choose_column(const CsvLayout &layout, Collector &collector)
{
	const bool is_selected = collector.selection.has("column");
	if (const auto column = layout.find({"iocvalue"}); column && !is_selected)
		return column;
	std::vector<std::size_t> columns;
	for (const std::size_t column : layout.valid_columns) {
		const std::string title = layout.title(column);
		if ((is_selected || !title.ends_with("_link")) &&
		    collector.selection.matches({{"column", title}, {"column", text(column + 1)}}))
			columns.push_back(column);
	}
	if (layout.valid_columns.empty())
		collector.refuse("no column of its first rows has addresses, hostnames or URLs");
	if (columns.size() > 1)
		collector.refuse(text("the columns ", printable(layout.title(columns[0])), " and ",
				      printable(layout.title(columns[1])),
				      " both have entries: select one with column=NAME or column=NUMBER, or "
				      "title a range start and end"));
	return columns.size() == 1 ? std::optional(columns[0]) : std::nullopt;
}

std::string_view cell_of(const CsvRow &row, std::optional<std::size_t> column)
{
	return column && *column < row.cells.size() ? std::string_view(row.cells[*column]) : "";
}

// An address may be continued by the end of its range, or by a prefix length or netmask.
std::string item_of(const CsvRow &row, std::size_t column, const CsvLayout &layout)
{
	const std::string_view cell = cell_of(row, column),
			       length = without(cell_of(row, layout.length), "/");
	if (column == layout.start && !cell_of(row, layout.end).empty())
		return text(cell, '-', cell_of(row, layout.end));
	const bool has_length = !length.empty() &&
				!layout.valid_columns.contains(layout.length.value_or(column)) &&
				parse_address(cell);
	return has_length ? text(cell, '/', length) : std::string(cell);
}

// A column that names neither TCP nor UDP, such as `https`, limits nothing.
Ports ports_of(std::uint16_t port, std::string_view protocol)
{
	Ports ports = tcp_and_udp(port);
	if (lower(protocol) == "tcp")
		ports.udp.clear();
	if (lower(protocol) == "udp")
		ports.tcp.clear();
	return ports;
}

void check_row_count(std::string_view remark, std::size_t row_count, Collector &collector)
{
	if (!remark.starts_with(count_remark) || row_count == 0)
		return;
	if (const auto count = parse_number(trimmed(remark.substr(count_remark.size())), UINT32_MAX);
	    count && *count != row_count)
		collector.refuse(text("it announces ", *count, " rows and has ", row_count));
}

} // namespace

void read_csv(std::string_view list, Collector &collector)
{
	const CsvLayout layout = layout_of(list);
	const auto column = choose_column(layout, collector);
	const auto confidence = layout.find({"confidencelevel", "confidence"}),
		   protocol = layout.find({"protocol", "proto"});
	CsvRows rows(list);
	std::size_t row_count = 0;
	for (CsvRow row; column && !collector.has_refused() && rows.next(row);) {
		collector.position = row.line;
		if (row.has_open_quote)
			return collector.refuse(text("the quote in line ", row.line,
						     " does not end, so the file is cut off or damaged"));
		if (row.is_comment)
			check_row_count(row.cells[0], row_count, collector);
		if (row.is_comment || row.line <= layout.header.line || row.cells == layout.header.cells)
			continue;
		row_count++;
		std::string_view port = cell_of(row, layout.port);
		port.remove_suffix(port.ends_with(".0") ? 2 : 0); // as pandas writes a column with gaps
		if (cell_of(row, column).empty())
			collector.skip(text("the column ", printable(layout.title(*column)), " is empty"));
		else if (!port.empty() && port_of(port) == 0)
			collector.skip("the port is not a number from 1 to 65535");
		else
			collector.add(item_of(row, *column, layout),
				      {.ports = ports_of(port_of(port), cell_of(row, protocol)),
				       .confidence = confidence_of(cell_of(row, confidence))});
	}
}

} // namespace neuwerk::feeds
