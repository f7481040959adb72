// Renders records as JSON and CSV.
#include "telemetry/history/record.h"

#include "base/address.h"
#include "base/timestamps.h"

#include <boost/json.hpp>

namespace neuwerk::history {

namespace {

constexpr std::array csv_columns{"time",      "node",      "client",     "workload",        "kind",
				 "verdict",   "direction", "hostname",   "address",         "protocol",
				 "port",      "group",     "rule",       "detail",          "count",
				 "bytes_out", "bytes_in",  "aggregated", "hostname_source", "label"};

// A spreadsheet that splits at another separator ignores the quotes, so a cell can also start there.
std::string csv_text(std::string_view text)
{
	std::string cell = "\"";
	bool is_start = true;
	for (const char each : text) {
		if (is_start && std::string_view("=+-@").contains(each))
			cell += '\'';
		cell.append(each == '"' ? 2 : 1, each);
		is_start = std::string_view(";\t\r\n").contains(each) ||
			   (is_start && (each == ' ' || each == '"'));
	}
	return cell + '"';
}

} // namespace

boost::json::object to_json(const Record &record)
{
	const auto written = [](const Address &address) {
		return address.is_unspecified() ? "" : format_address(address);
	};
	return {{"time", format_time(record.position.time_ms)},
		{"time_ms", record.position.time_ms},
		{"id", record.position.id},
		{"client", written(record.client)},
		{"workload", record.workload},
		{"kind", kind_names.at(static_cast<std::size_t>(record.kind))},
		{"verdict", verdict_names.at(static_cast<std::size_t>(record.verdict))},
		{"direction", record.is_inbound ? "inbound" : "outbound"},
		{"hostname", record.hostname},
		{"hostname_source", telemetry::source_text(record.hostname, record.hostname_source)},
		{"address", written(record.address)},
		{"protocol", record.protocol == 0 ? "" : format_protocol(record.protocol)},
		{"port", record.port},
		{"group", record.group},
		{"rule", record.rule},
		{"detail", record.detail},
		{"count", record.amounts.count},
		{"bytes_out", record.amounts.bytes_out},
		{"bytes_in", record.amounts.bytes_in},
		{"aggregated", record.is_aggregate}};
}

std::string to_csv(const boost::json::array &records)
{
	std::string out = "\xef\xbb\xbf"; // Without it, Excel does not read UTF-8.
	const auto add_row = [&](const auto &cell_of) {
		for (const char *column : csv_columns)
			out.append(cell_of(column)).append(column == csv_columns.back() ? "\r\n" : ",");
	};
	add_row([](const char *column) { return column; });
	for (const boost::json::value &record : records)
		add_row([&](const char *column) {
			const boost::json::value *value = record.as_object().if_contains(column);
			if (!value || value->is_structured())
				return std::string();
			return value->is_string() ? csv_text(value->get_string())
						  : boost::json::serialize(*value);
		});
	return out;
}

} // namespace neuwerk::history
