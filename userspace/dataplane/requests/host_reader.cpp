// Passes a client's bytes to the reader of their protocol.
#include "dataplane/requests/host_reader.h"

#include <utility>

namespace neuwerk::dataplane {

namespace {

constexpr char first_record_type = 20, last_record_type = 24; // of TLS

} // namespace

bool HostReader::begins_like_tls(std::string_view first_bytes)
{
	return !first_bytes.empty() && first_bytes[0] >= first_record_type &&
	       first_bytes[0] <= last_record_type;
}

ReadProgress HostReader::read(std::string_view bytes, RequestedHosts &hosts)
{
	if (!std::exchange(has_begun_, true) && begins_like_tls(bytes))
		hello_ = std::make_unique<tls::Hello>();
	if (hello_) {
		read_hello(bytes, hosts);
		return {bytes.size()};
	}
	if (http2_)
		return http2_->read(bytes, hosts);
	const ReadProgress progress = http1_.read(bytes, hosts);
	if (http1_.has_http2_preface())
		http2_ = std::make_unique<Http2Hosts>();
	first_kind_ = first_line_.add(bytes.substr(0, progress.read_bytes));
	is_done_ = first_kind_ == FirstLine::Kind::other;
	// A server of another protocol may act on an incomplete line.
	if (is_done_ || (first_kind_ == FirstLine::Kind::undecided && progress.read_bytes == bytes.size() &&
			 !first_line_.resembles_http()))
		add_host(hosts, {});
	return progress;
}

void HostReader::read_hello(std::string_view bytes, RequestedHosts &hosts)
{
	using Kind = tls::ParsedHello::Kind;
	hello_->add(hello_bytes_, bytes);
	hello_bytes_ += bytes.size();
	tls::ParsedHello parsed = hello_->read_records();
	is_done_ = parsed.kind != Kind::incomplete;
	if (is_done_)
		add_host(hosts, {std::move(parsed.name), parsed.kind != Kind::unreadable});
}

void HostReader::finish(RequestedHosts &hosts)
{
	if (!is_done_ && !hello_ && !http2_)
		http1_.finish(hosts);
}

std::size_t HostReader::memory_bytes() const
{
	return http1_.memory_bytes() + (http2_ ? http2_->memory_bytes() : 0) +
	       (hello_ ? 2 * tls::Hello::limit_bytes : 0);
}

} // namespace neuwerk::dataplane
