// Implements the request targets of RFC 9112 §3.2 and the authority of RFC 9110 §7.2.
#include "proxy/protocols/message.h"

#include "base/address.h"
#include "base/host_name.h"
#include "base/spelling.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

constexpr std::size_t usual_head_bytes = 384, usual_field_count = 12;

char lower_letter(char letter)
{
	return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
}

std::unexpected<Error> bad_target(std::string why)
{
	return fail(ErrorKind::invalid_argument, std::move(why));
}

std::string spelled(const Authority &authority)
{
	return authority.port == 0 ? authority.host : text(authority.host, " port ", authority.port);
}

Result<Resource> resource_of_url(std::string_view url)
{
	const std::size_t scheme_end = url.find("://");
	const std::string scheme = lower(url.substr(0, scheme_end));
	if (scheme_end == std::string_view::npos || (scheme != "http" && scheme != "https"))
		return bad_target("the target is neither a path nor an HTTP URL");
	url.remove_prefix(scheme_end + 3);
	const std::string_view written = url.substr(0, url.find_first_of("/?"));
	const std::string_view rest = url.substr(written.size());
	const auto authority = parse_authority(written);
	if (!authority || authority->host.empty())
		return bad_target("the URL has an invalid host");
	return Resource{*authority, text(rest.starts_with('/') ? "" : "/", rest), scheme,
			std::string(written)};
}

// Without regard to the Host field.
Result<Resource> resource_of_target(const Head &request)
{
	if (request.method == "CONNECT") {
		const auto authority = parse_authority(request.target);
		if (!authority || authority->host.empty() || authority->port == 0)
			return bad_target("the target of CONNECT is not HOST:PORT");
		return Resource{*authority, ""};
	}
	if (equal_ignoring_case(request.method, "CONNECT"))
		return bad_target("CONNECT is not in upper case");
	if (!request.target.starts_with('/') && request.target != "*")
		return resource_of_url(request.target);
	const auto authority = parse_authority(request.fields.find(":authority").value_or(""));
	if (!authority)
		return bad_target("the request has an invalid :authority");
	return Resource{*authority, request.target};
}

} // namespace

bool equal_ignoring_case(std::string_view left, std::string_view right)
{
	return left.size() == right.size() && std::ranges::equal(left, right, {}, lower_letter, lower_letter);
}

void Fields::add(std::string_view name, std::string_view value)
{
	const std::size_t begin = bytes_.size(), needed = begin + name.size() + value.size();
	if (needed > bytes_.capacity()) {
		std::vector<char> larger;
		larger.reserve(std::max({usual_head_bytes, needed, 2 * begin}));
		larger.assign(bytes_.begin(), bytes_.end());
		for (inspection::Header &field : fields_)
			for (std::string_view *part : {&field.name, &field.value})
				*part = {larger.data() + (part->data() - bytes_.data()), part->size()};
		bytes_ = std::move(larger);
		fields_.reserve(usual_field_count);
	}
	bytes_.insert(bytes_.end(), name.begin(), name.end());
	bytes_.insert(bytes_.end(), value.begin(), value.end());
	const char *at = bytes_.data() + begin;
	fields_.push_back({{at, name.size()}, {at + name.size(), value.size()}});
}

void Fields::remove(std::string_view name)
{
	std::erase_if(fields_, [&](const auto &field) { return equal_ignoring_case(field.name, name); });
}

void Fields::clear()
{
	bytes_.clear();
	fields_.clear();
}

inspection::Headers Fields::regular() const
{
	inspection::Headers rest = fields_;
	while (!rest.empty() && rest.front().name.starts_with(':'))
		rest = rest.subspan(1);
	return rest;
}

std::optional<std::string_view> Fields::find(std::string_view name) const
{
	for (const inspection::Header &field : fields_)
		if (equal_ignoring_case(field.name, name))
			return field.value;
	return std::nullopt;
}

std::size_t Fields::count(std::string_view name) const
{
	return static_cast<std::size_t>(std::ranges::count_if(
		fields_, [&](const auto &field) { return equal_ignoring_case(field.name, name); }));
}

bool Fields::lists(std::string_view name, std::string_view token) const
{
	for (const inspection::Header &field : fields_) {
		if (!equal_ignoring_case(field.name, name))
			continue;
		for (std::string_view rest = field.value; !rest.empty();) {
			const std::string_view item = rest.substr(0, rest.find(','));
			if (equal_ignoring_case(trimmed(item), token))
				return true;
			rest.remove_prefix(std::min(item.size() + 1, rest.size()));
		}
	}
	return false;
}

std::string serialized(const Head &head)
{
	const std::string_view version = head.minor_version == 0 ? "HTTP/1.0" : "HTTP/1.1";
	std::string out;
	out.reserve(head.fields.size_bytes() + head.target.size() + Fields::overhead_bytes);
	if (head.status != 0)
		out.append(version)
			.append(" ")
			.append(std::to_string(head.status))
			.append(" ")
			.append(head.reason);
	else
		out.append(head.method).append(" ").append(head.target).append(" ").append(version);
	for (const auto &[name, value] : head.fields.all())
		out.append("\r\n").append(name).append(": ").append(value);
	out += "\r\n\r\n";
	return out;
}

std::optional<Authority> parse_authority(std::string_view written)
{
	Authority out;
	if (written.empty())
		return out;
	const std::size_t colon = written.rfind(':');
	if (colon != std::string_view::npos && !written.ends_with(']')) {
		const std::string_view digits = written.substr(colon + 1);
		const auto port = digits.empty() ? Result<std::uint64_t>(0) : parse_number(digits, 65535);
		if (!port)
			return std::nullopt;
		out.port = static_cast<std::uint16_t>(*port);
		written = written.substr(0, colon);
	}
	const bool has_brackets = written.starts_with('[') && written.ends_with(']');
	if (has_brackets || (!written.empty() && written.back() >= '0' && written.back() <= '9')) {
		const auto address = has_brackets ? parse_address(written.substr(1, written.size() - 2))
						  : parse_ipv4(written);
		if (address)
			return Authority{format_address(*address), *address, out.port};
	}
	auto name = parse_host_name(written);
	if (!name)
		return std::nullopt;
	out.host = std::move(*name);
	return out;
}

Result<Resource> resource_of(const Head &request)
{
	Result<Resource> resource = resource_of_target(request);
	if (!resource || request.method == "CONNECT") // Its Host reaches no server.
		return resource;
	const auto written = request.fields.find("host");
	Authority &named = resource->authority;
	if (!written && named.host.empty() && request.minor_version != 0)
		return bad_target("the request has no Host");
	if (!written)
		return resource;
	if (request.fields.count("host") > 1)
		return bad_target("the request has more than one Host");
	auto host = parse_authority(*written);
	if (!host)
		return bad_target("the request has an invalid Host");
	if (named.host.empty())
		named = std::move(*host);
	else if (named.host != host->host || (named.port != 0 && host->port != 0 && named.port != host->port))
		return bad_target(
			text("the Host is ", spelled(*host), ", and the target names ", spelled(named)));
	return resource;
}

} // namespace neuwerk::proxy
