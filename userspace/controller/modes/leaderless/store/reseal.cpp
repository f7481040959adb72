// Finds envelopes by their shape, so that the records of a newer release are resealed too.
#include "controller/modes/leaderless/store/reseal.h"

#include "base/crypto/seal.h"

namespace neuwerk::leaderless {

void reseal(Content &content, const crypto::SealingKey &from, const crypto::SealingKey &to)
{
	const auto move_secret = [&](const std::string &envelope) -> std::optional<std::string> {
		const auto secret = crypto::unseal(from, envelope);
		return secret ? std::optional(crypto::seal(to, *secret)) : std::nullopt;
	};
	for (auto &[record_key, value] : content)
		// The parts of a policy revision have no slash in their keys, and no secrets.
		if (record_key.contains('/'))
			value = crypto::replace_envelopes(std::move(value), move_secret);
}

} // namespace neuwerk::leaderless
