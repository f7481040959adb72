// Finds, creates, reissues and publishes the CA of the HTTPS certificates.
#include "api/certificates/tls_ca.h"

#include "api/certificates/ca_records.h"
#include "api/certificates/tls_dates.h"
#include "base/crypto/ca_chain.h"
#include "base/log.h"
#include "base/text.h"
#include "base/crypto/pki.h"
#include "store/state/feature_level.h"

#include <utility>

namespace neuwerk::api {

namespace {

constexpr const char *own_actor = "neuwerkd";
constexpr std::string_view own_name = "Neuwerk API CA ";
constexpr mode_t public_mode = 0644;
constexpr std::size_t cross_certificate_limit_count = 4;

// The name is unique, because clients may trust the CAs of several appliances.
Result<crypto::Issued> create_own_ca()
{
	return crypto::create_ca(text(own_name, crypto::to_hex(crypto::random_bytes(4))), crypto::for_ever);
}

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
		return std::unexpected(written.error());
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
		return std::unexpected(std::move(ca.error()));
	if (*ca)
		return std::move(**ca);
	ca = read_ca(files_, "http tls", material_.ca_path, material_.ca_key_path);
	if (!ca && !replaces_lost_ca)
		return std::unexpected(std::move(ca.error()));
	if (ca && *ca) {
		log::info(text("http tls: imported the CA of ", material_.ca_key_path,
			       "; the file is not read again"));
	} else {
		ca = NW_TRY(create_own_ca());
	}
	NW_TRY(store(**ca));
	return std::move(**ca);
}

Result<> HttpCa::import()
{
	const auto ca = NW_TRY(read_ca(files_, "http tls", material_.ca_path, material_.ca_key_path));
	return ca ? store(*ca) : Result<>{};
}

// A migration replaces the CA, and leaves a chain that belongs to the former one.
Result<std::string> HttpCa::chain_of(const std::string &certificate)
{
	const auto chain = NW_TRY(store_.get(records::key::http_ca_chain));
	if (!chain)
		return "";
	const auto first = crypto::certificate_facts(chain->value),
		   ca = crypto::certificate_facts(certificate);
	return first && ca && first->public_key == ca->public_key ? chain->value : "";
}

Result<std::string> HttpCa::rotate(state::Session &session)
{
	NW_TRY(state::require_level(store_, state::key_rotation_level, "a new API CA"));
	const auto record = NW_TRY(store_.get(http_ca.certificate));
	const auto former = NW_TRY(stored());
	if (!record || !former)
		return fail(ErrorKind::conflict,
			    "API CA: there is none, because the API has your own certificate");
	auto next = NW_TRY(create_own_ca());
	auto chain = crypto::cross_sign(*former, next.certificate_pem);
	if (!chain)
		return fail(chain.error().kind,
			    text("API CA: the current one cannot sign its successor: ", chain.error().what,
				 ": install your own certificate instead"));
	const auto earlier = crypto::read_certificates(NW_TRY(chain_of(former->certificate_pem)))
				     .value_or(std::vector<crypto::CaCertificate>());
	for (std::size_t i = 0; i < std::min(earlier.size(), cross_certificate_limit_count - 1); i++)
		*chain += earlier[i].pem;
	auto operations = NW_TRY(ca_records(http_ca, next, sealing_));
	operations.push_back(state::put(std::string(records::key::http_ca_chain), std::move(*chain)));
	operations.push_back(state::require(record->key, record->revision));
	NW_TRY(session.write(std::move(operations)));
	return std::move(next.certificate_pem);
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
