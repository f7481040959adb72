// The CAs: clients go on trusting what they trust.
#include "controller/migration/plan.h"

#include "api/certificates/ca_records.h"
#include "base/text.h"

namespace neuwerk::migration {

namespace {

Result<bool> add_ca(Reading &reading, std::string_view what, api::CaKeys keys,
		    const std::string &certificate_path, const std::string &key_path)
{
	const auto ca = api::read_ca(reading.directory.files(), what, certificate_path, key_path);
	if (!ca)
		return std::unexpected(ca.error());
	if (!*ca)
		return false;
	auto records = api::ca_records(keys, **ca, reading.sealing);
	if (!records)
		return damaged(key_path, records.error().what);
	for (state::Operation &record : *records) {
		const bool is_certificate = record.key == keys.certificate;
		reading.plan.items.push_back({std::move(record.key), std::move(record.value),
					      is_certificate ? certificate_path : key_path, is_certificate});
	}
	return true;
}

} // namespace

// In a cluster every node has a certificate of this CA, so its key must come along. An appliance that stands
// alone goes on with the certificate that it has; api::prepare_tls says what it misses.
Result<> read_http_ca(Reading &reading)
{
	const std::string key_path = reading.order.source.tls + "/ca.key";
	const auto key = reading.directory.read(key_path);
	if (!key)
		return std::unexpected(key.error());
	if (!*key && !reading.order.in_cluster)
		return {};
	if (!*key)
		return fail(ErrorKind::not_found,
			    text(key_path,
				 ": missing, and it signs the HTTPS certificates of the cluster's nodes: put "
				 "it back; or move ca.crt, node.crt and node.key away and start this node "
				 "once without its cluster section: it makes a new CA, which clients must "
				 "then trust"));
	const auto added =
		add_ca(reading, "http tls", api::http_ca, reading.order.source.ca_certificate, key_path);
	if (!added)
		return std::unexpected(added.error());
	reading.plan.report.http_ca_seeded = *added;
	return {};
}

Result<> read_intercept_ca(Reading &reading)
{
	const std::string stem = reading.order.source.tls + "/intercept-ca";
	const auto added = add_ca(reading, "tls intercept", api::intercept_ca, stem + ".crt", stem + ".key");
	if (!added)
		return std::unexpected(added.error());
	reading.plan.report.intercept_ca_seeded = *added;
	return {};
}

} // namespace neuwerk::migration
