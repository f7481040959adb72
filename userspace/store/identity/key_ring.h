// The signing keys of the Store: created or imported once, rotated, retired, signed with.
#pragma once

#include "store/identity/identity.h"
#include "store/identity/keyset.h"
#include "store/identity/token.h"
#include "store/state/session.h"

#include <functional>
#include <optional>
#include <string>

namespace neuwerk::identity {

// The key set as it stands. unavailable: there is none, or the Store cannot be read; corrupt: it does not
// parse.
struct StoredKeySet {
	KeySet keys;
	std::uint64_t revision;
};
[[nodiscard]] Result<StoredKeySet> load_keyset(const state::Session &session);
[[nodiscard]] Result<StoredKeySet> load_keyset(const state::Store &store);

struct SignedToken {
	std::string text;
	std::string kid;
};

// Safe from every thread.
class KeyRing {
public:
	KeyRing(state::Store &store, crypto::SealingKey sealing, WallClock now_ms);

	// Where there is no key set: creates one with a key.
	[[nodiscard]] Result<> prepare();

	[[nodiscard]] Result<std::vector<KeyInfo>> keys() const;
	[[nodiscard]] Result<KeyInfo> rotate(state::Session &session);
	[[nodiscard]] Result<> retire(const std::string &kid, state::Session &session);

	// With the key `kid`, or else the one that signs. Errors are those of minting, spec/http-api §3.3.
	[[nodiscard]] Result<SignedToken> sign(const Claims &claims,
					       const std::optional<std::string> &kid) const;

private:
	using KeyChange = std::function<Result<>(KeySet &)>;

	// Reads, changes and writes the key set; once more when somebody else was faster.
	[[nodiscard]] Result<> change_keyset(state::Session &session, const KeyChange &change);

	state::Store &store_;
	crypto::SealingKey sealing_;
	WallClock now_ms_;
};

} // namespace neuwerk::identity
