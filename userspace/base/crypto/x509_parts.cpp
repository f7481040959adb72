// Serial, subject, validity, extensions and signature of a certificate, as strict verifiers want them (RFC
// 5280 §4).
#include "base/crypto/x509_parts.h"

#include "base/text.h"

#include <openssl/asn1.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <ctime>

namespace neuwerk::crypto {

namespace {

constexpr std::size_t serial_digest_bytes = 8;
constexpr std::size_t attribute_limit_bytes = 64; // X.520: ub-common-name, ub-organization-name and others
constexpr std::size_t dns_name_limit_bytes = 253; // RFC 1035 §2.3.4, as text

using AddressPtr = std::unique_ptr<ASN1_OCTET_STRING, FreeBy<ASN1_OCTET_STRING_free>>;
using ExtensionPtr = std::unique_ptr<X509_EXTENSION, FreeBy<X509_EXTENSION_free>>;
using BignumPtr = std::unique_ptr<BIGNUM, FreeBy<BN_free>>;

bool is_dns_name(std::string_view name)
{
	return !name.empty() && name.size() <= dns_name_limit_bytes &&
	       std::ranges::all_of(name, [](char c) { return c > ' ' && c < 0x7f; });
}

} // namespace

void must(bool holds, std::string_view what)
{
	if (!holds)
		stop_without(what);
}

std::string serial_digest(std::string_view random_hex)
{
	return sha256(text("neuwerk serial number", random_hex)).substr(0, serial_digest_bytes);
}

void set_serial(X509 *certificate)
{
	std::string random = random_bytes(serial_random_bytes);
	random[0] = static_cast<char>((random[0] & 0x3f) | 0x40); // positive, and never shorter
	const std::string bytes = random + serial_digest(to_hex(random));
	const BignumPtr number(BN_bin2bn(bytes_of(bytes), static_cast<int>(bytes.size()), nullptr));
	must(number && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate)),
	     "BN_to_ASN1_INTEGER");
}

Result<> set_validity(X509 *certificate, Validity validity)
{
	if (validity.until_s <= validity.from_s)
		return fail(ErrorKind::invalid_argument, "certificate: validity: it ends before it begins");
	if (!ASN1_TIME_set(X509_getm_notBefore(certificate), validity.from_s) ||
	    !ASN1_TIME_set(X509_getm_notAfter(certificate), validity.until_s))
		return fail(ErrorKind::invalid_argument, text("certificate: validity: ", last_reason()));
	return {};
}

PkeyPtr generate_p256()
{
	PkeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
	must(key != nullptr, "EVP_PKEY_Q_keygen P-256");
	return key;
}

Result<> add_to_subject(X509 *certificate, int nid, std::string_view value)
{
	const std::string_view what = nid == NID_commonName ? "common name" : OBJ_nid2ln(nid);
	if (value.empty() || value.size() > attribute_limit_bytes)
		return fail(ErrorKind::invalid_argument, text("certificate: ", what, ": ", value.size(),
							      " bytes, not 1 to ", attribute_limit_bytes));
	if (!X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), nid, MBSTRING_UTF8,
					bytes_of(value), static_cast<int>(value.size()), -1, 0))
		return fail(ErrorKind::invalid_argument, text("certificate: ", what, ": ", last_reason()));
	return {};
}

Result<X509Ptr> begin_certificate(Validity validity, EVP_PKEY *key)
{
	X509Ptr certificate(X509_new());
	must(certificate && X509_set_version(certificate.get(), X509_VERSION_3) &&
		     X509_set_pubkey(certificate.get(), key),
	     "X509_new");
	set_serial(certificate.get());
	if (auto set = set_validity(certificate.get(), validity); !set)
		return std::unexpected(std::move(set.error()));
	return certificate;
}

void add_extension(X509 *certificate, X509 *issuer, int nid, const char *value)
{
	X509V3_CTX context;
	X509V3_set_ctx_nodb(&context);
	X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
	const ExtensionPtr extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value));
	must(extension && X509_add_ext(certificate, extension.get(), -1), value);
}

