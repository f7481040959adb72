// Follows the framing of HTTP/1 requests (RFC 9112 §6.3) line by line.
#include "dataplane/requests/http1_hosts.h"

#include "base/http/first_line.h"
#include "base/spelling.h"

#include <algorithm>
#include <utility>

namespace neuwerk::dataplane {

namespace {

constexpr std::size_t npos = std::string_view::npos;
constexpr std::size_t overlap_bytes = 64; // of an overlong line, so that no keyword is cut in two
constexpr std::size_t idle_capacity_bytes = 256;

// Returns whether the line ends within the authority of a target, whose host is not known yet.
bool ends_in_authority(std::string_view line)
{
	const std::string_view word = line.substr(line.find_last_of(http_white_space) + 1);
	const std::size_t scheme_end = word.find("://");
	return scheme_end != npos && word.find('/') == scheme_end + 1 && word.rfind('/') == scheme_end + 2;
}

// Returns whether this could be the end of a Host header, or of a request line with an absolute target.
bool may_complete_host(std::string_view end)
{
	if (RequestLine::of(end).is_regular)
		return false;
	const auto is_of_host = [](char each) {
		return is_http_token_character(each) || std::string_view(":[]/ \t").find(each) != npos;
	};
	return end.find("http/") != npos || std::ranges::all_of(end, is_of_host);
}

} // namespace

ReadProgress Http1Hosts::read(std::string_view bytes, RequestedHosts &hosts)
{
	if (unread_body_bytes_ > 0) {
		const std::size_t read_bytes = read_ignored_body(
			bytes.substr(0, static_cast<std::size_t>(unread_body_bytes_)), hosts);
		unread_body_bytes_ -= static_cast<std::int64_t>(read_bytes);
		if (state_ == State::searching)
			unread_body_bytes_ = 0;
		return {read_bytes};
	}
	const bool follows_ignored_body = ignored_body_ != nullptr;
	ReadProgress progress = read_line(bytes, hosts);
	if (follows_ignored_body) {
		(void)read_ignored_body(bytes.substr(0, progress.read_bytes), hosts);
		if (bytes[progress.read_bytes - 1] == '\n')
			join_readings(hosts);
	}
	if (state_ == State::searching)
		progress.body_bytes = 0;
	else if (ignored_body_)
		unread_body_bytes_ = std::exchange(progress.body_bytes, 0);
	return progress;
}

std::size_t Http1Hosts::read_ignored_body(std::string_view bytes, RequestedHosts &hosts)
{
	const std::size_t read_bytes = ignored_body_->read(bytes, hosts);
	if (ignored_body_->has_own_framing())
		state_ = State::searching;
	return read_bytes;
}

// After the next request line, every server reads the same lines as headers. One reader is enough again.
void Http1Hosts::join_readings(RequestedHosts &hosts)
{
	if (state_ != State::headers && state_ != State::searching && state_ != State::http2)
		return;
	if (state_ == State::http2 && ignored_body_->may_ignore_next_body())
		add_host(hosts, RequestedHost::unreadable());
	follows_host_ |= ignored_body_->follows_host();
	head_.lacks_host |= ignored_body_->lacks_host();
	head_.may_ignore_body |= ignored_body_->may_ignore_next_body();
	ignored_body_.reset();
}

ReadProgress Http1Hosts::read_line(std::string_view bytes, RequestedHosts &hosts)
{
	if (line_.size() >= line_limit_bytes)
		shorten_line(hosts);
	bytes = bytes.substr(0, line_limit_bytes - line_.size());
	const auto *end = std::ranges::find_if(bytes, [](char each) { return each == '\r' || each == '\n'; });
	const auto text_bytes = static_cast<std::size_t>(end - bytes.begin());
	line_ += lower(bytes.substr(0, text_bytes));
	if (end == bytes.end())
		return {text_bytes};
	if (*end == '\n')
		return {text_bytes + 1, end_line(hosts)};
	find_host_header(hosts);
	line_ += '\r';
	after_cr_ = line_.size();
	return {text_bytes + 1};
}

void Http1Hosts::finish(RequestedHosts &hosts)
{
	if (ignored_body_)
		ignored_body_->finish(hosts);
	end_line(hosts);
	end_line(hosts);
}

void Http1Hosts::find_host_header(RequestedHosts &hosts)
{
	const std::string_view line = std::string_view(line_).substr(after_cr_);
	if (std::exchange(is_line_cut_, false) && may_complete_host(line))
		add_host(hosts, RequestedHost::unreadable());
	const bool may_continue_value = after_cr_ != 0 || line.starts_with(' ') || line.starts_with('\t');
	if (follows_host_ && may_continue_value)
		add_host(hosts, RequestedHost::unreadable());
	const HeaderLine header = HeaderLine::of(line);
	follows_host_ = header.name == "host" && line.find(':') != npos;
	if (!follows_host_)
		return;
	RequestedHost host = RequestedHost::of(header.value);
	host.is_tunnel = state_ == State::headers && head_.wanted_switch == Switch::connect && after_cr_ == 0;
	add_host(hosts, std::move(host));
	head_.lacks_host &= !header.is_regular || after_cr_ != 0; // A server may ignore an irregular header.
}

// Without framing, it is unknown which request a Host belongs to. So each also counts as one without a name.
void Http1Hosts::search(std::string_view line, RequestedHosts &hosts)
{
	state_ = State::searching;
	RequestLine request = RequestLine::of(line);
	for (RequestedHost &host : request.hosts)
		add_host(hosts, std::move(host));
	if (std::exchange(head_.lacks_host, false) || request.is_request)
		add_host(hosts, {});
	if (line.ends_with(http2_preface_line))
		add_host(hosts, RequestedHost::unreadable());
}

// The discarded part may begin a request line whose version follows later.
void Http1Hosts::shorten_line(RequestedHosts &hosts)
{
	const std::string_view rest = std::string_view(line_).substr(after_cr_);
	if (HeaderLine::of(rest).name == "host" || ends_in_authority(line_))
		add_host(hosts, RequestedHost::unreadable());
	find_host_header(hosts);
	search(line_ + " http/", hosts);
	// The next word may be a target. CONNECT keeps its meaning for it.
	const bool has_connect = line_.starts_with("connect") && line_.find('/') == npos;
	line_.replace(0, line_.size() - overlap_bytes, has_connect ? "connect " : "get ");
	after_cr_ = line_.rfind('\r') + 1;
}

std::int64_t Http1Hosts::end_line(RequestedHosts &hosts)
{
	const bool has_crlf = line_.ends_with('\r');
	if (has_crlf)
		line_.pop_back();
	else
		find_host_header(hosts);
	const bool is_in_head = state_ == State::request_line || state_ == State::headers;
	if (line_.find('\r') != npos || line_.find('\0') != npos || (!is_in_head && !has_crlf))
		state_ = State::searching;
	if (line_.empty() && std::exchange(head_.lacks_host, false))
		add_host(hosts, {});
	std::int64_t body_bytes = 0;
	if (state_ == State::request_line && !line_.empty()) {
		begin_head(line_, hosts);
	} else if (state_ == State::headers && line_.empty()) {
		head_.is_framing_certain &= has_crlf;
		body_bytes = end_head();
	} else if (state_ == State::headers) {
		state_ = read_header(HeaderLine::of(line_)) ? State::headers : State::searching;
	} else if (state_ == State::chunk_size) {
		const auto size = parse_chunk_size(line_);
		body_bytes = size.value_or(0);
		state_ = !size ? State::searching : body_bytes == 0 ? State::trailers : State::chunk_end;
	} else if (state_ == State::chunk_end || state_ == State::trailers) {
		const State next = state_ == State::trailers ? State::request_line : State::chunk_size;
		if (line_.empty())
			state_ = next;
		else if (state_ == State::chunk_end || !HeaderLine::of(line_).is_regular)
			state_ = State::searching;
	}
	head_.is_framing_certain &= has_crlf;
	if (state_ == State::searching)
		search(line_, hosts);
	line_.clear();
	after_cr_ = 0;
	if (line_.capacity() > idle_capacity_bytes)
		line_.shrink_to_fit();
	return body_bytes;
}

void Http1Hosts::begin_head(std::string_view line, RequestedHosts &hosts)
{
	if (line == http2_preface_line && (is_first_ || head_.offers_http2)) {
		state_ = State::http2;
		return;
	}
	RequestLine request = RequestLine::of(line);
	state_ = request.is_regular ? State::headers : State::searching;
	if (!request.is_regular)
		return;
	const std::string_view method = line.substr(0, line.find_first_of(http_white_space));
	head_ = {.wanted_switch = method == "connect" ? Switch::connect : Switch::none,
		 .is_http10 = !line.ends_with("http/1.1"),
		 .lacks_host = request.hosts.empty(),
		 .is_framing_certain = is_http_token_character(line[0]),
		 .may_ignore_body = is_method_without_body(method)};
	for (RequestedHost &host : request.hosts) {
		host.is_tunnel = method == "connect";
		add_host(hosts, std::move(host));
	}
}

bool Http1Hosts::read_header(const HeaderLine &header)
{
	if (!header.is_regular)
		return false;
	if (header.name == "upgrade") {
		head_.offers_http2 |= header.value.find("h2c") != npos;
		head_.wanted_switch = std::max(head_.wanted_switch, Switch::upgrade);
	}
	if (header.name != "content-length" && header.name != "transfer-encoding")
		return header.name != "content_length" && header.name != "transfer_encoding";
	if (head_.body_bytes || head_.is_chunked)
		return false;
	if (header.name == "content-length")
		head_.body_bytes = parse_content_length(header.value);
	else
		head_.is_chunked = header.value == "chunked" && !head_.is_http10;
	return head_.body_bytes || head_.is_chunked;
}

std::int64_t Http1Hosts::end_head()
{
	if (std::exchange(is_first_, false) && !head_.offers_http2) // HTTP/2 has more requests to read.
		first_switch_ = head_.wanted_switch;
	const bool has_body = head_.is_chunked || head_.body_bytes > 0;
	if (has_body && !head_.is_framing_certain) {
		state_ = State::searching;
		return 0;
	}
	if (has_body && head_.may_ignore_body)
		ignored_body_ = std::make_unique<IgnoredBody>();
	state_ = head_.is_chunked ? State::chunk_size : State::request_line;
	return head_.body_bytes.value_or(0);
}

} // namespace neuwerk::dataplane
