// Implements CA chains with OpenSSL.
#include "base/crypto/ca_chain.h"

#include "base/text.h"
#include "base/crypto/pki.h"
#include "base/crypto/x509_parts.h"

#include <openssl/pem.h>

namespace neuwerk::crypto {

namespace {

bool has_strict_extensions(X509 *certificate)
{
	const int constraints = X509_get_ext_by_NID(certificate, NID_basic_constraints, -1);
	return constraints >= 0 && X509_EXTENSION_get_critical(X509_get_ext(certificate, constraints)) == 1 &&
	       (X509_get_extension_flags(certificate) & EXFLAG_KUSAGE) != 0 &&
	       X509_get0_subject_key_id(certificate) != nullptr;
}

Result<CaCertificate> describe_ca(X509 *certificate)
{
	const BioPtr pem(BIO_new(BIO_s_mem())), subject(BIO_new(BIO_s_mem()));
	must(pem && subject && PEM_write_bio_X509(pem.get(), certificate), "PEM_write_bio_X509");
	if (X509_NAME_print_ex(subject.get(), X509_get_subject_name(certificate), 0,
			       XN_FLAG_RFC2253 & ~static_cast<unsigned long>(ASN1_STRFLGS_ESC_MSB)) < 0)
		return fail(ErrorKind::invalid_argument, text("certificate: subject: ", last_reason()));
	return certificate_facts(text_of(pem.get())).transform([&](const CertificateFacts &facts) {
		const EVP_PKEY *key = X509_get0_pubkey(certificate);
		const long path_length = X509_get_pathlen(certificate);
		return CaCertificate{
			.pem = text_of(pem.get()),
			.subject = text_of(subject.get()),
			.fingerprint = facts.fingerprint,
			.public_key = facts.public_key,
			.validity = facts.leaf.validity,
			.path_length = path_length < 0 ? std::nullopt : std::optional(path_length),
			.security_bits = EVP_PKEY_get_security_bits(key),
			.is_ca = X509_check_ca(certificate) == 1,
			.is_self_signed = X509_self_signed(certificate, 1) == 1,
			.allows_servers = (X509_get_extended_key_usage(certificate) & XKU_SSL_SERVER) != 0,
			.has_rsa_or_ecdsa = EVP_PKEY_is_a(key, "RSA") == 1 || EVP_PKEY_is_a(key, "EC") == 1,
			.has_strict_extensions = has_strict_extensions(certificate)};
	});
}

} // namespace

// OpenSSL misses a certificate that does not start a line, as after concatenating files with a BOM.
Result<std::vector<CaCertificate>> read_certificates(std::string_view pem)
{
	constexpr std::string_view begin = "-----BEGIN CERTIFICATE-----", end = "-----END CERTIFICATE-----";
	std::vector<CaCertificate> all;
	for (std::size_t at = pem.find(begin); at != std::string_view::npos;) {
		if (all.size() == certificate_limit_count)
			return fail(ErrorKind::invalid_argument,
				    text("there are more than ", certificate_limit_count, " certificates"));
		const std::size_t next = pem.find(begin, at + 1);
		const std::string_view rest = pem.substr(at, next - at);
		const std::string block = text(rest.substr(0, rest.find(end)), end, '\n');
		auto described = certificate_of_pem(block).and_then(
			[](const X509Ptr &certificate) { return describe_ca(certificate.get()); });
		(void)last_reason();
		if (!described)
			return fail(ErrorKind::invalid_argument,
				    text("certificate ", all.size() + 1,
					 " is damaged: ", described.error().what));
		all.push_back(std::move(*described));
		at = next;
	}
	if (all.empty())
		return fail(ErrorKind::invalid_argument, text("there is no certificate: expected ", begin));
	return all;
}

bool is_issued_by(const CaCertificate &certificate, const CaCertificate &issuer)
{
	const auto lower = certificate_of_pem(certificate.pem), upper = certificate_of_pem(issuer.pem);
	const bool is_issued =
		lower && upper &&
		X509_NAME_cmp(X509_get_issuer_name(lower->get()), X509_get_subject_name(upper->get())) == 0 &&
		X509_verify(lower->get(), X509_get0_pubkey(upper->get())) == 1;
	(void)last_reason();
	return is_issued;
}

Result<std::string> issue_intermediate(const Issued &ca, std::string_view public_key,
				       std::string_view common_name, Validity validity)
{
	const auto pair = NW_TRY(ca_pair_of(ca.certificate_pem, ca.key_pem));
	const unsigned char *at = bytes_of(public_key);
	const PkeyPtr key(d2i_PUBKEY(nullptr, &at, static_cast<long>(public_key.size())));
	if (!key)
		return fail(ErrorKind::invalid_argument, text("public key: DER: ", last_reason()));
	const auto begun = NW_TRY(begin_certificate(validity, key.get()));
	X509 *certificate = begun.get(), *issuer = pair.certificate.get();
	NW_TRY(add_to_subject(certificate, NID_commonName, common_name));
	must(X509_set_issuer_name(certificate, X509_get_subject_name(issuer)), "X509_set_issuer_name");
	add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
	add_extension(certificate, issuer, NID_key_usage, "critical,keyCertSign");
	add_extension(certificate, issuer, NID_ext_key_usage, "serverAuth");
	add_extension(certificate, issuer, NID_subject_key_identifier, "hash");
	if (X509_get0_subject_key_id(issuer))
		add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always");
	return finish_certificate(certificate, pair.key.get());
}

} // namespace neuwerk::crypto