Result<> add_leaf_extensions(X509 *leaf, X509 *issuer, const char *extended_usage)
{
	must(X509_set_issuer_name(leaf, X509_get_subject_name(issuer)), "X509_set_issuer_name");
	// One name on both would make the leaf look self-signed (OpenSSL's error 18).
	if (X509_NAME_cmp(X509_get_subject_name(leaf), X509_get_subject_name(issuer)) == 0)
		return fail(ErrorKind::invalid_argument, "certificate: its subject is the issuer's own");
	add_extension(leaf, issuer, NID_basic_constraints, "critical,CA:FALSE");
	add_extension(leaf, issuer, NID_key_usage, "critical,digitalSignature");
	add_extension(leaf, issuer, NID_ext_key_usage, extended_usage);
	add_extension(leaf, issuer, NID_subject_key_identifier, "hash");
	if (X509_get0_subject_key_id(issuer))
		add_extension(leaf, issuer, NID_authority_key_identifier, "keyid:always");
	return {};
}

Result<GeneralNamePtr> general_name_of(const std::string &name)
{
	GeneralNamePtr general(GENERAL_NAME_new());
	must(general != nullptr, "GENERAL_NAME_new");
	if (AddressPtr address(a2i_IPADDRESS(name.c_str())); address) {
		GENERAL_NAME_set0_value(general.get(), GEN_IPADD, address.release());
		return general;
	}
	ERR_clear_error();
	if (!is_dns_name(name))
		return fail(ErrorKind::invalid_argument,
			    text("certificate: subject alternative name '", name,
				 "': neither an address nor a host name in ASCII"));
	ASN1_IA5STRING *dns_name = ASN1_IA5STRING_new();
	must(dns_name && ASN1_STRING_set(dns_name, name.data(), static_cast<int>(name.size())),
	     "ASN1_STRING_set");
	GENERAL_NAME_set0_value(general.get(), GEN_DNS, dns_name);
	return general;
}

Result<GeneralNamesPtr> general_names_of(const std::vector<std::string> &names)
{
	GeneralNamesPtr list(GENERAL_NAMES_new());
	must(list != nullptr, "GENERAL_NAMES_new");
	for (const auto &name : names) {
		auto general = general_name_of(name);
		if (!general)
			return std::unexpected(std::move(general.error()));
		must(sk_GENERAL_NAME_push(list.get(), general->get()) > 0, "sk_GENERAL_NAME_push");
		(void)general->release(); // the list owns it
	}
	return list;
}

const EVP_MD *hash_for(EVP_PKEY *key)
{
	const bool has_own_hash = EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448");
	return has_own_hash ? nullptr : EVP_sha256();
}

Result<std::string> finish_certificate(X509 *certificate, EVP_PKEY *issuer_key)
{
	if (!X509_sign(certificate, issuer_key, hash_for(issuer_key)))
		return fail(ErrorKind::internal, text("certificate: signing: ", last_reason()));
	const BioPtr bio(BIO_new(BIO_s_mem()));
	must(bio && PEM_write_bio_X509(bio.get(), certificate), "PEM_write_bio_X509");
	return text_of(bio.get());
}

Result<CaPair> ca_pair_of(std::string_view certificate_pem, std::string_view key_pem)
{
	auto certificate = certificate_of_pem(certificate_pem);
	if (!certificate)
		return std::unexpected(std::move(certificate.error()));
	auto key = private_key_of_pem(key_pem);
	if (!key)
		return std::unexpected(std::move(key.error()));
	if (X509_check_private_key(certificate->get(), key->get()) != 1)
		return fail(ErrorKind::invalid_argument,
			    text("certificate and private key: ", last_reason()));
	if (X509_check_ca(certificate->get()) != 1)
		return fail(ErrorKind::invalid_argument,
			    "certificate: it may not sign others: basicConstraints CA:TRUE is missing, or "
			    "keyUsage lacks keyCertSign");
	return CaPair{std::move(*certificate), std::move(*key)};
}

Result<std::int64_t> unix_time_of(const ASN1_TIME *time)
{
	std::tm broken_down{};
	if (ASN1_TIME_to_tm(time, &broken_down) != 1)
		return fail(ErrorKind::invalid_argument, text("certificate: validity: ", last_reason()));
	return timegm(&broken_down);
}

} // namespace neuwerk::crypto
