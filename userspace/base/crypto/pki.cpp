// Certification requests and the certificates that answer them, over OpenSSL.
#include "base/crypto/pki.h"
#include "base/crypto/x509_parts.h"

#include "base/text.h"

#include <openssl/pem.h>

#include <arpa/inet.h>

#include <map>
#include <mutex>
#include <optional>

namespace neuwerk::crypto {

namespace {

using RequestPtr = std::unique_ptr<X509_REQ, FreeBy<X509_REQ_free>>;
using StorePtr = std::unique_ptr<X509_STORE, FreeBy<X509_STORE_free>>;
using StoreContextPtr = std::unique_ptr<X509_STORE_CTX, FreeBy<X509_STORE_CTX_free>>;
using BignumPtr = std::unique_ptr<BIGNUM, FreeBy<BN_free>>;

void free_extensions(STACK_OF(X509_EXTENSION) * extensions)
{
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
}
using ExtensionsPtr = std::unique_ptr<STACK_OF(X509_EXTENSION), FreeBy<free_extensions>>;

std::unexpected<Error> unexpected_of(auto &result)
{
	return std::unexpected(std::move(result.error()));
}

// DER of any object by its i2d function.
template <typename Object>
std::string der_of(int (*encode)(const Object *, unsigned char **), const Object *object)
{
	const int count = encode(object, nullptr);
	must(count > 0, "i2d");
	std::string der(static_cast<std::size_t>(count), '\0');
	unsigned char *at = bytes_of(der);
	encode(object, &at);
	return der;
}

std::string_view view_of(const ASN1_STRING *string)
{
	return {reinterpret_cast<const char *>(ASN1_STRING_get0_data(string)),
		static_cast<std::size_t>(ASN1_STRING_length(string))};
}

Result<PkeyPtr> public_key_of_der(std::string_view der)
{
	const unsigned char *at = bytes_of(der);
	PkeyPtr key(d2i_PUBKEY(nullptr, &at, static_cast<long>(der.size())));
	if (!key)
		return fail(ErrorKind::invalid_argument, text("public key: DER: ", last_reason()));
	return key;
}

std::optional<KeyType> key_type_of(EVP_PKEY *key)
{
	if (EVP_PKEY_is_a(key, "ED25519"))
		return KeyType::ed25519;
	char group[32] = {};
	if (EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_group_name(key, group, sizeof group, nullptr) == 1 &&
	    std::string_view(group) == "prime256v1")
		return KeyType::p256;
	(void)last_reason();
	return std::nullopt;
}

std::string address_text(std::string_view octets)
{
	char written[INET6_ADDRSTRLEN] = {};
	if (octets.size() != 4 && octets.size() != 16)
		return {};
	inet_ntop(octets.size() == 4 ? AF_INET : AF_INET6, octets.data(), written, sizeof written);
	return written;
}

// False: there are names of other kinds, too.
bool sort_names(const GENERAL_NAMES *list, std::vector<std::string> &names, std::vector<std::string> &uris)
{
	bool are_all_known = true;
	for (int i = 0; i < sk_GENERAL_NAME_num(list); i++) {
		int type = 0;
		const void *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(list, i), &type);
		std::string name;
		if (type == GEN_DNS || type == GEN_URI)
			name = view_of(static_cast<const ASN1_STRING *>(value));
		if (type == GEN_IPADD)
			name = address_text(view_of(static_cast<const ASN1_STRING *>(value)));
		if (name.empty() || name.find('\0') != std::string::npos)
			are_all_known = false;
		else
			(type == GEN_URI ? uris : names).push_back(std::move(name));
	}
	return are_all_known;
}

Result<> add_request_names(X509_REQ *request, const std::vector<std::string> &names)
{
	auto list = general_names_of(names);
	if (!list)
		return unexpected_of(list);
	STACK_OF(X509_EXTENSION) *extensions = nullptr;
	const bool is_added =
		X509V3_add1_i2d(&extensions, NID_subject_alt_name, list->get(), 0, X509V3_ADD_DEFAULT) == 1;
	const ExtensionsPtr owner(extensions);
	must(is_added && X509_REQ_add_extensions(request, extensions), "X509_REQ_add_extensions");
	return {};
}

Result<> add_names_and_uris(X509 *certificate, const Leaf &leaf)
{
	auto list = general_names_of(leaf.names);
	if (!list)
		return unexpected_of(list);
	for (const auto &uri : leaf.uris) {
		GeneralNamePtr general(GENERAL_NAME_new());
		ASN1_IA5STRING *value = ASN1_IA5STRING_new();
		must(general && value && ASN1_STRING_set(value, uri.data(), static_cast<int>(uri.size())),
		     "ASN1_STRING_set");
		GENERAL_NAME_set0_value(general.get(), GEN_URI, value);
		must(sk_GENERAL_NAME_push(list->get(), general.get()) > 0, "sk_GENERAL_NAME_push");
		(void)general.release(); // the list owns it
	}
	must(X509_add1_ext_i2d(certificate, NID_subject_alt_name, list->get(), 0, X509V3_ADD_DEFAULT) == 1,
	     "X509_add1_ext_i2d");
	return {};
}

Result<> name_subject(X509 *certificate, const Leaf &leaf)
{
	const std::pair<int, const std::string &> parts[] = {
		{NID_organizationName, leaf.organization},
		{NID_organizationalUnitName, leaf.organizational_unit},
		{NID_commonName, leaf.common_name},
	};
	for (const auto &[nid, value] : parts) {
		if (value.empty() && nid != NID_commonName)
			continue;
		if (auto added = add_to_subject(certificate, nid, value); !added)
			return added;
	}
	return {};
}

std::string subject_part(const X509_NAME *subject, int nid)
{
	const int position = X509_NAME_get_index_by_NID(subject, nid, -1);
	if (position < 0)
		return {};
	return std::string(view_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, position))));
}

