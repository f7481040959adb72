// Builds the message ProxyUpstream.
#include "features/service_plane/upstream_reader.h"

#include "base/crypto/crypto.h"
#include "base/log.h"
#include "base/saved_text.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

UpstreamReader::UpstreamReader(Dependencies dependencies) : deps_(std::move(dependencies))
{
	for (const HostCaConfig &each : deps_.config.upstream.host_cas)
		last_.add_host_cas()->mutable_hosts()->Add(each.hosts.begin(), each.hosts.end());
}

// The line breaks that an editor leaves are not part of the password.
Result<> UpstreamReader::read_password()
{
	constexpr std::size_t password_limit_bytes = 4096;
	const ParentConfig &parent = deps_.config.upstream.parent;
	const auto saved = deps_.find_secret(parent.password_secret);
	std::string converted;
	const auto content =
		saved.and_then([&](const std::string &bytes) { return utf8_of(bytes, converted); });
	if (!content)
		return refuse("proxy.parent.password: " + content.error().what);
	const std::string_view password = content->substr(0, content->find_last_not_of("\r\n") + 1);
	if (password.size() > password_limit_bytes || password.contains('\n'))
		return refuse(text("proxy.parent.password: the secret must be one line of at most ",
				   password_limit_bytes, " bytes"));
	last_.set_parent_authorization("Basic " + crypto::to_base64(text(parent.username, ':', password)));
	return {};
}

// The addresses are sorted, so that a resolver that rotates them changes no settings.
Result<> UpstreamReader::look_up_parent()
{
	const NodeEndpoint &parent = deps_.config.upstream.parent.address;
	if (deps_.clock.now() < lookup_due_)
		return {};
	auto addresses = deps_.look_up(parent.host);
	if (!addresses)
		return refuse("proxy.parent.address: " + addresses.error().what);
	lookup_due_ = deps_.clock.now() + lookup_period;
	std::ranges::sort(*addresses);
	last_.clear_parent_endpoints();
	for (const Address &address : *addresses)
		last_.add_parent_endpoints(format_endpoint({address, parent.port}));
	return {};
}

v1::ProxyUpstream UpstreamReader::read()
{
	const auto &[host_cas, parent] = deps_.config.upstream;
	std::string problem;
	const auto note = [&](const Result<> &outcome) {
		problem = outcome ? problem : outcome.error().what;
	};
	if (const std::string &path = deps_.config.upstream_ca; !path.empty())
		note(read_ca_file("proxy.upstream_ca", path, upstream_ca_limit_bytes)
			     .transform([&](const std::string &pem) { last_.set_ca_pem(pem); }));
	for (int i = 0; i < last_.host_cas_size(); i++)
		note(read_ca_file("proxy.host_cas", host_cas[i].path, host_ca_limit_bytes)
			     .transform([&](const std::string &pem) {
				     last_.mutable_host_cas(i)->set_pem(pem);
			     }));
	if (!parent.address.host.empty())
		note(look_up_parent());
	if (!parent.username.empty())
		note(read_password());
	const std::scoped_lock lock(mutex_);
	if (std::exchange(problem_, problem) != problem && !problem.empty())
		log::warning(problem);
	return last_;
}

std::string UpstreamReader::problem() const
{
	const std::scoped_lock lock(mutex_);
	return problem_;
}

} // namespace neuwerk::daemon
