// Reads a CA from files and converts it to records.
#include "api/certificates/ca_records.h"

#include "base/text.h"

#include <utility>

namespace neuwerk::api {

Result<std::optional<std::string>> read_if_there(Files &files, const std::string &path)
{
	auto content = files.read(path);
	if (content)
		return std::move(*content);
	if (content.error().kind == ErrorKind::not_found)
		return std::nullopt;
	return std::unexpected(std::move(content.error()));
}

Result<std::optional<crypto::Issued>>
read_ca(Files &files, std::string_view what, const std::string &certificate_path, const std::string &key_path)
{
	auto certificate = NW_TRY(read_if_there(files, certificate_path));
	auto key = NW_TRY(read_if_there(files, key_path));
	if (!certificate && !key)
		return std::nullopt;
	if (!certificate || !key)
		return fail(ErrorKind::invalid_argument,
			    text(what, ": ca cert/key mismatch: ", key ? key_path : certificate_path,
				 " is there without ", key ? certificate_path : key_path,
				 ": put it back, or remove the other to start with a new CA"));
	auto pem = key->starts_with("-----BEGIN") ? Result<std::string>(*key) : crypto::key_pem_of_der(*key);
	if (!pem)
		return fail(pem.error().kind, text(what, ": ", key_path, ": ", pem.error().what));
	if (auto fits = crypto::check_ca_pair(*certificate, *pem); !fits)
		return fail(fits.error().kind, text(what, ": ca cert/key mismatch: ", certificate_path,
						    " and ", key_path, ": ", fits.error().what));
	return crypto::Issued{std::move(*certificate), std::move(*pem)};
}

Result<std::vector<state::Operation>> ca_records(CaKeys keys, const crypto::Issued &ca,
						 const crypto::SealingKey &sealing)
{
	const auto der = NW_TRY(crypto::key_der_of_pem(ca.key_pem));
	return std::vector{state::put(std::string(keys.certificate), ca.certificate_pem),
			   state::put(std::string(keys.envelope), crypto::seal(sealing, der))};
}

} // namespace neuwerk::api
