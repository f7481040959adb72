// Validates and explains the parent proxy and the CAs of single hosts.
#include "features/service_plane/upstream_config.h"

#include "base/saved_text.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"

namespace neuwerk::daemon {

namespace {

// The message does not repeat the value, because a URL may contain a password.
Result<> read_parent_address(std::string_view written, NodeEndpoint &out)
{
	written.remove_prefix(written.starts_with("http://") ? std::string_view("http://").size() : 0);
	written.remove_suffix(written.ends_with('/') ? 1 : 0);
	const auto endpoint = parse_node_endpoint(written);
	if (!endpoint || endpoint->port == 0)
		return refuse("must be HOST:PORT of a plain HTTP proxy, without credentials");
	out = *endpoint;
	return {};
}

Result<std::string> parse_exception(const std::string &written)
{
	if (const auto address = parse_address(written))
		return format_network({*address, address->bit_count()});
	if (const auto network = parse_network(written))
		return format_network(*network);
	return hosts::parse_entry(written);
}

void read_parent(ConfigReader &section, ParentConfig &out)
{
	if (!section.scalar("address", [&](const std::string &written) {
		    return read_parent_address(written, out.address);
	    }))
		section.refuse("", "address is required");
	section.string("username", out.username);
	if (out.username.find(':') != std::string::npos)
		section.refuse("username", "must not contain a colon");
	const bool has_password = section.scalar("password", [&](const std::string &written) -> Result<> {
		out.password_secret = secret_name_of(written).value_or("");
		return out.password_secret.empty()
			       ? refuse("must be <secrets.NAME>; see `neuwerkctl secret set`")
			       : Result<>();
	});
	if (has_password == out.username.empty())
		section.refuse("", "set both username and password, or neither");
	section.scalars("except", UpstreamConfig::entry_limit_count, [&](const std::string &written) {
		return parse_exception(written).map(
			[&](const std::string &entry) { out.exceptions.push_back(entry); });
	});
}

void read_host_ca(ConfigReader &section, HostCaConfig &out)
{
	section.scalars("hosts", UpstreamConfig::entry_limit_count, [&](const std::string &written) {
		return hosts::parse_entry(written).map(
			[&](const std::string &entry) { out.hosts.push_back(entry); });
	});
	read_path(section, "path", out.path);
	if (out.hosts.empty() || out.path.empty())
		section.refuse("", "hosts and path are required");
}

} // namespace

void read_upstream(ConfigReader &proxy, UpstreamConfig &out)
{
	proxy.section("parent", [&](ConfigReader &section) { read_parent(section, out.parent); });
	proxy.sections("host_cas", UpstreamConfig::host_ca_limit_count,
		       [&](ConfigReader &section) { read_host_ca(section, out.host_cas.emplace_back()); });
}

void explain_upstream(ConfigPage &page, const UpstreamConfig &config)
{
	std::vector<std::string> host_cas;
	host_cas.reserve(config.host_cas.size());
	for (const auto &[hosts, path] : config.host_cas)
		host_cas.push_back(text("{hosts: ", yaml_scalars(hosts, std::identity()),
					", path: ", yaml_scalar(path), '}'));
	page.line("proxy.host_cas", yaml_list(host_cas));
	const ParentConfig &parent = config.parent;
	if (parent.address.host.empty())
		return page.line("proxy.parent", "null");
	page.line("proxy.parent.address", yaml_scalar(format_node_endpoint(parent.address)));
	page.line("proxy.parent.username", yaml_or_null(parent.username));
	page.line(
		"proxy.parent.password",
		yaml_or_null(parent.username.empty() ? "" : text("<secrets.", parent.password_secret, '>')));
	page.line("proxy.parent.except", yaml_scalars(parent.exceptions, std::identity()));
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
