// Determines the phase of a CA rotation, and plans its next step.
#include "cluster/pki/ca_rotation.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/roles.h"
#include "base/crypto/pki.h"
#include "base/crypto/seal.h"

#include <algorithm>
#include <map>

namespace neuwerk::cluster {

namespace {

using Phase = CaStanding::Phase;

bool contains(const std::vector<std::string> &list, const std::string &entry)
{
	return std::ranges::find(list, entry) != list.end();
}

std::string listed(const std::vector<std::string> &ids)
{
	std::string line;
	for (const std::string &id : ids)
		line += text(line.empty() ? "" : ", ", id);
	return line;
}

CaRotation rotation_of(const std::optional<state::Record> &record)
{
	if (!record)
		return {};
	json_fields::Reader fields(record->value, record->key);
	CaRotation rotation{.actor = fields.text("actor"),
			    .started_ms = fields.number("started_ms"),
			    .without = fields.list("without")};
	return fields.check() ? rotation : CaRotation{};
}

std::string to_json(const CaRotation &rotation)
{
	return json_fields::Writer()
		.set("actor", rotation.actor)
		.set("started_ms", rotation.started_ms)
		.set("without", rotation.without)
		.json();
}

std::map<std::string, CaReport> reports_of(const std::vector<state::Record> &records)
{
	std::map<std::string, CaReport> reports; // by node id
	for (const state::Record &record : records) {
		json_fields::Reader fields(record.value, record.key);
		CaReport report{.trusts = fields.list("trusts"), .issuer = fields.text("issuer")};
		if (fields.check()) // otherwise its node is missing until it reports again
			reports[record.key.substr(key::ca_reports.size())] = std::move(report);
	}
	return reports;
}

state::Operation unchanged(const state::Record &record)
{
	return state::require(record.key, record.revision);
}

} // namespace

std::vector<std::string> certificates_in(std::string_view pem)
{
	constexpr std::string_view begin = "-----BEGIN CERTIFICATE-----", end = "-----END CERTIFICATE-----";
	std::vector<std::string> certificates;
	for (std::size_t from = pem.find(begin); from != std::string_view::npos;) {
		const std::size_t to = pem.find(end, from);
		if (to == std::string_view::npos)
			break;
		certificates.push_back(text(pem.substr(from, to + end.size() - from), '\n'));
		from = pem.find(begin, to);
	}
	return certificates;
}

std::string fingerprint_of(std::string_view certificate_pem)
{
	const auto facts = crypto::certificate_facts(certificate_pem);
	return facts ? facts->fingerprint : "";
}

CaReport report_of(const TlsFiles &tls)
{
	CaReport report;
	const auto own = crypto::certificate_facts(tls.certificate_pem);
	for (const std::string &ca : certificates_in(tls.ca_pem)) {
		report.trusts.push_back(fingerprint_of(ca));
		// Check the signature within the certificate's lifetime. Expiry is checked separately.
		if (own && crypto::check_signed_by(tls.certificate_pem, ca, own->leaf.validity.until_s - 1))
			report.issuer = report.trusts.back();
	}
	return report;
}

std::string report_key(std::string_view node_id)
{
	return text(key::ca_reports, node_id);
}

std::string to_json(const CaReport &report)
{
	return json_fields::Writer().set("trusts", report.trusts).set("issuer", report.issuer).json();
}

Result<CaRecords> ca_records_of(const state::Store &store)
{
	auto certificates = store.get(key::ca_certificate);
	auto key = store.get(key::ca_key);
	auto next = store.get(key::ca_next_key);
	auto about = store.get(key::ca_rotation);
	auto reports = store.list(key::ca_reports);
	for (const auto *record : {&certificates, &key, &next, &about})
		if (!*record)
			return std::unexpected(record->error());
	if (!reports)
		return std::unexpected(reports.error());
	if (!*certificates || !*key)
		return fail(ErrorKind::unavailable, "the cluster has no CA yet: try again");
	return CaRecords{std::move(**certificates), std::move(**key), std::move(*next), std::move(*about),
			 std::move(*reports)};
}

CaStanding ca_standing(const CaRecords &records, const std::vector<NodeRecord> &nodes)
{
	const auto certificates = certificates_in(records.certificates.value);
	CaStanding standing;
	if (certificates.size() < 2)
		return standing;
	standing.phase = records.next ? Phase::trust : Phase::renew;
	standing.about = rotation_of(records.about);
	const std::string signing = fingerprint_of(certificates[0]), other = fingerprint_of(certificates[1]);
	const auto reports = reports_of(records.reports);
	for (const NodeRecord &node : nodes) {
		if (node.role != Role::voter || node.status == NodeStatus::removed ||
		    contains(standing.about.without, node.node_id))
			continue;
		const auto report = reports.find(node.node_id);
		const bool is_done = report != reports.end() &&
				     (standing.phase == Phase::trust ? contains(report->second.trusts, other)
								     : report->second.issuer == signing);
		if (!is_done)
			standing.missing.push_back(node.node_id);
	}
	return standing;
}

std::string in_words(const CaStanding &standing)
{
	if (standing.phase == Phase::none)
		return "";
	const std::string line = text("a new cluster CA (", standing.about.actor, "): ");
	if (standing.missing.empty())
		return text(line, "every member has it");
	return text(line, "waits for node ", listed(standing.missing),
		    standing.phase == Phase::trust ? " to trust it" : " to renew its certificate under it");
}

Result<std::vector<state::Operation>> plan_ca_rotation(const CaRecords &records, const RootKey &root,
						       std::string_view cluster_id, const std::string &actor,
						       std::int64_t now_ms)
{
	const auto certificates = certificates_in(records.certificates.value);
	if (certificates.size() != 1)
		return fail(ErrorKind::conflict,
			    "cluster CA: a rotation is under way: `neuwerkctl cluster ca show`");
	const auto ca = NW_TRY(create_cluster_ca(cluster_id, now_ms / 1000));
	std::vector<state::Operation> operations{
		unchanged(records.certificates),
		state::put(records.certificates.key, certificates[0] + ca.certificate_pem),
		state::put(std::string(key::ca_rotation), to_json(CaRotation{actor, now_ms}))};
	for (const state::Record &report : records.reports) // of another rotation
		operations.push_back(state::erase(report.key));
	for (auto &operation :
	     put_sealed(root, key::ca_next_key, records.next ? records.next->revision : 0, ca.key_pem))
		operations.push_back(std::move(operation));
	return operations;
}

Result<std::vector<state::Operation>> plan_next_phase(const CaRecords &records, const RootKey &root,
						      const CaStanding &standing)
{
	const auto certificates = certificates_in(records.certificates.value);
	if (certificates.size() != 2 || !standing.missing.empty())
		return fail(ErrorKind::conflict, "cluster CA: its rotation cannot go on yet");
	std::vector<state::Operation> operations{unchanged(records.certificates)};
	if (standing.phase == Phase::renew) {
		operations.push_back(state::put(records.certificates.key, certificates[0]));
		operations.push_back(state::erase(std::string(key::ca_rotation)));
		for (const state::Record &report : records.reports)
			operations.push_back(state::erase(report.key));
		return operations;
	}
	auto key_pem = NW_TRY(open_record(root, *records.next));
	if (const auto fits = crypto::check_ca_pair(certificates[1], key_pem); !fits)
		return fail(ErrorKind::corrupt,
			    text("cluster CA: ", records.next->key, ": ", fits.error().what));
	operations.push_back(state::put(records.certificates.key, certificates[1] + certificates[0]));
	operations.push_back(unchanged(*records.next));
	operations.push_back(state::erase(records.next->key));
	for (auto &operation : put_sealed(root, records.key.key, records.key.revision, key_pem))
		operations.push_back(std::move(operation));
	crypto::wipe(key_pem);
	return operations;
}

Result<std::vector<state::Operation>> plan_without_missing(const CaRecords &records,
							   const CaStanding &standing,
							   const std::string &self,
							   const std::vector<std::string> &voters)
{
	if (standing.missing.empty())
		return fail(ErrorKind::not_found, "cluster CA: no rotation waits for anybody");
	if (contains(standing.missing, self))
		return fail(ErrorKind::conflict,
			    text("cluster CA: node ", self, " leads and is missing itself: see its log"));
	CaRotation about = standing.about;
	about.without.insert(about.without.end(), standing.missing.begin(), standing.missing.end());
	const auto staying = static_cast<std::size_t>(std::ranges::count_if(
		voters, [&](const std::string &voter) { return !contains(about.without, voter); }));
	if (staying <= voters.size() / 2)
		return fail(ErrorKind::conflict,
			    text("cluster CA: without node ", listed(about.without), " only ", staying,
				 " of ", voters.size(),
				 " voters would understand one another: start them first"));
	return std::vector{
		unchanged(records.certificates),
		state::require(std::string(key::ca_rotation), records.about ? records.about->revision : 0),
		state::put(std::string(key::ca_rotation), to_json(about))};
}

} // namespace neuwerk::cluster
