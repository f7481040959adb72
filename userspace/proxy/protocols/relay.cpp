// Relays an allowed connection, and makes sure that it stays what it was evaluated as.
//
//  1. After a HelloRetryRequest, the client sends a second ClientHello. It must have the same server name.
//  2. Bytes that passed as another protocol before their first line was complete must not turn into HTTP.
#include "proxy/protocols/bridge.h"

#include "proxy/protocols/buffer.h"
#include "proxy/protocols/first_bytes.h"
#include "proxy/protocols/limits.h"

namespace neuwerk::proxy {

namespace {

constexpr std::size_t record_header_bytes = 5, server_random_offset = 11;
constexpr char handshake_type = 22;
// The first bytes of the random of a HelloRetryRequest (RFC 8446 §4.1.3).
constexpr std::string_view retry_random = "\xcf\x21\xad\x74\xe5\x9a\x61\x11";

class Relay final : public Bridge {
public:
	Relay(Transport &transport, RequestPolicy &policy, const FirstBytes &first)
	    : transport_(transport), policy_(policy), name_(first.hello().name)
	{
		if (first.protocol() == inspection::Protocol::tls) {
			watch_ = Watch::server_hello;
			unsent_hello_bytes_ = first.hello().size_bytes;
		} else if (first.protocol() != inspection::Protocol::unreadable) {
			watch_ = Watch::first_line;
		}
	}

	void receive(Side from, std::string_view bytes) override
	{
		if (from == server_side) {
			transport_.output(client_side).write(bytes);
			if (watch_ == Watch::server_hello)
				read_server_hello(bytes);
		} else if (watch_ == Watch::server_hello || watch_ == Watch::second_hello) {
			held_.append(bytes);
			pass_records();
		} else if (watch_ == Watch::nothing || passes_line(bytes)) {
			transport_.output(server_side).write(bytes);
		}
	}

	void receive_end(Side from, End end) override
	{
		if (end == End::reset)
			return transport_.finish(end);
		has_client_ended_ |= from == client_side;
		if (from == server_side || held_.empty())
			transport_.shut(opposite(from));
	}

	void abort(const Refusal &) override
	{
		transport_.reset();
	}

	[[nodiscard]] bool wants_bytes(Side from) const override
	{
		return from == server_side || held_.size() < queue_limit_bytes;
	}

	[[nodiscard]] std::size_t held_bytes() const override
	{
		return held_.size();
	}

private:
	enum class Watch { nothing, first_line, server_hello, second_hello };

	void refuse(inspection::Reason reason, std::string detail)
	{
		policy_.refuse(reason, std::move(detail), nullptr);
		transport_.reset();
	}

	bool passes_line(std::string_view bytes)
	{
		const FirstLine::Kind kind = line_.add(bytes);
		if (kind == FirstLine::Kind::http)
			refuse(inspection::Reason::bad_request, "the request line was too slow or too long");
		if (kind == FirstLine::Kind::other)
			watch_ = Watch::nothing;
		return kind != FirstLine::Kind::http;
	}

	void read_server_hello(std::string_view bytes)
	{
		constexpr std::size_t needed_bytes = server_random_offset + retry_random.size();
		server_hello_ += bytes.substr(0, needed_bytes - server_hello_.size());
		if (server_hello_.size() < needed_bytes)
			return;
		if (!server_hello_.ends_with(retry_random))
			return stop_watching();
		watch_ = Watch::second_hello;
		pass_records();
	}

	// Passes the first ClientHello, and then whole records up to the next one of the handshake.
	void pass_records()
	{
		const std::size_t of_hello = std::min(unsent_hello_bytes_, held_.size());
		unsent_hello_bytes_ -= of_hello;
		pass(of_hello);
		while (held_.size() >= record_header_bytes && held_.view()[0] != handshake_type) {
			const auto byte = [&](std::size_t at) -> std::size_t {
				return static_cast<unsigned char>(held_.view()[at]);
			};
			const std::size_t size = record_header_bytes + (byte(3) << 8 | byte(4));
			if (held_.size() < size)
				return;
			pass(size);
		}
		if (watch_ != Watch::second_hello || !held_.view().starts_with(handshake_type))
			return;
		FirstBytes second;
		second.add(held_.view());
		if (second.protocol() == inspection::Protocol::tls && second.hello().name == name_)
			stop_watching();
		else if (second.protocol())
			refuse(inspection::Reason::unreadable_handshake,
			       "the second ClientHello has another server name");
	}

	void pass(std::size_t count)
	{
		transport_.output(server_side).write(held_.view().substr(0, count));
		held_.consume(count);
	}

	void stop_watching()
	{
		watch_ = Watch::nothing;
		pass(held_.size());
		held_.trim();
		if (has_client_ended_)
			transport_.shut(server_side);
	}

	Transport &transport_;
	RequestPolicy &policy_;
	Watch watch_ = Watch::nothing;
	FirstLine line_;
	std::string name_, server_hello_;
	Buffer held_;
	std::size_t unsent_hello_bytes_ = 0;
	bool has_client_ended_ = false;
};

} // namespace

std::unique_ptr<Bridge> make_relay(Transport &transport, RequestPolicy &policy, const FirstBytes &first)
{
	return std::make_unique<Relay>(transport, policy, first);
}

} // namespace neuwerk::proxy
