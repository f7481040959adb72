// Writes and parses the names in a node certificate.
#include "cluster/pki/certificate_names.h"

#include "base/address.h"
#include "base/text.h"

#include <optional>

namespace neuwerk::cluster {

namespace {

constexpr std::string_view epoch_prefix = "urn:neuwerk:epoch:";

std::optional<std::uint64_t> epoch_of(const std::vector<std::string> &uris)
{
	if (uris.size() < 2)
		return 1;
	if (uris.size() > 2 || !uris[1].starts_with(epoch_prefix))
		return std::nullopt;
	const auto epoch = parse_number(std::string_view(uris[1]).substr(epoch_prefix.size()), UINT64_MAX);
	return epoch ? std::optional(*epoch) : std::nullopt;
}

} // namespace

std::string node_uri(std::string_view node_id)
{
	return text("urn:neuwerk:node:", node_id);
}

std::string epoch_uri(std::uint64_t epoch)
{
	return text(epoch_prefix, epoch);
}

crypto::Leaf leaf_of(const NodeSubject &subject)
{
	crypto::Leaf leaf;
	leaf.organization = subject.cluster_id;
	leaf.organizational_unit = name_of(subject.role);
	leaf.common_name = subject.node_id;
	leaf.uris = {node_uri(subject.node_id)};
	if (subject.epoch != 1)
		leaf.uris.push_back(epoch_uri(subject.epoch));
	return leaf;
}

Result<NodeSubject> subject_of(const crypto::CertificateFacts &facts)
{
	const auto refuse = [&facts](std::string_view why) {
		return fail(ErrorKind::forbidden, text("node certificate: serial ", facts.serial, ": ", why));
	};
	const auto &leaf = facts.leaf;
	const auto role = role_of(leaf.organizational_unit);
	if (!role)
		return refuse(text("its role (OU) is '", leaf.organizational_unit, "', which is none"));
	if (crypto::canonical_uuid(leaf.organization) != leaf.organization)
		return refuse("its cluster (O) is not a UUID");
	if (crypto::canonical_uuid(leaf.common_name) != leaf.common_name)
		return refuse("its node (CN) is not a UUID");
	if (leaf.uris.empty() || leaf.uris[0] != node_uri(leaf.common_name))
		return refuse("its URI is not the one of its node (CN)");
	const auto epoch = epoch_of(leaf.uris);
	if (!epoch)
		return refuse(text("its second URI is '", leaf.uris[1], "', not an epoch's"));
	return NodeSubject{leaf.organization, leaf.common_name, *role, *epoch};
}

Result<NodeSubject> subject_of(std::string_view certificate_pem)
{
	const auto facts = NW_TRY(crypto::certificate_facts(certificate_pem));
	return subject_of(facts);
}

} // namespace neuwerk::cluster
