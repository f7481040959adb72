// Normalises names with libidn2, and asks libpsl where a registrable domain begins.
#include "policy/hosts/syntax/entry.h"

#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/regex_entries.h"
#include "policy/hosts/syntax/unicode.h"

#include <idn2.h>
#include <libpsl.h>

#include <algorithm>

namespace neuwerk::hosts {

namespace {

constexpr std::size_t label_limit_bytes = 63, name_limit_bytes = 253, written_limit_bytes = 2048;
constexpr auto absent = std::string_view::npos;

std::unexpected<Error> refuse(std::string_view written, std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text(quoted(written), ' ', why));
}

// Returns the empty string if the label is invalid.
// Most names of a large list need no other check: lower-case labels, of which the last starts with a letter.
bool is_normal_name(std::string_view name)
{
	std::size_t label_bytes = 0;
	for (const char c : name) {
		const bool is_in_label = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
		if (is_in_label ? label_bytes == label_limit_bytes : c != '.' || label_bytes == 0)
			return false;
		label_bytes = is_in_label ? label_bytes + 1 : 0;
	}
	return label_bytes != 0 && name.size() <= name_limit_bytes && name[name.size() - label_bytes] >= 'a';
}

std::string ascii_label(std::string_view written)
{
	std::string label = lower(written);
	if (std::ranges::any_of(label, [](unsigned char byte) { return byte > 0x7f; })) {
		char *encoded = nullptr;
		const bool is_valid = label.find('*') == absent && label.find('\0') == absent &&
				      idn2_to_ascii_8z(label.c_str(), &encoded,
						       IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) == IDN2_OK;
		label = is_valid && std::string_view(encoded).find('*') == absent ? encoded : "";
		idn2_free(encoded);
	}
	const bool is_valid = label.size() <= label_limit_bytes &&
			      label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_*") == absent;
	return is_valid ? label : "";
}

// IDNA also separates labels by the ideographic and the full-width full stop (RFC 3490 §3.1).
std::string with_ascii_dots(std::string name)
{
	for (const std::string_view dot : {"\u3002", "\uff0e", "\uff61"})
		for (std::size_t at = name.find(dot); at != absent; at = name.find(dot, at))
			name.replace(at, dot.size(), ".");
	return name;
}

std::string advice_for_regex(std::string_view pattern)
{
	std::string entries;
	for (const std::string &entry : entries_of_regex(pattern).entries)
		entries += text(entries.empty() ? "" : " and ", quoted(entry));
	return entries.empty() ? "a name, '*.example.com' or '.example.com'" : entries;
}

// Refuses what belongs under another key, or is the syntax of another product.
Result<> check_form(std::string_view entry)
{
	if (!looks_like_name(entry))
		return refuse(entry, "is not a hostname; in a rule, addresses belong in dst_ips or "
				     "dst_cidrs, and '*' is every name");
	if (const auto dot = entry.rfind('.'); dot != absent && std::ranges::count(entry, '.') == 3 &&
					       entry.find_first_not_of("0123456789.") > dot + 1 &&
					       entry.find_first_of(":/*") == absent)
		return refuse(entry, "is neither an address nor a hostname: check its last part");
	if (entry.find('/') != absent && entry.find('\\') == absent) {
		std::string_view host = entry.substr(entry.find("://") == absent ? 0 : entry.find("://") + 3);
		host = host.substr(0, host.find_first_of("/?#"));
		host = host.substr(host.rfind('@') + 1);
		return refuse(entry, text("is a URL: write ", quoted(host.substr(0, host.find(':')))));
	}
	if (entry.find_first_of("\\^$()[]{}|+?") != absent || entry.starts_with(".*"))
		return refuse(entry, "is a regular expression: write " + advice_for_regex(entry));
	if (entry.find_first_of(" \t,;") != absent)
		return refuse(entry, "contains a separator: give each name its own list item");
	if (const std::size_t colon = entry.find(':'); colon != absent)
		return refuse(entry, text("has a port: write ", quoted(entry.substr(0, colon)),
					  "; in a rule, the port belongs in dst_ports"));
	if (const std::size_t stars = entry.find("**"); stars != absent)
		return refuse(entry, text("has two wildcards in a row: write ",
					  quoted(std::string(entry).erase(stars, 1))));
	return {};
}

} // namespace

