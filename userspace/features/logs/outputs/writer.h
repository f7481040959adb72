// Defines a log record, and the interface that delivers records to one destination.
#pragma once

#include "base/clock.h"
#include "features/logs/outputs/settings.h"

#include <memory>
#include <span>
#include <stop_token>

namespace neuwerk::logs {

enum class Severity : std::uint8_t { warning = 4, notice = 5, info = 6 }; // RFC 5424 §6.2.1

struct Record {
	std::string body; // a JSON object on one line, or an IPFIX data record
	std::string kind; // of a JSON object
	std::int64_t time_ms = 0;
	Severity severity = Severity::info;
	bool may_use_reserve = false;  // of the queue
	std::uint16_t template_id = 0; // of an IPFIX record
};
using Records = std::span<const Record>;

// One thread uses a writer. It opens its destination when it has something to write.
class Writer {
public:
	virtual ~Writer() = default;
	// Delivers at least the first record, and returns how many. It may block until `stop`.
	[[nodiscard]] virtual Result<std::size_t> write(Records records, const std::stop_token &stop) = 0;
};

[[nodiscard]] std::unique_ptr<Writer> journal_writer(const OutputSettings &settings);
[[nodiscard]] std::unique_ptr<Writer> file_writer(const OutputSettings &settings);
[[nodiscard]] std::unique_ptr<Writer> syslog_writer(const OutputSettings &settings, std::string hostname,
						    const Clock &clock);
[[nodiscard]] std::unique_ptr<Writer> ipfix_writer(const OutputSettings &settings, const Clock &clock);

// Loads the certificates and the key, as each connection does.
[[nodiscard]] Result<> check_tls(const TlsSettings &settings);

} // namespace neuwerk::logs
