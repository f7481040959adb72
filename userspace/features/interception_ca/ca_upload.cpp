// Finds the usual mistakes in an uploaded CA.
#include "features/interception_ca/ca_upload.h"

#include "api/handling/handling.h"
#include "base/spelling.h"
#include "base/text.h"

namespace neuwerk::interception {

namespace {

constexpr std::string_view private_key_mark = "PRIVATE KEY-----";

Result<std::string> uploaded_key(const std::optional<std::string> &pem,
				 const std::optional<std::string> &der_base64)
{
	if (pem && der_base64)
		return fail(ErrorKind::invalid_argument,
			    "provide either ca_key_pem or ca_key_der_b64, not both");
	if (der_base64) {
		const auto der = crypto::from_base64(trimmed(*der_base64));
		if (!der)
			return fail(ErrorKind::invalid_argument,
				    text("invalid ca_key_der_b64: ", der.error().what));
		return crypto::key_pem_of_der(*der).transform_error(as_bad_pair);
	}
	if (!pem)
		return fail(ErrorKind::invalid_argument, "ca_key_pem or ca_key_der_b64 is required");
	if (!pem->contains(private_key_mark))
		return fail(ErrorKind::invalid_argument, "ca_key_pem does not contain a private key");
	if (pem->contains("ENCRYPTED PRIVATE KEY") || pem->contains("Proc-Type: 4,ENCRYPTED"))
		return std::unexpected(as_bad_pair(
			{ErrorKind::invalid_argument,
			 "the private key is encrypted: decrypt it with `openssl pkey -in KEY`"}));
	const std::size_t begin = pem->rfind("-----BEGIN", pem->find(private_key_mark));
	return begin == std::string::npos ? *pem : pem->substr(begin);
}

} // namespace

Error as_bad_pair(const Error &error)
{
	return {error.kind, "invalid tls intercept ca cert/key pair: " + error.what};
}

Result<Upload> read_upload(std::string_view body)
{
	std::string sent;
	std::optional<std::string> pem, der_base64;
	api::Fields fields(body);
	fields.required("ca_cert_pem", sent);
	fields.optional("ca_key_pem", pem);
	fields.optional("ca_key_der_b64", der_base64);
	NW_TRY(fields.result());
	const std::string certificates_pem(trimmed(sent));
	if (certificates_pem.empty())
		return fail(ErrorKind::invalid_argument, "ca_cert_pem is required");
	if (certificates_pem.contains(private_key_mark))
		return fail(ErrorKind::invalid_argument,
			    "ca_cert_pem contains a private key, and every user can "
			    "download it: send the key only in ca_key_pem");
	const auto key_pem = NW_TRY(uploaded_key(pem, der_base64));
	return Authority::read(certificates_pem, key_pem)
		.and_then([&](const Authority &ca) {
			return ca.check_usable().transform([&] { return Upload{certificates_pem, ca}; });
		})
		.transform_error(as_bad_pair);
}

} // namespace neuwerk::interception
