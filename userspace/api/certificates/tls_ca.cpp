// Finds, creates, reissues and publishes the CA of the HTTPS certificates.
#include "api/certificates/tls_ca.h"

#include "api/certificates/ca_records.h"
#include "api/certificates/tls_dates.h"
#include "base/log.h"
#include "base/text.h"
#include "base/crypto/pki.h"

#include <utility>

namespace neuwerk::api {

namespace {

constexpr const char *own_actor = "neuwerkd";
constexpr std::string_view own_name = "Neuwerk API CA ";
constexpr mode_t public_mode = 0644;

} // namespace

HttpCa::MaybeCa HttpCa::stored()
{
	const auto certificate = NW_TRY(store_.get(http_ca.certificate));
	const auto envelope = NW_TRY(store_.get(http_ca.envelope));
	if (!certificate || !envelope)
		return std::nullopt;
	const auto der = crypto::unseal(sealing_, envelope->value);
	if (!der)
		return fail(der.error().kind,
			    text("http tls: record ", http_ca.envelope, ": ", der.error().what));
	auto key = crypto::key_pem_of_der(*der);
	if (!key)
		return fail(ErrorKind::corrupt,
			    text("http tls: record ", http_ca.envelope, ": ", key.error().what));
	return crypto::Issued{certificate->value, std::move(*key)};
}

Result<std::optional<std::string>> HttpCa::certificate()
{
	const auto record = NW_TRY(store_.get(http_ca.certificate));
	if (!record)
		return std::nullopt;
	const auto facts = crypto::certificate_facts(record->value);
	const bool is_ours = facts && facts->leaf.common_name.starts_with(own_name);
	if (!is_ours || !is_ca_due(facts->leaf.validity, now_s_))
		return record->value;
	return redate(*record);
}

Result<std::string> HttpCa::redate(const state::Record &certificate)
{
	const auto ca = NW_TRY(stored());
	if (!ca)
		return certificate.value; // its key is not stored yet
	auto redated = NW_TRY(crypto::redate_ca(*ca, crypto::for_ever));
	const auto written = store_.write({{state::require(certificate.key, certificate.revision),
					    state::put(certificate.key, redated.certificate_pem)},
					   own_actor});
	if (!written && written.error().kind == ErrorKind::conflict)
		return certificate.value; // another member wrote first; the next check reads its result
	if (!written)
		return tl::unexpected(written.error());
	log::warning(text("http tls: the CA was dated by a wrong clock, or ends soon: ", material_.ca_path,
			  " now has the same name and key and no expiry; clients that check the validity "
			  "dates of a CA need the new file"));
	return std::move(redated.certificate_pem);
}

Result<> HttpCa::store(const crypto::Issued &ca)
{
	auto operations = NW_TRY(ca_records(http_ca, ca, sealing_));
	for (const std::string_view key : {http_ca.certificate, http_ca.envelope})
		operations.push_back(state::require(std::string(key), 0));
	NW_TRY(store_.write({std::move(operations), own_actor}));
	return {};
}

Result<crypto::Issued> HttpCa::find_or_create(bool replaces_lost_ca)
{
	NW_TRY(certificate());
	auto ca = stored();
	if (!ca)
		return tl::unexpected(std::move(ca.error()));
	if (*ca)
		return std::move(**ca);
	ca = read_ca(files_, "http tls", material_.ca_path, material_.ca_key_path);
	if (!ca && !replaces_lost_ca)
		return tl::unexpected(std::move(ca.error()));
	if (ca && *ca) {
		log::info(text("http tls: imported the CA of ", material_.ca_key_path,
			       "; the file is not read again"));
	} else {
		// The name is unique, because clients may trust the CAs of several appliances.
		ca = NW_TRY(crypto::create_ca(text(own_name, crypto::to_hex(crypto::random_bytes(4))),
					      crypto::for_ever));
	}
	NW_TRY(store(**ca));
	return std::move(**ca);
}

Result<> HttpCa::import()
{
	const auto ca = NW_TRY(read_ca(files_, "http tls", material_.ca_path, material_.ca_key_path));
	return ca ? store(*ca) : Result<>{};
}

Result<> HttpCa::publish(const std::string &certificate)
{
	const auto present = NW_TRY(read_if_there(files_, material_.ca_path));
	if (present == certificate)
		return set_mode(material_.ca_path, public_mode);
	const auto old = crypto::certificate_facts(present.value_or(""));
	const auto now = crypto::certificate_facts(certificate);
	const bool is_redated = old && now && old->public_key == now->public_key;
	// A join or a restore is expected to replace a generated CA, but not a file that an operator
	// installed.
	const bool is_generated = old && old->leaf.common_name.starts_with(own_name);
	if (present && !holds_nothing(*present) && !is_redated)
		log::write(is_generated ? log::Level::info : log::Level::warning,
			   text("http tls: ", material_.ca_path,
				": replaced with the CA certificate from the store; give API clients the new "
				"file"));
	return write_whole(files_, material_.ca_path, certificate, public_mode);
}

} // namespace neuwerk::api
