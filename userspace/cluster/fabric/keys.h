// Loads the keys that an operator manages: the shared key as text, and the node key as a file.
#pragma once

#include "cluster/fabric/types.h"

#include "base/files.h"
#include "base/result.h"

namespace neuwerk::fabric {

inline constexpr std::size_t shared_key_bytes = 32;

// 64 hexadecimal digits, 44 characters of base64, or 32 characters as they are; blanks around it do not
// count. The error never quotes it.
[[nodiscard]] Result<std::string> parse_shared_key(std::string_view text);

// Recognises the example key in knot's manual, which is public.
[[nodiscard]] bool is_example_key(std::string_view shared_key);
inline constexpr std::string_view example_key_warning =
	"INSECURE: its key is the public example from knot's manual, so anyone can join. "
	"The fabric shares no records and no logins: replace the key with one from `neuwerkctl genkey`";

// Creates the file (mode 0600) if it is missing, and raises its generation on disk before returning. A known
// node also starts with an unwritable disk, because its peers send it its last generation.
[[nodiscard]] Result<NodeKey> start_node_key(Files &files, const std::string &path);

[[nodiscard]] bool is_pair(const NodeKey &key);
[[nodiscard]] NodeId node_of(std::string_view public_key);
[[nodiscard]] KeyId id_of_key(std::string_view shared_key, std::string_view fabric);
// In hexadecimal digits.
[[nodiscard]] std::string name_of_node(NodeId node);
[[nodiscard]] std::string name_of_key(KeyId id);

} // namespace neuwerk::fabric
