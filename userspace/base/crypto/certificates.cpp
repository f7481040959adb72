// The CA and the certificates of HTTPS servers, and checks of those that we are given.
#include "base/crypto/crypto.h"
#include "base/crypto/x509_parts.h"

#include "base/text.h"

namespace neuwerk::crypto {

namespace {

std::unexpected<Error> unexpected_of(auto &result)
{
	return std::unexpected(std::move(result.error()));
}

} // namespace

Result<Issued> create_ca(std::string_view common_name, Validity validity)
{
	const PkeyPtr key = generate_p256();
	auto begun = begin_certificate(validity, key.get());
	if (!begun)
		return unexpected_of(begun);
	X509 *ca = begun->get();
	if (auto named = add_to_subject(ca, NID_commonName, common_name); !named)
		return unexpected_of(named);
	must(X509_set_issuer_name(ca, X509_get_subject_name(ca)), "X509_set_issuer_name");
	add_extension(ca, ca, NID_basic_constraints, "critical,CA:TRUE");
	add_extension(ca, ca, NID_key_usage, "critical,keyCertSign,cRLSign");
	add_extension(ca, ca, NID_subject_key_identifier, "hash");
	auto certificate = finish_certificate(ca, key.get());
	if (!certificate)
		return unexpected_of(certificate);
	return Issued{std::move(*certificate), pkcs8_pem(key.get())};
}

Result<Issued> redate_ca(const Issued &ca, Validity validity)
{
	auto pair = ca_pair_of(ca.certificate_pem, ca.key_pem);
	if (!pair)
		return unexpected_of(pair);
	set_serial(pair->certificate.get());
	if (auto set = set_validity(pair->certificate.get(), validity); !set)
		return unexpected_of(set);
	auto certificate = finish_certificate(pair->certificate.get(), pair->key.get());
	if (!certificate)
		return unexpected_of(certificate);
	return Issued{std::move(*certificate), ca.key_pem};
}

Result<std::string> cross_sign(const Issued &issuer, std::string_view certificate_pem)
{
	const auto pair = NW_TRY(ca_pair_of(issuer.certificate_pem, issuer.key_pem));
	const auto certificate = NW_TRY(certificate_of_pem(certificate_pem));
	X509 *signer = pair.certificate.get();
	if (X509_get_pathlen(signer) >= 0)
		return fail(ErrorKind::conflict, "its path length constraint forbids further CAs");
	set_serial(certificate.get());
	must(X509_set_issuer_name(certificate.get(), X509_get_subject_name(signer)), "X509_set_issuer_name");
	if (X509_get0_subject_key_id(signer))
		add_extension(certificate.get(), signer, NID_authority_key_identifier, "keyid:always");
	return finish_certificate(certificate.get(), pair.key.get());
}

Result<Issued> issue_server_certificate(const Issued &ca, std::string_view common_name,
					const std::vector<std::string> &names, Validity validity)
{
	std::string key_pem = pkcs8_pem(generate_p256().get());
	auto certificate = certify_server(ca, key_pem, common_name, names, validity);
	if (!certificate)
		return unexpected_of(certificate);
	return Issued{std::move(*certificate), std::move(key_pem)};
}

Result<std::string> certify_server(const Issued &ca, std::string_view key_pem, std::string_view common_name,
				   const std::vector<std::string> &names, Validity validity)
{
	auto issuer = ca_pair_of(ca.certificate_pem, ca.key_pem);
	if (!issuer)
		return unexpected_of(issuer);
	auto key = private_key_of_pem(key_pem);
	if (!key)
		return unexpected_of(key);
	auto begun = begin_certificate(validity, key->get());
	if (!begun)
		return unexpected_of(begun);
	X509 *leaf = begun->get();
	if (auto named = add_to_subject(leaf, NID_commonName, common_name); !named)
		return unexpected_of(named);
	if (auto added = add_leaf_extensions(leaf, issuer->certificate.get(), "serverAuth"); !added)
		return unexpected_of(added);
	auto list = general_names_of(names);
	if (!list)
		return unexpected_of(list);
	must(X509_add1_ext_i2d(leaf, NID_subject_alt_name, list->get(), 0, X509V3_ADD_DEFAULT) == 1,
	     "X509_add1_ext_i2d");
	return finish_certificate(leaf, issuer->key.get());
}

Result<> check_ca_pair(std::string_view certificate_pem, std::string_view key_pem)
{
	auto pair = ca_pair_of(certificate_pem, key_pem);
	if (!pair)
		return unexpected_of(pair);
	return {};
}

Result<std::string> key_pem_of_der(std::string_view der)
{
	auto key = private_key_of_der(der);
	if (!key)
		return unexpected_of(key);
	return pkcs8_pem(key->get());
}

Result<std::string> key_der_of_pem(std::string_view pem)
{
	auto key = private_key_of_pem(pem);
	if (!key)
		return unexpected_of(key);
	return pkcs8_der(key->get());
}

Result<std::int64_t> not_after(std::string_view certificate_pem)
{
	auto certificate = certificate_of_pem(certificate_pem);
	if (!certificate)
		return unexpected_of(certificate);
	return unix_time_of(X509_get0_notAfter(certificate->get()));
}

} // namespace neuwerk::crypto
