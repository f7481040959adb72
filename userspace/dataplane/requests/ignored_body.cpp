// Tells request lines from other text, and reads the heads that they begin.
#include "dataplane/requests/ignored_body.h"

#include "base/http/first_line.h"
#include "base/spelling.h"
#include "base/text.h"
#include "dataplane/requests/http1_lines.h"

#include <algorithm>
#include <utility>

namespace neuwerk::dataplane {

namespace {

constexpr std::string_view methods_with_body[] = {"post", "put", "patch"};
constexpr std::string_view framing_headers[] = {"content-length", "content_length", "transfer-encoding",
						"transfer_encoding"};

// A line is a request line if one of these holds:
//
// 1. It begins with a token, and its third word begins with "HTTP/".
// 2. It begins with a method, and a later word begins with "HTTP/". Some servers allow blanks in a target.
// 3. It begins with a standard method, and has two signs of HTTP/0.9: a method in capitals, a path or URL
//    as its second word, and no third word.
// 4. It ends with a version. Other bytes may precede the method, if a server has read a part of the body.
struct RequestShape {
	bool begins_line = false; // 1 to 3
	bool ends_line = false;   // 4
};

bool begins_with_version(std::string_view word)
{
	return lower(word.substr(0, sizeof "http")) == "http/";
}

RequestShape shape_of(const LineWords &words)
{
	const std::string_view first = words.word(0), second = words.word(1),
			       last = words.word(words.count() - 1);
	const bool ends_line = begins_with_version(last) &&
			       last.find_first_not_of("0123456789.", sizeof "http") == std::string_view::npos;
	if (second.empty() || !std::ranges::all_of(first, is_http_token_character))
		return {false, ends_line};
	const std::string method = lower(first);
	const bool is_standard =
		is_method_without_body(method) || std::ranges::count(methods_with_body, method);
	const bool has_capitals = std::ranges::all_of(
		first, [](char each) { return (each >= 'A' && each <= 'Z') || each == '-' || each == '_'; });
	bool has_version = false;
	for (std::size_t index = 2; index < words.count(); index++)
		has_version |=
			begins_with_version(words.word(index)) && (index == 2 || is_standard || has_capitals);
	const bool has_target = second.starts_with('/') || second.contains(":/") ||
				(method == "connect" && second.contains(':'));
	const int sign_count = int{has_target} + int{has_capitals} + int{words.count() == 2};
	return {has_version || (is_standard && sign_count >= 2), ends_line};
}

// Returns whether the target names a host.
bool add_target(std::string_view method, std::string_view target, RequestedHosts &hosts)
{
	RequestLine request = RequestLine::of(lower(text(method, ' ', target, " http/1.1")));
	for (RequestedHost &host : request.hosts) {
		host.is_tunnel = lower(method).ends_with("connect") && !target.contains('/');
		add_host(hosts, std::move(host));
	}
	return !request.hosts.empty();
}

} // namespace

std::size_t IgnoredBody::read(std::string_view bytes, RequestedHosts &hosts)
{
	for (std::size_t at = 0; at < bytes.size(); at++) {
		const char letter = bytes[at];
		if (letter == '\n') {
			end_line(hosts);
			return at + 1;
		}
		if (std::exchange(follows_cr_, letter == '\r')) {
			if (!std::exchange(has_bare_cr_, true))
				std::swap(line_, part_);
			line_.add('\r');
			part_.clear();
		}
		if (letter == '\r') {
			end_part(hosts);
			return at + 1;
		}
		part_.add(letter);
		if (has_bare_cr_)
			line_.add(letter);
	}
	return bytes.size();
}

void IgnoredBody::finish(RequestedHosts &hosts)
{
	end_line(hosts);
	end_line(hosts);
}

void IgnoredBody::end_part(RequestedHosts &hosts)
{
	const std::string line = lower(part_.text());
	if (std::exchange(follows_preface_, line.ends_with(http2_preface_line)))
		add_host(hosts, RequestedHost::unreadable());
	if (is_in_head_)
		read_header(line, hosts);
	read_request_line(part_, hosts);
}

void IgnoredBody::end_line(RequestedHosts &hosts)
{
	const bool has_crlf = std::exchange(follows_cr_, false);
	if (!has_crlf)
		end_part(hosts);
	if (has_bare_cr_)
		read_request_line(line_, hosts);
	const bool is_empty = !std::exchange(has_bare_cr_, false) && part_.text().empty();
	if (is_empty && (!head_needs_crlf_ || (has_crlf && had_crlf_)))
		is_in_head_ = may_ignore_next_body_ = false;
	head_needs_crlf_ = is_in_head_ && (head_needs_crlf_ || has_crlf);
	had_crlf_ = has_crlf;
	line_.clear();
	part_.clear();
}

void IgnoredBody::read_header(const std::string &line, RequestedHosts &hosts)
{
	may_ignore_next_body_ = true;
	const HeaderLine header = HeaderLine::of(line);
	// A server may ignore all from an irregular line on.
	if ((!header.is_regular || has_bare_cr_) && std::exchange(lacks_host_, false))
		add_host(hosts, {});
	if (follows_host_ && (has_bare_cr_ || line.starts_with(' ') || line.starts_with('\t')))
		add_host(hosts, RequestedHost::unreadable()); // The value may continue.
	has_own_framing_ |= std::ranges::count(framing_headers, header.name) != 0 && header.value != "0";
	follows_host_ = header.name == "host" && line.contains(':');
	if (!follows_host_)
		return;
	add_host(hosts, RequestedHost::of(header.value));
	lacks_host_ = false;
}

void IgnoredBody::read_request_line(const LineWords &words, RequestedHosts &hosts)
{
	const RequestShape shape = shape_of(words);
	if (!shape.begins_line && !shape.ends_line)
		return;
	const std::size_t count = words.count();
	bool has_host = shape.begins_line && add_target(words.word(0), words.word(1), hosts);
	if (shape.ends_line && count >= 3)
		has_host |= add_target(words.word(count - 3), words.word(count - 2), hosts);
	if (!has_host && !shape.ends_line) // A server may answer it without waiting for a head.
		add_host(hosts, {});
	lacks_host_ |= !has_host;
	may_ignore_next_body_ |=
		shape.begins_line && (count != 3 || is_method_without_body(lower(words.word(0))));
	is_in_head_ = true;
}

std::size_t IgnoredBody::memory_bytes() const
{
	return sizeof *this + line_.text().capacity() + part_.text().capacity();
}

} // namespace neuwerk::dataplane
