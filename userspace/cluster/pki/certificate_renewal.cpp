// Computes when a renewal is due, and plans the leader's response.
#include "cluster/pki/certificate_renewal.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/pki/certificate_names.h"
#include "base/crypto/crypto.h"

#include <algorithm>

namespace neuwerk::cluster {

bool is_named_by(const crypto::CertificateFacts &certificate, std::string_view endpoint)
{
	const auto where = parse_node_endpoint(endpoint);
	const auto &names = certificate.leaf.names;
	return !where || std::ranges::find(names, where->host) != names.end();
}

std::vector<std::string> names_for(const crypto::CertificateFacts &certificate, std::string_view endpoint)
{
	std::vector<std::string> names = certificate.leaf.names;
	if (is_named_by(certificate, endpoint))
		return names; // also for an empty or invalid endpoint
	names.resize(std::min(names.size(), name_limit_count - 1));
	names.insert(names.begin(), parse_node_endpoint(endpoint)->host);
	return names;
}

std::int64_t renewal_due_s(const crypto::CertificateFacts &facts)
{
	const std::string digest = crypto::sha256(text("neuwerk renewal jitter", facts.serial));
	std::int64_t number = 0;
	for (int i = 0; i < 4; i++)
		number = number << 8 | static_cast<std::uint8_t>(digest[static_cast<std::size_t>(i)]);
	const std::int64_t permille = 900 + number % 201; // of two thirds: 90 % to 110 %
	const auto &validity = facts.leaf.validity;
	return validity.from_s + (validity.until_s - validity.from_s) * 2 / 3 * permille / 1000;
}

Result<Renewal> plan_renewal(const crypto::Issued &ca, const crypto::CertificateFacts &peer,
			     const state::Record &record, bool is_revoked, std::string_view csr,
			     std::int64_t now_s, std::int64_t life_s)
{
	auto node = NW_TRY(node_record_of(record));
	auto subject = NW_TRY(subject_of(peer));
	if (is_revoked || node.status == NodeStatus::removed)
		return fail(ErrorKind::forbidden,
			    text("certificate renewal: node ", node.node_id, " was removed"));
	if (subject.node_id != node.node_id || subject.role != node.role ||
	    peer.public_key != node.public_key)
		return fail(ErrorKind::forbidden,
			    text("certificate renewal: serial ", peer.serial, " is not of node ",
				 node.node_id, " as the cluster knows it"));
	auto request = NW_TRY(crypto::read_request(csr));
	if (request.public_key != node.public_key)
		return fail(ErrorKind::invalid_argument,
			    "certificate renewal: the request is by another key");
	// A voter may request new names after a move, because the root key gives it the CA's key anyway.
	const bool may_move = node.role == Role::voter && request.names.size() <= name_limit_count;
	for (const auto &name : request.names)
		if (!may_move && std::ranges::find(peer.leaf.names, name) == peer.leaf.names.end())
			return fail(ErrorKind::invalid_argument,
				    text("certificate renewal: the request names '", name,
					 "', which the certificate in use does not: join again"));
	auto certificate = NW_TRY(certify_node(ca, subject, may_move ? request.names : peer.leaf.names,
					       node.public_key, now_s, life_s));
	auto facts = NW_TRY(crypto::certificate_facts(certificate));
	node.serial = facts.serial;
	node.not_after_s = facts.leaf.validity.until_s;
	return Renewal{std::move(certificate),
		       {state::require(record.key, record.revision), state::put(record.key, to_json(node))}};
}

} // namespace neuwerk::cluster
