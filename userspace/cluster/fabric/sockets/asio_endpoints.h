// Converts endpoints to and from those of Asio.
#pragma once

#include "base/ip.h"

#include <boost/asio/ip/address.hpp>

namespace neuwerk::fabric {

namespace asio = boost::asio;

[[nodiscard]] inline asio::ip::address to_asio(const Address &address)
{
	if (address.is_ipv4())
		return asio::ip::address_v4(address.to_ipv4());
	return asio::ip::address_v6(address.bytes());
}

template <typename AsioEndpoint>
[[nodiscard]] Endpoint from_asio(const AsioEndpoint &endpoint)
{
	const asio::ip::address address = endpoint.address();
	return {address.is_v4() ? ipv4(address.to_v4().to_uint()) : Address(address.to_v6().to_bytes()),
		endpoint.port()};
}

} // namespace neuwerk::fabric
