// Creates and verifies signatures that are bound to one purpose and one fabric.
#include "cluster/fabric/context.h"
#include "cluster/fabric/keys.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

namespace neuwerk::fabric {

namespace {

std::string signed_bytes(std::string_view label, std::string_view fabric, std::string_view body)
{
	return text("neuwerk fabric 1 ", label, '\0', big_endian(fabric.size(), 1), fabric, body);
}

} // namespace

Context::Context(Settings given, Host &its_host, Listener &its_listener)
    : settings(std::move(given)), host(its_host), listener(its_listener),
      node(node_of(settings.node_key.public_key)), random(number_of(host.random_bytes(8)))
{
}

wire::Signed Context::sign(std::string_view label, std::string body, const NodeKey &key) const
{
	return sign_for(settings.fabric, label, std::move(body), key);
}

wire::Signed sign_for(std::string_view fabric, std::string_view label, std::string body, const NodeKey &key)
{
	wire::Signed message;
	const std::string bytes = signed_bytes(label, fabric, body);
	// Fabric::start() has validated the key.
	message.set_signature(crypto::sign(key.private_pkcs8, bytes).value());
	message.set_public_key(key.public_key);
	message.set_body(std::move(body));
	return message;
}

bool Context::is_genuine(std::string_view label, const wire::Signed &message) const
{
	return is_genuine_in(settings.fabric, label, message);
}

bool is_genuine_in(std::string_view fabric, std::string_view label, const wire::Signed &message)
{
	return crypto::verify(message.public_key(), signed_bytes(label, fabric, message.body()),
			      message.signature());
}

} // namespace neuwerk::fabric
