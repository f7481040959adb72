// Owns objects of OpenSSL, for this module and the proxy.
#pragma once

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string_view>
#include <vector>

namespace neuwerk::inspection {

struct OpensslReleaser {
	void operator()(BIO *bio) const
	{
		BIO_free(bio);
	}
	void operator()(X509 *certificate) const
	{
		X509_free(certificate);
	}
	void operator()(STACK_OF(X509) * certificates) const
	{
		sk_X509_pop_free(certificates, X509_free);
	}
	void operator()(X509_STORE *store) const
	{
		X509_STORE_free(store);
	}
	void operator()(X509_STORE_CTX *context) const
	{
		X509_STORE_CTX_free(context);
	}
	void operator()(GENERAL_NAMES *names) const
	{
		GENERAL_NAMES_free(names);
	}
	void operator()(EVP_PKEY *key) const
	{
		EVP_PKEY_free(key);
	}
	void operator()(SSL_CTX *context) const
	{
		SSL_CTX_free(context);
	}
};

template <typename T>
using Owned = std::unique_ptr<T, OpensslReleaser>;

// Returns the certificates up to the first damaged one. `pem` may be a concatenation of files.
[[nodiscard]] std::vector<Owned<X509>> certificates_in(std::string_view pem);

} // namespace neuwerk::inspection