std::string serial_of(const X509 *certificate)
{
	const BignumPtr number(ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr));
	must(number != nullptr, "ASN1_INTEGER_to_BN");
	std::string bytes(static_cast<std::size_t>(BN_num_bytes(number.get())), '\0');
	BN_bn2bin(number.get(), bytes_of(bytes));
	std::string hex = to_hex(bytes);
	hex.erase(0, hex.find_first_not_of('0'));
	return hex.empty() ? "0" : hex;
}

} // namespace

std::string generate_private_key(KeyType type)
{
	if (type == KeyType::p256)
		return pkcs8_pem(generate_p256().get());
	const PkeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
	must(key != nullptr, "EVP_PKEY_Q_keygen ED25519");
	return pkcs8_pem(key.get());
}

Result<std::string> public_key_of(std::string_view key_pem)
{
	auto key = private_key_of_pem(key_pem);
	if (!key)
		return unexpected_of(key);
	return der_of<EVP_PKEY>(i2d_PUBKEY, key->get());
}

Result<std::string> create_request(std::string_view key_pem, const std::vector<std::string> &names)
{
	auto key = private_key_of_pem(key_pem);
	if (!key)
		return unexpected_of(key);
	const RequestPtr request(X509_REQ_new());
	must(request && X509_REQ_set_version(request.get(), X509_REQ_VERSION_1) &&
		     X509_REQ_set_pubkey(request.get(), key->get()),
	     "X509_REQ_new");
	if (auto added = add_request_names(request.get(), names); !added)
		return unexpected_of(added);
	if (!X509_REQ_sign(request.get(), key->get(), hash_for(key->get())))
		return fail(ErrorKind::internal, text("certification request: signing: ", last_reason()));
	return der_of<X509_REQ>(i2d_X509_REQ, request.get());
}

Result<RequestFacts> read_request(std::string_view der)
{
	if (der.size() > request_limit_bytes)
		return fail(ErrorKind::invalid_argument, text("certification request: ", der.size(),
							      " bytes, more than ", request_limit_bytes));
	const unsigned char *at = bytes_of(der);
	const RequestPtr request(d2i_X509_REQ(nullptr, &at, static_cast<long>(der.size())));
	if (!request)
		return fail(ErrorKind::invalid_argument, text("certification request: ", last_reason()));
	if (at != bytes_of(der) + der.size())
		return fail(ErrorKind::invalid_argument,
			    "certification request: more bytes than one request");
	EVP_PKEY *key = X509_REQ_get0_pubkey(request.get());
	const auto type = key ? key_type_of(key) : std::nullopt;
	if (!type) {
		(void)last_reason();
		return fail(ErrorKind::invalid_argument,
			    "certification request: its key is neither P-256 nor Ed25519");
	}
	if (X509_REQ_verify(request.get(), key) != 1)
		return fail(ErrorKind::invalid_argument, text("certification request: its signature is not "
							      "by its own key: ",
							      last_reason()));
	RequestFacts facts{*type, der_of<EVP_PKEY>(i2d_PUBKEY, key), {}};
	const ExtensionsPtr extensions(X509_REQ_get_extensions(request.get()));
	const GeneralNamesPtr list(static_cast<GENERAL_NAMES *>(
		X509V3_get_d2i(extensions.get(), NID_subject_alt_name, nullptr, nullptr)));
	std::vector<std::string> uris;
	const bool are_all_known = !list || sort_names(list.get(), facts.names, uris);
	(void)last_reason();
	if (!are_all_known || !uris.empty())
		return fail(ErrorKind::invalid_argument,
			    "certification request: it names something that is neither an address nor a "
			    "host name");
	return facts;
}

