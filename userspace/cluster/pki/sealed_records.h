// Encrypts secrets in the Store under the cluster root key, and manages the encrypted copies of that key.
//
//   cluster/crk/<node>      one per voter, sealed to the key of its certificate
//   cluster/crk_kid/<kid>   one per bootstrap token, for a disaster that leaves only the token file
//   any other secret        AES-256-GCM under HKDF(root key, key path), bound to its key path and revision,
//                           so neither another record's ciphertext nor an older one can replace it
#pragma once

#include "base/result.h"
#include "cluster/pki/bootstrap_tokens.h"
#include "store/state/state.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

inline constexpr std::size_t root_key_bytes = 32;

// The destructor wipes the key.
class RootKey {
public:
	[[nodiscard]] static RootKey random();
	[[nodiscard]] static Result<RootKey> of(std::string bytes); // corrupt: not root_key_bytes long
	RootKey(const RootKey &) = default;
	RootKey(RootKey &&) noexcept = default;
	RootKey &operator=(const RootKey &) = delete;
	~RootKey();

	[[nodiscard]] std::string_view bytes() const
	{
		return bytes_;
	}

private:
	explicit RootKey(std::string bytes) : bytes_(std::move(bytes)) {}
	std::string bytes_;
};

[[nodiscard]] std::string seal_record(const RootKey &root, std::string_view key, std::uint64_t revision,
				      std::string_view secret);
// Fails with corrupt: another root key, record or revision, or altered bytes.
[[nodiscard]] Result<std::string> open_record(const RootKey &root, const state::Record &record);
// Writes a secret only if the record is at `revision` (0: absent), because the ciphertext is bound to the
// revision that it gets.
[[nodiscard]] std::vector<state::Operation> put_sealed(const RootKey &root, std::string_view key,
						       std::uint64_t revision, std::string_view secret);

// The value of cluster/crk/<node>. Fails with invalid_argument for a key that cannot be sealed to.
[[nodiscard]] Result<std::string> root_key_for_node(const RootKey &root, std::string_view node_id,
						    std::string_view public_key);
[[nodiscard]] Result<RootKey> root_key_of_node(std::string_view node_id, std::string_view key_pem,
					       std::string_view value);

// The value of cluster/crk_kid/<kid>.
[[nodiscard]] std::string root_key_for_token(const RootKey &root, const BootstrapToken &token);
[[nodiscard]] Result<RootKey> root_key_of_token(const BootstrapToken &token, std::string_view value);

// `neuwerkctl cluster token reseal`: a copy for every token of the file that has none, or none that opens
// (the secret behind a kid was changed). Copies of kids that the file does not hold stay. `copies`: the
// records below key::token_root_keys. A token that cannot enrol a voter gets no first copy if another can.
struct Reseal {
	std::vector<state::Operation> operations; // each guarded by the revision that was read
	std::vector<std::string> sealed_kids;
	std::vector<std::string> kept_kids; // whose copy is good already
};
[[nodiscard]] Reseal plan_reseal(const RootKey &root, const BootstrapTokens &tokens,
				 const std::vector<state::Record> &copies);

// Plans `neuwerkctl cluster token drop <kid>`, after which the kid may be removed from the file. `records`
// has the copies and all other records that may name a kid (envelopes migrated from the earlier Rust
// implementation). Fails with not_found if the kid has no copy. Fails with conflict if it is the current
// token, another record names it, or no other token in the file decrypts a copy.
[[nodiscard]] Result<std::vector<state::Operation>> plan_drop(const BootstrapTokens &tokens,
							      std::string_view kid,
							      const std::vector<state::Record> &records,
							      std::int64_t now_ms);

} // namespace neuwerk::cluster
