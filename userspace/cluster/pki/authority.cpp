// Reads ca/cert, and decrypts ca/key with the root key.
#include "cluster/pki/authority.h"

#include "base/address.h"
#include "base/text.h"
#include "base/crypto/seal.h"

namespace neuwerk::cluster {

Authority::~Authority()
{
	crypto::wipe(ca.key_pem);
}

Result<Authority> open_authority(LeaderRecords &records, const std::function<Result<RootKey>()> &root_key)
{
	const auto certificate = records.get(key::ca_certificate);
	const auto key = records.get(key::ca_key);
	const auto epoch = records.get(key::epoch);
	for (const auto *record : {&certificate, &key, &epoch})
		if (!*record)
			return std::unexpected(record->error());
	if (!*certificate || !*key)
		return fail(ErrorKind::unavailable, "the cluster has no CA yet: try again");
	auto root = NW_TRY(root_key());
	auto ca = open_cluster_ca(root, **certificate, **key);
	if (const auto again = records.get(key::ca_certificate);
	    again && *again && (*again)->revision != (*certificate)->revision)
		return fail(ErrorKind::unavailable, "the cluster CA changes at the moment: try again");
	if (!ca)
		return std::unexpected(std::move(ca.error()));
	const auto number = *epoch ? parse_number((*epoch)->value, UINT64_MAX) : 1;
	if (!number)
		return fail(ErrorKind::corrupt, text("record ", key::epoch, ": not a number"));
	return Authority{root, std::move(*ca), *number,
			 state::require(std::string(key::ca_certificate), (*certificate)->revision)};
}

} // namespace neuwerk::cluster
