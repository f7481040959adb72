// Declares the reader of each format. A reader reports everything, also a refusal, to the collector.
#pragma once

#include "policy/sets/formats/collector.h"

namespace neuwerk::feeds {

// Returns the item of a line of a plain list, without its remark and quotes.
[[nodiscard]] std::string_view plain_item(std::string_view line);

void read_plain(std::string_view list, Collector &collector);
void read_hosts(std::string_view list, Collector &collector);
void read_adguard(std::string_view list, Collector &collector);
void read_rpz(std::string_view list, Collector &collector);
void read_csv(std::string_view list, Collector &collector);
void read_spamhaus(std::string_view list, Collector &collector);
// Reads the other formats. Returns the one that it was given or has recognised.
Format read_json(std::span<const std::string_view> pages, std::optional<Format> format, Collector &collector);

} // namespace neuwerk::feeds
