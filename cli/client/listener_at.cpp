// Reads the first bytes from a listener through a raw libcurl connection.
#include "client/listener_at.h"

#include "client/transport.h"

#include <curl/curl.h>
#include <poll.h>

#include <array>
#include <memory>
#include <string_view>

namespace neuwerk::cli {

namespace {

using namespace std::string_view_literals;

// RFC 9113 §3.4: the preface of a client and its empty SETTINGS.
constexpr std::string_view client_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"sv;
constexpr std::size_t frame_type_at = 3;
constexpr std::size_t frame_head_bytes = 9;
constexpr char settings_frame = 4;

bool waits_for_bytes(CURL *curl)
{
	curl_socket_t descriptor = CURL_SOCKET_BAD;
	curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &descriptor);
	pollfd readable{.fd = descriptor, .events = POLLIN, .revents = 0};
	return descriptor != CURL_SOCKET_BAD &&
	       poll(&readable, 1, static_cast<int>(listener_timeout.count())) == 1;
}

} // namespace

std::string listener_at(const std::string &endpoint)
{
	const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(curl_easy_init(), curl_easy_cleanup);
	if (!curl)
		return {};
	curl_easy_setopt(curl.get(), CURLOPT_URL, ("http://" + endpoint).c_str());
	curl_easy_setopt(curl.get(), CURLOPT_CONNECT_ONLY, 1L);
	curl_easy_setopt(curl.get(), CURLOPT_PROXY, "");
	curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl.get(), CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(reach_timeout.count()));
	std::size_t sent = 0;
	if (curl_easy_perform(curl.get()) != CURLE_OK ||
	    curl_easy_send(curl.get(), client_preface.data(), client_preface.size(), &sent) != CURLE_OK ||
	    !waits_for_bytes(curl.get()))
		return {};
	std::array<char, frame_head_bytes> head{};
	std::size_t read = 0;
	const bool has_answered = curl_easy_recv(curl.get(), head.data(), head.size(), &read) == CURLE_OK;
	const bool is_http2 = has_answered && read == head.size() && head[frame_type_at] == settings_frame;
	return is_http2 ? "join" : "cluster";
}

} // namespace neuwerk::cli