Result<std::string> issue_leaf(const Issued &ca, std::string_view public_key, const Leaf &leaf)
{
	auto issuer = ca_pair_of(ca.certificate_pem, ca.key_pem);
	if (!issuer)
		return unexpected_of(issuer);
	auto key = public_key_of_der(public_key);
	if (!key)
		return unexpected_of(key);
	auto begun = begin_certificate(leaf.validity, key->get());
	if (!begun)
		return unexpected_of(begun);
	X509 *certificate = begun->get();
	if (auto named = name_subject(certificate, leaf); !named)
		return unexpected_of(named);
	auto added = add_leaf_extensions(certificate, issuer->certificate.get(), "clientAuth,serverAuth");
	if (!added)
		return unexpected_of(added);
	if (auto listed = add_names_and_uris(certificate, leaf); !listed)
		return unexpected_of(listed);
	return finish_certificate(certificate, issuer->key.get());
}

static Result<CertificateFacts> parse_facts(std::string_view certificate_pem)
{
	auto read = certificate_of_pem(certificate_pem);
	if (!read)
		return unexpected_of(read);
	X509 *certificate = read->get();
	EVP_PKEY *key = X509_get0_pubkey(certificate);
	if (!key)
		return fail(ErrorKind::invalid_argument, text("certificate: public key: ", last_reason()));
	CertificateFacts facts;
	facts.serial = serial_of(certificate);
	facts.public_key = der_of<EVP_PKEY>(i2d_PUBKEY, key);
	facts.fingerprint = to_hex(sha256(der_of<X509>(i2d_X509, certificate)));
	const X509_NAME *subject = X509_get_subject_name(certificate);
	facts.leaf.common_name = subject_part(subject, NID_commonName);
	facts.leaf.organization = subject_part(subject, NID_organizationName);
	facts.leaf.organizational_unit = subject_part(subject, NID_organizationalUnitName);
	auto from_s = unix_time_of(X509_get0_notBefore(certificate));
	auto until_s = unix_time_of(X509_get0_notAfter(certificate));
	if (!from_s || !until_s)
		return unexpected_of(from_s ? until_s : from_s);
	facts.leaf.validity = {*from_s, *until_s};
	const GeneralNamesPtr list(static_cast<GENERAL_NAMES *>(
		X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
	if (list)
		(void)sort_names(list.get(), facts.leaf.names, facts.leaf.uris);
	(void)last_reason();
	return facts;
}

// OpenSSL 3.0 needs a millisecond for a certificate, and a node sees the same few again and again.
Result<CertificateFacts> certificate_facts(std::string_view certificate_pem)
{
	constexpr std::size_t cached_limit_count = 64, cached_pem_limit_bytes = 16 << 10;
	static std::mutex mutex;
	static auto &cached = *new std::map<std::string, CertificateFacts, std::less<>>; // outlives threads
	std::unique_lock lock(mutex);
	if (const auto found = cached.find(certificate_pem); found != cached.end())
		return found->second;
	lock.unlock();
	auto facts = parse_facts(certificate_pem);
	if (!facts || certificate_pem.size() > cached_pem_limit_bytes)
		return facts;
	lock.lock();
	if (cached.size() >= cached_limit_count)
		cached.clear();
	cached.emplace(certificate_pem, *facts);
	return facts;
}

bool is_made_here(const CertificateFacts &facts)
{
	const std::string_view random_hex = std::string_view(facts.serial).substr(0, 2 * serial_random_bytes);
	return facts.serial == text(random_hex, to_hex(serial_digest(random_hex)));
}

Result<> check_signed_by(std::string_view certificate_pem, std::string_view ca_pem, std::int64_t now_s)
{
	auto certificate = certificate_of_pem(certificate_pem);
	if (!certificate)
		return unexpected_of(certificate);
	const StorePtr store(X509_STORE_new());
	must(store != nullptr, "X509_STORE_new");
	const BioPtr bio = bio_of(ca_pem);
	int count = 0;
	for (;; count++) {
		const X509Ptr ca(PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr));
		if (!ca)
			break;
		must(X509_STORE_add_cert(store.get(), ca.get()) == 1, "X509_STORE_add_cert");
	}
	(void)last_reason();
	if (count == 0)
		return fail(ErrorKind::invalid_argument, "CA certificate: PEM: there is none");
	const StoreContextPtr context(X509_STORE_CTX_new());
	must(context && X509_STORE_CTX_init(context.get(), store.get(), certificate->get(), nullptr),
	     "X509_STORE_CTX_init");
	X509_STORE_CTX_set_time(context.get(), X509_V_FLAG_X509_STRICT, now_s);
	X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_X509_STRICT);
	if (X509_verify_cert(context.get()) != 1) {
		(void)last_reason();
		const int code = X509_STORE_CTX_get_error(context.get());
		return fail(ErrorKind::forbidden, text("certificate: ", X509_verify_cert_error_string(code)));
	}
	return {};
}

} // namespace neuwerk::crypto
