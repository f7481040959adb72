// Adapts OpenSSL's X.509 parser and verifier.
#include "policy/inspection/certificate.h"

#include "base/spelling.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "policy/inspection/openssl.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <mutex>

namespace neuwerk::inspection {

namespace {

constexpr int security_level = 2;      // refuses SHA-1 signatures and RSA keys below 2048 bits
constexpr std::int64_t recheck_s = 60; // how long the result of a verification is reused

// OpenSSL fails where a file without a final line break is followed by another, also by its byte order mark.
std::string with_line_breaks(std::string_view pem)
{
	constexpr std::string_view mark = "\xef\xbb\xbf", dashes = "-----", joint = "----------BEGIN";
	std::string out(pem);
	for (std::size_t at = 0; (at = out.find(mark, at)) != std::string::npos;)
		out.replace(at, mark.size(), "\n");
	for (std::size_t at = 0; (at = out.find(joint, at)) != std::string::npos;)
		out.insert(at + dashes.size(), "\n");
	return out;
}

std::string name_of(const ASN1_STRING *value)
{
	unsigned char *utf8 = nullptr;
	const int size = ASN1_STRING_to_UTF8(&utf8, value);
	std::string name =
		size > 0 ? lower({reinterpret_cast<char *>(utf8), static_cast<std::size_t>(size)}) : "";
	OPENSSL_free(utf8);
	while (name.ends_with('.'))
		name.pop_back();
	return name;
}

// A comma within a value is escaped, so that no value can pose as a further attribute.
std::string subject_of(const X509 *leaf)
{
	const Owned<BIO> output(BIO_new(BIO_s_mem()));
	X509_NAME_print_ex(output.get(), X509_get_subject_name(leaf), 0,
			   XN_FLAG_RFC2253 & ~(XN_FLAG_DN_REV | ASN1_STRFLGS_ESC_MSB));
	char *bytes = nullptr;
	const long size = BIO_get_mem_data(output.get(), &bytes);
	std::string subject;
	for (const char letter : std::string_view(bytes, static_cast<std::size_t>(size)))
		if (letter != ' ' || !subject.ends_with(',')) // as the policy's server_dn is normalised
			subject += letter;
	return subject;
}

void read_names(const X509 *leaf, ServerCertificate &out)
{
	const X509_NAME *subject = X509_get_subject_name(leaf);
	for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;)
		out.common_names.push_back(
			name_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))));
	const Owned<GENERAL_NAMES> names(
		static_cast<GENERAL_NAMES *>(X509_get_ext_d2i(leaf, NID_subject_alt_name, nullptr, nullptr)));
	for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); i++)
		if (const GENERAL_NAME *name = sk_GENERAL_NAME_value(names.get(), i); name->type == GEN_DNS)
			out.dns_names.push_back(name_of(name->d.dNSName));
}

} // namespace

std::vector<Owned<X509>> certificates_in(std::string_view pem)
{
	const std::string lines = with_line_breaks(pem);
	const Owned<BIO> reader(BIO_new_mem_buf(lines.data(), static_cast<int>(lines.size())));
	std::vector<Owned<X509>> all;
	while (X509 *certificate = PEM_read_bio_X509(reader.get(), nullptr, nullptr, nullptr))
		all.emplace_back(certificate);
	ERR_clear_error();
	return all;
}

struct TrustAnchors::Store {
	Owned<X509_STORE> anchors{X509_STORE_new()};
};

TrustAnchors TrustAnchors::of_pem(std::span<const std::string> pem)
{
	TrustAnchors out;
	out.store_ = std::make_shared<Store>();
	for (const std::string &bundle : pem)
		for (const Owned<X509> &anchor : certificates_in(bundle))
			X509_STORE_add_cert(out.store_->anchors.get(), anchor.get());
	return out;
}

TrustAnchors TrustAnchors::of_system(std::span<const std::string> more_pem)
{
	TrustAnchors out = of_pem(more_pem);
	X509_STORE_set_default_paths(out.store_->anchors.get());
	return out;
}

struct ServerCertificate::Chain {
	Owned<STACK_OF(X509)> certificates{sk_X509_new_null()};
	std::mutex mutex; // for the last verification, which the requests of a connection share
	std::shared_ptr<const void> verified_with;
	std::int64_t verified_s = 0;
	std::string problem;
};

Result<std::shared_ptr<const ServerCertificate>>
ServerCertificate::read(std::span<const std::string> chain_der)
{
	if (chain_der.empty() || chain_der.size() > chain_limit_count)
		return fail(ErrorKind::invalid_argument,
			    text("the server sent ", chain_der.size(), " certificates: 1 to ",
				 chain_limit_count, " are accepted"));
	auto out = std::make_shared<ServerCertificate>();
	out->chain_ = std::make_shared<Chain>();
	for (const std::string &der : chain_der) {
		const auto *bytes = reinterpret_cast<const unsigned char *>(der.data());
		X509 *certificate = d2i_X509(nullptr, &bytes, static_cast<long>(der.size()));
		if (!certificate) {
			ERR_clear_error();
			return fail(ErrorKind::invalid_argument, "the server sent a malformed certificate");
		}
		sk_X509_push(out->chain_->certificates.get(), certificate);
	}
	const X509 *leaf = sk_X509_value(out->chain_->certificates.get(), 0);
	out->subject = subject_of(leaf);
	read_names(leaf, *out);
	out->chain_der.assign(chain_der.begin(), chain_der.end());
	out->fingerprint_sha256 = crypto::to_hex(crypto::sha256(chain_der.front()));
	return out;
}

std::string ServerCertificate::problem(const TrustAnchors &anchors, std::int64_t now_s) const
{
	const std::scoped_lock lock(chain_->mutex);
	if (!anchors.store_)
		return "no CA is trusted";
	if (chain_->verified_with == anchors.store_ && now_s >= chain_->verified_s &&
	    now_s < chain_->verified_s + recheck_s)
		return chain_->problem;
	const Owned<X509_STORE_CTX> context(X509_STORE_CTX_new());
	STACK_OF(X509) *certificates = chain_->certificates.get();
	if (!context || X509_STORE_CTX_init(context.get(), anchors.store_->anchors.get(),
					    sk_X509_value(certificates, 0), certificates) != 1)
		return "the chain could not be verified";
	X509_STORE_CTX_set_purpose(context.get(), X509_PURPOSE_SSL_SERVER);
	X509_VERIFY_PARAM *parameters = X509_STORE_CTX_get0_param(context.get());
	X509_VERIFY_PARAM_set_time(parameters, now_s);
	X509_VERIFY_PARAM_set_auth_level(parameters, security_level);
	X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_PARTIAL_CHAIN); // An anchor need not be a root.
	const bool is_valid = X509_verify_cert(context.get()) == 1;
	chain_->problem =
		is_valid ? "" : X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()));
	chain_->verified_with = anchors.store_;
	chain_->verified_s = now_s;
	ERR_clear_error();
	return chain_->problem;
}

} // namespace neuwerk::inspection
