// Reads ServerHello (RFC 8446 §4.1.3) and the Certificate message of TLS 1.2 (RFC 5246 §7.4.2).
#include "base/tls/handshake.h"

#include "base/tls/reader.h"

namespace neuwerk::tls {

namespace {

using FlightKind = ServerFlight::Kind;

enum RecordType : unsigned { change_cipher_spec_type = 20, alert_type = 21, handshake_type = 22 };
enum MessageType : unsigned { server_hello = 2, new_session_ticket = 4, certificate = 11 };
constexpr unsigned supported_versions_extension = 43, warning_level = 1, record_major_version = 3;
constexpr std::string_view retry_random = "\xcf\x21\xad\x74\xe5\x9a\x61\x11\xbe\x1d\x8c\x02\x1e\x65\xb8\x91"
					  "\xc2\xa2\x11\x16\x7a\xbb\x8c\x5e\x07\x9e\x09\xe2\xc8\xa8\x33\x9c";

class FlightReader {
public:
	ServerFlight flight;

	FlightKind read_record(std::uint64_t type, std::string_view body)
	{
		if (type == alert_type) // Some servers warn of an unknown name, and continue.
			return Reader{body}.number(1) == warning_level ? FlightKind::incomplete
								       : FlightKind::unreadable;
		if (type == change_cipher_spec_type && has_hello_)
			return FlightKind::hidden;
		if (type == change_cipher_spec_type)
			return flight.has_retry ? FlightKind::incomplete : FlightKind::unreadable;
		messages_ += body;
		for (;;) {
			Reader rest{std::string_view(messages_).substr(read_bytes_)};
			const auto message_type = rest.number(1);
			const std::string_view message = rest.vector(3);
			if (rest.is_cut)
				return FlightKind::incomplete;
			read_bytes_ = messages_.size() - rest.rest.size();
			if (const FlightKind kind = read_message(message_type, {message});
			    kind != FlightKind::incomplete)
				return kind;
		}
	}

private:
	FlightKind read_message(std::uint64_t type, Reader body)
	{
		if (!has_hello_)
			return type == server_hello ? read_hello(body) : FlightKind::unreadable;
		if (type == new_session_ticket)
			return FlightKind::hidden;
		const std::string_view chain = body.vector(3);
		if (type != certificate || body.is_cut || !body.rest.empty())
			return FlightKind::unreadable;
		flight.chain = chain;
		return FlightKind::certificate;
	}

	FlightKind read_hello(Reader body)
	{
		body.bytes(2); // version
		const bool is_retry = body.bytes(retry_random.size()) == retry_random;
		body.vector(1); // session
		body.bytes(3);  // cipher suite and compression
		Reader extensions{body.rest.empty() ? std::string_view() : body.vector(2)};
		bool is_tls13 = false;
		while (!extensions.rest.empty()) {
			is_tls13 |= extensions.number(2) == supported_versions_extension;
			extensions.vector(2);
		}
		if (body.is_cut || extensions.is_cut || (is_retry && flight.has_retry))
			return FlightKind::unreadable;
		(is_retry ? flight.has_retry : has_hello_) = true;
		return is_tls13 && !is_retry ? FlightKind::hidden : FlightKind::incomplete;
	}

	std::string messages_;
	std::size_t read_bytes_ = 0; // of messages_
	bool has_hello_ = false;
};

} // namespace

ServerFlight read_server_flight(std::string_view stream)
{
	FlightReader reader;
	FlightKind &kind = reader.flight.kind;
	for (Reader records{stream}; kind == FlightKind::incomplete;) {
		const auto type = records.number(1), version = records.number(1);
		if (records.is_cut)
			break;
		records.bytes(1);
		const std::string_view body = records.vector(2);
		if (type < change_cipher_spec_type || type > handshake_type ||
		    version != record_major_version)
			kind = FlightKind::unreadable;
		else if (!records.is_cut)
			kind = reader.read_record(type, body);
	}
	if (kind == FlightKind::incomplete && stream.size() >= Stream::limit_bytes)
		kind = FlightKind::unreadable;
	return std::move(reader.flight);
}

std::vector<std::string> split_chain(std::string_view chain)
{
	std::vector<std::string> certificates;
	Reader list{chain};
	while (!list.rest.empty())
		certificates.emplace_back(list.vector(3));
	return list.is_cut ? std::vector<std::string>() : certificates;
}

std::string join_chain(const std::vector<std::string> &certificates)
{
	std::string chain;
	for (const std::string &der : certificates) {
		for (const int shift : {16, 8, 0})
			chain += static_cast<char>(der.size() >> shift);
		chain += der;
	}
	return chain;
}

} // namespace neuwerk::tls
