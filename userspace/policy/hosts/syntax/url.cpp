// Splits a URL without normalising its path, which a URL library would do.
#include "policy/hosts/syntax/url.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"

#include <algorithm>

namespace neuwerk::hosts {

namespace {

constexpr std::string_view after_scheme = "://";
constexpr std::uint16_t http_port = 80, https_port = 443;

Result<std::string> read_url_host(std::string_view host)
{
	const bool has_brackets = host.starts_with('[') && host.ends_with(']');
	if (!has_brackets && looks_like_name(host))
		return parse_name(host);
	return parse_address(has_brackets ? host.substr(1, host.size() - 2) : host).transform(format_address);
}

} // namespace

bool looks_like_url(std::string_view written)
{
	return written.contains(after_scheme);
}

Result<Url> parse_url(std::string_view written)
{
	const auto refuse = [&](std::string_view why) {
		return fail(ErrorKind::invalid_argument, text("the URL ", why));
	};
	const std::size_t scheme_end = written.find(after_scheme);
	const std::string scheme = lower(written.substr(0, scheme_end));
	if (scheme_end == std::string_view::npos || (scheme != "http" && scheme != "https"))
		return refuse("must begin with http:// or https://");
	if (std::ranges::any_of(written,
				[](unsigned char letter) { return letter <= ' ' || letter == 0x7f; }))
		return refuse("has a space or a control character: write a space as %20");
	std::string_view rest = written.substr(scheme_end + after_scheme.size());
	rest = rest.substr(0, rest.find('#'));
	std::string_view host = rest.substr(0, rest.find_first_of("/?"));
	rest.remove_prefix(host.size());
	if (host.contains('@'))
		return refuse("has a user name or password: remove it");
	Url url{scheme == "https",
		{},
		scheme == "https" ? https_port : http_port,
		text(rest.starts_with('/') ? "" : "/", rest)};
	if (const std::size_t colon = host.rfind(':');
	    colon != std::string_view::npos && !host.ends_with(']')) {
		const auto port = parse_number(host.substr(colon + 1), UINT16_MAX);
		if (!port || *port == 0)
			return refuse("has a port that is not a number from 1 to 65535");
		url.port = static_cast<std::uint16_t>(*port);
		host = host.substr(0, colon);
	}
	auto name = read_url_host(host);
	if (!name)
		return refuse(text("has an invalid host: ", name.error().what));
	url.host = std::move(*name);
	return url;
}

bool is_http_token(std::string_view written)
{
	constexpr std::string_view separators = "\"(),/:;<=>?@[\\]{}";
	return !written.empty() && std::ranges::all_of(written, [&](char letter) {
		return letter > ' ' && letter < 0x7f && !separators.contains(letter);
	});
}

} // namespace neuwerk::hosts
