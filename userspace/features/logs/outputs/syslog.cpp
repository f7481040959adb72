// Sends RFC 5424 messages: one in each datagram (RFC 5426), or framed in a stream (RFC 5425, RFC 6587).
#include "base/text.h"
#include "base/timestamps.h"
#include "features/logs/outputs/stream.h"

namespace neuwerk::logs {

namespace {

class SyslogWriter final : public Writer {
public:
	SyslogWriter(const OutputSettings &settings, std::string hostname, const Clock &clock)
	    : is_udp_(settings.transport == Transport::udp), framing_(settings.framing),
	      facility_(settings.facility), hostname_(std::move(hostname)), udp_(settings.address, clock),
	      stream_(settings.address,
		      settings.transport == Transport::tls ? std::optional(settings.tls) : std::nullopt)
	{
	}

	Result<std::size_t> write(Records records, const std::stop_token &stop) override
	{
		if (is_udp_) {
			NW_TRY(udp_.open(stop));
			NW_TRY(udp_.send(message_of(records.front()), stop));
			return std::size_t{1};
		}
		std::string frames;
		for (const Record &record : records) {
			const std::string message = message_of(record);
			// JSON escapes every line feed within a message.
			frames += framing_ == Framing::newline ? message + '\n'
							       : text(message.size(), ' ', message);
		}
		return stream_.send(frames, stop).transform([&] { return records.size(); });
	}

private:
	// The text has no byte-order mark, because JSON parsers refuse it.
	[[nodiscard]] std::string message_of(const Record &record) const
	{
		return text('<', facility_ * 8 + static_cast<unsigned>(record.severity), ">1 ",
			    format_time(record.time_ms), ' ', hostname_, " neuwerk - ", record.kind, " - ",
			    record.body);
	}

	const bool is_udp_;
	const Framing framing_;
	const std::uint32_t facility_;
	const std::string hostname_;
	UdpSender udp_;
	StreamSender stream_;
};

} // namespace

std::unique_ptr<Writer> syslog_writer(const OutputSettings &settings, std::string hostname,
				      const Clock &clock)
{
	return std::make_unique<SyslogWriter>(settings, std::move(hostname), clock);
}

} // namespace neuwerk::logs
