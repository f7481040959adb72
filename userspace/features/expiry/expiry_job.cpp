// Converts an expiry job to and from JSON.
#include "features/expiry/expiry_job.h"

#include "base/address.h"

#include <boost/describe.hpp>
#include <boost/json.hpp>

namespace neuwerk {

static void tag_invoke(boost::json::value_from_tag, boost::json::value &value, const Address &address)
{
	value = format_address(address);
}

static Address tag_invoke(boost::json::value_to_tag<Address>, const boost::json::value &value)
{
	return parse_address(value.as_string()).value();
}

BOOST_DESCRIBE_STRUCT(Network, (), (address, length))

namespace model {
BOOST_DESCRIBE_ENUM(KubernetesKind, pods, nodes)
BOOST_DESCRIBE_STRUCT(KubernetesSource, (), (integration, kind, pod_namespace, match_labels))
} // namespace model

namespace policy {
BOOST_DESCRIBE_STRUCT(Resolvers, (),
		      (own, forwarded, closes_dns, closes_dot, closed_doh, checks_server_names, redirects_dns,
		       not_redirected, private_domains))
BOOST_DESCRIBE_STRUCT(Surroundings, (), (internal, resolvers, nat_groups))
BOOST_DESCRIBE_STRUCT(FeedPart, (), (set, tcp, udp, has_addresses, has_names, patterns))
BOOST_DESCRIBE_STRUCT(FeedBinding, (), (parts, is_threat))
BOOST_DESCRIBE_STRUCT(Members, (), (set, selectors, addresses))
} // namespace policy

namespace daemon {

BOOST_DESCRIBE_STRUCT(ExpiryJob, (),
		      (bpffs, run_directory, state_directory, generation, from_s, until_s,
		       clock_correction_ms, document, is_audited, surroundings, feeds, source_networks,
		       members, has_grants, grant_lag_s))

std::string encode_job(const ExpiryJob &job)
{
	return boost::json::serialize(boost::json::value_from(job));
}

Result<ExpiryJob> decode_job(std::string_view bytes)
{
	boost::json::parse_options options;
	options.allow_invalid_utf8 = true; // for paths
	try {
		return boost::json::value_to<ExpiryJob>(boost::json::parse(bytes, {}, options));
	} catch (const std::exception &error) {
		return fail(ErrorKind::corrupt, error.what());
	}
}

} // namespace daemon

} // namespace neuwerk
