// Signs leaves that strict verifiers accept: one name, key identifiers, key usages, and a random serial
// number.
#include "proxy/leaves.h"

#include "base/address.h"

#include <openssl/err.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>

namespace neuwerk::proxy {

namespace {

constexpr std::time_t day_s = 86400;
constexpr std::time_t backdating_s = day_s, lifetime_s = 7 * day_s, reuse_s = day_s;
constexpr std::size_t common_name_limit_bytes = 64;

bool add_attribute(X509 *leaf, const char *field, const std::string &value)
{
	return X509_NAME_add_entry_by_txt(X509_get_subject_name(leaf), field, MBSTRING_UTF8,
					  reinterpret_cast<const unsigned char *>(value.c_str()), -1, -1,
					  0) == 1;
}

bool add_extension(X509 *leaf, X509 *ca, int nid, const std::string &value)
{
	X509V3_CTX context{};
	X509V3_set_ctx(&context, ca, leaf, nullptr, nullptr, 0);
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str());
	const bool is_added = extension && X509_add_ext(leaf, extension, -1) == 1;
	X509_EXTENSION_free(extension);
	return is_added;
}

bool set_serial_number(X509 *leaf)
{
	std::array<unsigned char, 16> bytes{};
	if (RAND_bytes(bytes.data(), bytes.size()) != 1)
		return false;
	bytes[0] = (bytes[0] & 0x3f) | 0x40; // positive, and without a leading zero
	return ASN1_STRING_set(X509_get_serialNumber(leaf), bytes.data(), bytes.size()) == 1;
}

bool set_validity(X509 *leaf, const X509 *ca, std::time_t now_s)
{
	if (!ASN1_TIME_set(X509_getm_notBefore(leaf), now_s - backdating_s))
		return false;
	if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(ca), now_s + lifetime_s) < 0)
		return X509_set1_notAfter(leaf, X509_get0_notAfter(ca)) == 1;
	return ASN1_TIME_set(X509_getm_notAfter(leaf), now_s + lifetime_s) != nullptr;
}

} // namespace

Leaves::Leaves(Owned<X509> ca, Owned<EVP_PKEY> ca_key)
    : ca_(std::move(ca)), ca_key_(std::move(ca_key)), key_(EVP_EC_gen("P-256"))
{
}

bool Leaves::is_ca_valid(std::time_t now_s) const
{
	return ASN1_TIME_cmp_time_t(X509_get0_notAfter(ca_.get()), now_s) > 0;
}

Owned<X509> Leaves::make(const std::string &host, std::time_t now_s) const
{
	Owned<X509> made(X509_new());
	X509 *leaf = made.get(), *ca = ca_.get();
	const bool is_address = parse_address(host).has_value();
	const bool has_own_digest =
		EVP_PKEY_is_a(ca_key_.get(), "ED25519") || EVP_PKEY_is_a(ca_key_.get(), "ED448");
	const bool is_made =
		leaf && X509_set_version(leaf, X509_VERSION_3) == 1 && set_serial_number(leaf) &&
		set_validity(leaf, ca, now_s) && add_attribute(leaf, "O", "Intercepted by Neuwerk") &&
		(is_address || host.size() > common_name_limit_bytes || add_attribute(leaf, "CN", host)) &&
		X509_set_issuer_name(leaf, X509_get_subject_name(ca)) == 1 &&
		X509_set_pubkey(leaf, key_.get()) == 1 &&
		add_extension(leaf, ca, NID_subject_alt_name, (is_address ? "IP:" : "DNS:") + host) &&
		add_extension(leaf, ca, NID_basic_constraints, "critical,CA:FALSE") &&
		add_extension(leaf, ca, NID_key_usage, "critical,digitalSignature") &&
		add_extension(leaf, ca, NID_ext_key_usage, "serverAuth") &&
		add_extension(leaf, ca, NID_subject_key_identifier, "hash") &&
		add_extension(leaf, ca, NID_authority_key_identifier, "keyid,issuer") &&
		X509_sign(leaf, ca_key_.get(), has_own_digest ? nullptr : EVP_sha256()) > 0;
	ERR_clear_error();
	return is_made ? std::move(made) : nullptr;
}

Leaves::Found Leaves::find(const std::string &host, std::time_t now_s)
{
	std::unique_lock lock(mutex_);
	if (const auto found = by_host_.find(host); found != by_host_.end()) {
		const auto entry = found->second;
		entries_.splice(entries_.begin(), entries_, entry);
		if (now_s >= entry->made_s && now_s < entry->made_s + reuse_s)
			return {entry->certificate, false};
		by_host_.erase(found);
		entries_.pop_front();
	}
	lock.unlock(); // An RSA key signs for milliseconds.
	const std::shared_ptr<X509> certificate = make(host, now_s);
	lock.lock();
	if (certificate && !by_host_.contains(host)) {
		entries_.push_front({host, certificate, now_s});
		by_host_.emplace(entries_.front().host, entries_.begin());
	}
	if (entries_.size() > cache_limit_count) {
		by_host_.erase(entries_.back().host);
		entries_.pop_back();
	}
	return {certificate, certificate != nullptr};
}

} // namespace neuwerk::proxy
