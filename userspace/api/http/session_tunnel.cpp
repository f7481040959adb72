// Upgrades the connection of a session to a WebSocket.
#include "api/http/session.h"

#include "base/text.h"
#include "base/websocket/tunnel.h"

namespace neuwerk::api {

class Session::Carrier final : public tunnel::Carrier {
public:
	explicit Carrier(std::shared_ptr<Session> session) : session_(std::move(session)) {}

	void read_some(char *to, std::size_t limit_bytes, Done done) override
	{
		session_->transport_->read_some(to, limit_bytes, std::move(done));
	}
	void write(std::string_view bytes, Done done) override
	{
		session_->transport_->write(bytes, std::move(done));
	}
	void close() override
	{
		session_->close();
	}

private:
	std::shared_ptr<Session> session_;
};

// A tunnel has no deadline. The owner of the other end closes it when it is idle.
void Session::start_tunnel()
{
	std::string head = text(reader_->head().method_name, " / HTTP/1.1\r\n");
	for (const char *name :
	     {"host", "connection", "upgrade", "sec-websocket-key", "sec-websocket-version"})
		if (const auto value = reader_->head().request.header(name))
			head += text(name, ": ", *value, "\r\n");
	phase_ = Phase::tunnelling;
	disarm();
	report(response_.status);
	tunnel::accept(loop_.context, std::make_unique<Carrier>(shared_from_this()), head + "\r\n",
		       std::move(*response_.tunnel));
}

} // namespace neuwerk::api
