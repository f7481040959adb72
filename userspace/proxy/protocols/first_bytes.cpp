// Classifies the first bytes. tls/ reads the server name, and this file the rest of a ClientHello.
#include "proxy/protocols/first_bytes.h"

#include "proxy/protocols/limits.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

using inspection::Protocol;

constexpr std::string_view http2_line = "PRI * HTTP/";

constexpr unsigned first_record_type = 20, handshake_record = 22, last_record_type = 24;
constexpr unsigned alpn_extension = 16, versions_extension = 43, tls13_version = 0x0304;
constexpr std::size_t handshake_header_bytes = 4, version_and_random_bytes = 34, sslv2_prefix_bytes = 4;

// Servers still accept a ClientHello for TLS in the format of SSL 2 (RFC 5246 §E.2). Telnet begins with 0xff,
// which is too long a record.
bool begins_like_sslv2(std::string_view bytes)
{
	const unsigned first = bytes.empty() ? 0 : static_cast<unsigned char>(bytes[0]);
	return first >= 0x80 && first != 0xff && (bytes.size() < 3 || bytes[2] == 1) &&
	       (bytes.size() < sslv2_prefix_bytes || bytes[3] == 3);
}

// These take from the front of `rest`, and give less if it is too short.
std::string_view take_bytes(std::string_view &rest, std::size_t count)
{
	const std::string_view taken = rest.substr(0, count);
	rest.remove_prefix(taken.size());
	return taken;
}

std::size_t take_number(std::string_view &rest, std::size_t width)
{
	std::size_t value = 0;
	for (const char byte : take_bytes(rest, width))
		value = value << 8 | static_cast<unsigned char>(byte);
	return value;
}

std::string_view take_vector(std::string_view &rest, std::size_t width)
{
	const std::size_t count = take_number(rest, width);
	return take_bytes(rest, count);
}

void read_extensions(std::string_view body, ClientHello &hello)
{
	take_bytes(body, version_and_random_bytes);
	for (const std::size_t width : {1, 2, 1}) // session, cipher suites, compression
		take_vector(body, width);
	for (std::string_view extensions = take_vector(body, 2); !extensions.empty();) {
		const std::size_t type = take_number(extensions, 2);
		std::string_view content = take_vector(extensions, 2);
		if (type == versions_extension)
			for (std::string_view list = take_vector(content, 1); !list.empty();)
				hello.offers_tls13 |= take_number(list, 2) == tls13_version;
		if (type != alpn_extension)
			continue;
		for (std::string_view list = take_vector(content, 2); !list.empty();)
			if (const auto id = take_vector(list, 1);
			    id == "h2" || id == "http/1.1" || id == "http/1.0")
				hello.alpn.append(1, static_cast<char>(id.size())).append(id);
	}
}

// Returns `other` if the records hold no handshake message, and `unreadable` if a second one follows in the
// same record.
Protocol read_client_hello(std::string_view bytes, ClientHello &hello)
{
	std::string handshake;
	for (std::string_view rest = bytes; take_number(rest, 1) == handshake_record;) {
		take_bytes(rest, 2);
		handshake += take_vector(rest, 2);
		std::string_view message = handshake;
		if (message.size() < handshake_header_bytes)
			continue;
		if (take_number(message, 1) != 1)
			break;
		const std::size_t length = take_number(message, 3);
		if (message.size() < length)
			continue;
		read_extensions(message, hello);
		hello.size_bytes = bytes.size() - rest.size();
		return message.size() == length ? Protocol::tls : Protocol::unreadable;
	}
	return Protocol::other;
}

} // namespace

void FirstBytes::add(std::string_view bytes)
{
	const std::size_t offset = bytes_.size();
	bytes_ += bytes;
	if (protocol_ || bytes.empty())
		return;
	const FirstLine::Kind kind = line_.add(bytes);
	if (begins_like_sslv2(bytes_)) {
		if (bytes_.size() >= sslv2_prefix_bytes)
			protocol_ = Protocol::unreadable;
	} else if (begins_like_tls()) {
		records_.add(offset, bytes);
		protocol_ = classify_records();
	} else if (kind != FirstLine::Kind::undecided) {
		protocol_ = kind == FirstLine::Kind::http ? Protocol::http : Protocol::other;
	} else if (bytes_.size() > head_limit_bytes) {
		protocol_ = line_.resembles_http() ? Protocol::http : Protocol::other;
	}
}

std::optional<Protocol> FirstBytes::classify_records()
{
	using Kind = tls::ParsedHello::Kind;
	tls::ParsedHello parsed = records_.read_records();
	if (parsed.kind == Kind::incomplete)
		return std::nullopt;
	if (parsed.kind == Kind::unreadable)
		return Protocol::unreadable;
	const Protocol found = read_client_hello(bytes_, hello_);
	if (found == Protocol::tls)
		hello_.name = std::move(parsed.name);
	return found == Protocol::other && parsed.kind == Kind::named ? Protocol::unreadable : found;
}

bool FirstBytes::may_be_other() const
{
	return !begins_like_tls() && !line_.resembles_http();
}

bool FirstBytes::begins_like_tls() const
{
	const unsigned type = bytes_.empty() ? 0 : static_cast<unsigned char>(bytes_[0]);
	return (type >= first_record_type && type <= last_record_type) || begins_like_sslv2(bytes_);
}

std::optional<std::string> FirstBytes::first_host()
{
	while (hosts_.empty() && host_read_bytes_ < bytes_.size()) {
		const auto [read_bytes, body_bytes] =
			host_reader_.read(std::string_view(bytes_).substr(host_read_bytes_), hosts_);
		host_read_bytes_ += read_bytes + static_cast<std::size_t>(body_bytes);
	}
	if (!hosts_.empty())
		return hosts_.front().name;
	return bytes_.size() > head_limit_bytes ? std::optional<std::string>("") : std::nullopt;
}

bool FirstBytes::is_http2() const
{
	return bytes_.starts_with(http2_line);
}

} // namespace neuwerk::proxy