bool looks_like_name(std::string_view written)
{
	const bool is_ipv6 = std::ranges::count(written, ':') > 1;
	return written.find_first_not_of(is_ipv6 ? "0123456789abcdefABCDEF:./ " : "0123456789./ ") != absent;
}

Result<std::string> parse_entry(std::string_view written)
{
	written = trimmed(written);
	if (is_normal_name(written))
		return std::string(written);
	if (written.size() > written_limit_bytes)
		return refuse(written, text("is longer than ", name_limit_bytes, " characters"));
	NW_TRY(check_form(written));
	std::string labels = with_ascii_dots(std::string(written));
	if (labels.ends_with('.'))
		labels.pop_back();
	std::string entry;
	for (std::size_t at = labels.starts_with('.'), end = 0; at <= labels.size(); at = end + 1) {
		end = std::min(labels.find('.', at), labels.size());
		const std::string label = ascii_label(std::string_view(labels).substr(at, end - at));
		if (label.empty())
			return refuse(
				written,
				"is not a hostname: each label has 1 to 63 letters, digits, '-' or '_'");
		entry.append(at == 0 ? "" : ".").append(label);
	}
	if (entry.size() > name_limit_bytes)
		return refuse(written, text("is longer than ", name_limit_bytes, " characters"));
	return entry;
}

Result<std::string> parse_name(std::string_view written)
{
	auto name = parse_entry(written);
	return name && domain_of(*name) != *name ? refuse(written, "is a pattern: write one hostname") : name;
}

std::string unicode_name(const std::string &name)
{
	char *decoded = nullptr;
	std::string unicode = idn2_to_unicode_8z8z(name.c_str(), &decoded, 0) == IDN2_OK ? decoded : name;
	idn2_free(decoded);
	return unicode;
}

Result<std::string> check_scope(const std::string &entry)
{
	const std::string domain(domain_of(entry));
	if (domain == entry && parent_of(entry).empty())
		return text(quoted(entry),
			    " matches only the name with this single label; '*' matches every name");
	if (domain == entry || entry == every_name)
		return "";
	if (entry.find_first_not_of("0123456789.*") == absent && entry.find_first_not_of(".*") != absent)
		return refuse(entry, "is not a hostname: networks belong in dst_cidrs");
	if (domain.empty())
		return refuse(entry, "has a wildcard in its top-level domain: list each domain");
	const auto is_suffix = [&](int type) {
		return psl_is_public_suffix2(psl_builtin(), domain.c_str(), type) != 0;
	};
	std::string label = entry.substr(0, entry.size() - domain.size() - 1);
	label.erase(0, label.rfind('.') + 1);
	// A prefix is usual for buckets and for internal hosts, so only a registry's suffix forbids it.
	// So is a region in front of a hyphen, as in *-aiplatform.googleapis.com.
	const bool lacks_dot = label.starts_with('*') && !label.starts_with("*-");
	if (label.size() > 1 &&
	    is_suffix(lacks_dot ? PSL_TYPE_ANY : PSL_TYPE_ICANN | PSL_TYPE_NO_STAR_RULE)) {
		std::erase(label, '*');
		label.erase(0, label.find_first_not_of('-'));
		return refuse(entry, text("also matches domains that anyone can register: write ",
					  quoted(text('.', label, '.', domain)),
					  " for that domain and its subdomains"));
	}
	if (!is_suffix(PSL_TYPE_ANY | PSL_TYPE_NO_STAR_RULE))
		return "";
	return text(quoted(entry), " matches the names of many owners, because ", domain,
		    " is a public suffix");
}

std::string registrable_domain(std::string_view entry)
{
	const std::string domain(domain_of(entry));
	const char *found = psl_registrable_domain(psl_builtin(), domain.c_str());
	return found ? found : "";
}

} // namespace neuwerk::hosts
