// Reads the certificates of both ends of a stream.
#include "cluster/distribution/stream/certificates.h"

#include "base/text.h"
#include "cluster/distribution/stream/stream.h"

#include <grpc/grpc_security_constants.h>

namespace neuwerk::distribution {

Result<crypto::CertificateFacts> certificate_of(const grpc::AuthContext *context)
{
	if (context)
		for (const grpc::string_ref &pem :
		     context->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME))
			return crypto::certificate_facts({pem.data(), pem.size()});
	return fail(ErrorKind::unauthenticated, "the connection has no certificate");
}

std::string node_id_of(const crypto::CertificateFacts &certificate)
{
	constexpr std::string_view prefix = "urn:neuwerk:node:";
	for (const std::string &uri : certificate.leaf.uris)
		if (uri.starts_with(prefix))
			return uri.substr(prefix.size());
	return {};
}

// The cluster's CA writes the role into the certificate. An operator's CA marks a data plane by its node id.
bool is_of_data_plane(const crypto::CertificateFacts &certificate)
{
	const std::string &role = certificate.leaf.organizational_unit;
	return role == "data_plane" || role == "relay" ||
	       (role != "voter" && !node_id_of(certificate).empty());
}

v1::CertificateValidity validity_of(const crypto::CertificateFacts &certificate)
{
	v1::CertificateValidity validity;
	validity.set_from_s(certificate.leaf.validity.from_s);
	validity.set_until_s(certificate.leaf.validity.until_s);
	return validity;
}

Result<TlsIdentity> read_identity(const TlsPaths &paths)
{
	SystemFiles files;
	auto certificate = files.read(paths.certificate), key = files.read(paths.key),
	     ca = files.read(paths.ca);
	for (const auto *read : {&certificate, &key, &ca})
		if (!*read)
			return std::unexpected(read->error());
	const auto wrong = [](const std::string &path, std::string_view what) {
		return fail(ErrorKind::invalid_argument, text(path, ": ", what));
	};
	const auto facts = crypto::certificate_facts(*certificate);
	if (!facts)
		return wrong(paths.certificate, "not a certificate in PEM");
	if (!crypto::certificate_facts(*ca))
		return wrong(paths.ca, "not a certificate in PEM");
	const auto public_key = crypto::public_key_of(*key);
	if (!public_key)
		return wrong(paths.key, "not a private key in PEM without a passphrase");
	if (*public_key != facts->public_key)
		return wrong(paths.key, "not the key of " + paths.certificate);
	return TlsIdentity{std::move(*certificate), std::move(*key),     std::move(*ca),
			   node_id_of(*facts),      validity_of(*facts), facts->public_key,
			   is_of_data_plane(*facts)};
}

} // namespace neuwerk::distribution
