// What the API asks about names.
#include "daemon/appliance.h"

#include "daemon/dns/dns.h"

namespace neuwerk::daemon {

namespace {

tl::unexpected<Error> no_names()
{
	return fail(ErrorKind::unavailable, "dns cache unavailable");
}

} // namespace

Result<std::string> NodeAppliance::dns_cache()
{
	return parts_.dns ? parts_.dns->cache() : R"({"entries":[]})";
}

Result<std::string> NodeAppliance::dns_grants(const api::NameFilter &filter)
{
	if (!parts_.dns)
		return no_names();
	return parts_.dns->grants({filter.name, filter.address, filter.client, filter.limit});
}

Result<std::string> NodeAppliance::explain_name(const std::string &name, const Address &client)
{
	return parts_.dns ? parts_.dns->explain(name, client) : no_names();
}

} // namespace neuwerk::daemon
