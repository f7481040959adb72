// Declares and validates the parent proxy and the CAs of single hosts.
#include "features/service_plane/upstream_config.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"

namespace neuwerk::daemon {

namespace {

// The message does not repeat the value, because a URL may contain a password.
Result<NodeEndpoint> parse_parent_address(std::string_view written)
{
	written.remove_prefix(written.starts_with("http://") ? std::string_view("http://").size() : 0);
	written.remove_suffix(written.ends_with('/') ? 1 : 0);
	auto endpoint = parse_node_endpoint(written);
	if (!endpoint || endpoint->port == 0)
		return refuse("must be HOST:PORT of a plain HTTP proxy, without credentials");
	return endpoint;
}

Result<std::string> parse_exception(const std::string &written)
{
	if (const auto address = parse_address(written))
		return format_network({*address, address->bit_count()});
	if (const auto network = parse_network(written))
		return format_network(*network);
	return hosts::parse_entry(written);
}

Result<std::string> parse_password(const std::string &written)
{
	std::string name = secret_name_of(written).value_or("");
	if (name.empty())
		return refuse("must be <secrets.NAME>; see `neuwerkctl secret set`");
	return name;
}

ConfigKeys parent_keys(ParentConfig &out)
{
	const auto need_address = [](ConfigReader &section) {
		if (!section.has("address"))
			section.refuse("", "address is required");
	};
	const auto check_username = [&out](ConfigReader &section) {
		if (out.username.contains(':'))
			section.refuse("username", "must not contain a colon");
	};
	const auto need_both = [&out](ConfigReader &section) {
		if (out.password_secret.empty() != out.username.empty())
			section.refuse("", "set both username and password, or neither");
	};
	// clang-format off
	return {
		{"proxy.parent.address", setting::parsed(out.address, "`HOST:PORT`", parse_parent_address).shows(yaml_scalar(format_node_endpoint(out.address))).then(need_address), "An HTTP proxy without TLS. The system's resolver looks a name up every 30 s.", {.fallback = "required"}},
		{"proxy.parent.username", setting::string(out.username, "text").then(check_username), "User name for Basic authentication."},
		{"proxy.parent.password", setting::parsed(out.password_secret, "`<secrets.NAME>`", parse_password).shows(yaml_or_null(out.username.empty() ? "" : text("<secrets.", out.password_secret, '>'))).then(need_both), "The [secret](../cluster/fabric.md#secrets) that holds the password."},
		{"proxy.parent.except", setting::list(out.exceptions, UpstreamConfig::entry_limit_count, "entries", parse_exception), "Networks, and entries as in `hosts`, that are reached directly. Internal servers always are."},
	};
	// clang-format on
}

ConfigKeys host_ca_keys(HostCaConfig &out)
{
	// clang-format off
	return {
		{"proxy.host_cas[].hosts", setting::list(out.hosts, UpstreamConfig::entry_limit_count, "names", hosts::parse_entry), "The servers, written as in `hosts` of a policy.", {.fallback = "required"}},
		{"proxy.host_cas[].path", setting::path(out.path), "PEM file of at most 32 KiB.", {.fallback = "required"}},
	};
	// clang-format on
}

} // namespace

ConfigKeys upstream_keys(UpstreamConfig &out)
{
	static HostCaConfig default_ca;
	std::vector<std::string> shown;
	for (HostCaConfig &each : out.host_cas)
		shown.push_back(yaml_entry(host_ca_keys(each)));
	const auto add_ca = [&out](ConfigReader &entry) {
		HostCaConfig &added = out.host_cas.emplace_back();
		read_keys(entry, host_ca_keys(added), "proxy.host_cas[].");
		if (added.hosts.empty() || added.path.empty())
			entry.refuse("", "hosts and path are required");
	};
	const bool has_parent = !out.parent.address.host.empty();
	// clang-format off
	return join_keys({{
		{"proxy.parent", setting::mapping("mapping").checked_by([](ConfigReader &) {}).shows("null"), "Sends connections through a parent proxy.", {.after = "proxy.host_cas", .is_hidden = has_parent}},
	}, hidden_if(!has_parent, parent_keys(out.parent)), {
		{"proxy.host_cas", setting::entries(UpstreamConfig::host_ca_limit_count, add_ca).shows(yaml_list(shown)), "Like `upstream_ca`, but for some servers only, as in `{hosts: [old.example.com], path: /etc/neuwerk/old.pem}`. The first entry that covers the server name applies. Rules on the certificate use `trust_anchors_pem` instead."},
	}, host_ca_keys(default_ca)});
	// clang-format on
}

// A comment between the certificates may be in any encoding.
Result<std::string> read_ca_file(std::string_view key, const std::string &path, std::size_t limit_bytes)
{
	const auto content = SystemFiles().read(path);
	if (!content)
		return refuse(text(key, ": ", content.error().what));
	if (content->size() > limit_bytes)
		return refuse(text(key, ": ", path, " is larger than ", limit_bytes >> 10, " KiB"));
	std::string converted;
	const std::string_view pem = utf8_of(*content, converted).value_or(*content);
	if (pem.find("-----END CERTIFICATE-----", pem.find("-----BEGIN CERTIFICATE-----")) ==
	    std::string::npos)
		return refuse(text(key, ": ", path,
				   " has no PEM certificate; convert DER with `openssl x509 -inform der`"));
	return std::string(pem);
}

} // namespace neuwerk::daemon
