// Sends records in the native protocol of journald.
//
// sd_journal_send() does not fit: it cannot be cancelled, and it reports success if no journal exists.
#include "base/files.h"
#include "base/text.h"
#include "features/logs/outputs/sockets.h"

#include <sys/socket.h>
#include <sys/un.h>

namespace neuwerk::logs {

namespace {

class JournalWriter final : public Writer {
public:
	explicit JournalWriter(std::string path) : path_(std::move(path)) {}

	Result<std::size_t> write(Records records, const std::stop_token &stop) override
	{
		const Record &record = records.front();
		const std::string fields =
			text("SYSLOG_IDENTIFIER=neuwerk\nPRIORITY=", static_cast<int>(record.severity),
			     "\nNEUWERK_KIND=", record.kind, "\nMESSAGE=", record.body, '\n');
		const int error = socket_ || open() ? send_datagram(socket_, fields, stop) : errno;
		if (error == 0)
			return 1;
		socket_.reset();
		return std::unexpected(system_error("send", path_, error));
	}

private:
	bool open()
	{
		sockaddr_un peer{AF_UNIX};
		path_.copy(peer.sun_path, sizeof peer.sun_path - 1);
		socket_ = Fd(socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
		return socket_ &&
		       connect(socket_.get(), reinterpret_cast<const sockaddr *>(&peer), sizeof peer) == 0;
	}

	const std::string path_;
	Fd socket_;
};

} // namespace

std::unique_ptr<Writer> journal_writer(const OutputSettings &settings)
{
	return std::make_unique<JournalWriter>(settings.path);
}

} // namespace neuwerk::logs
