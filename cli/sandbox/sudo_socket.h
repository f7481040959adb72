// Defines the messages from the process that calls sudo to the one that sudo starts.
//
// Each message is a number with a descriptor. The last descriptor is a file of words that end in a null byte:
// the umask, the number of arguments, the arguments and the variables. After it, each message is a signal.
#pragma once

#include "base/fd.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <cstddef>

namespace neuwerk::cli {

inline constexpr int state_number = -1; // of that file
inline constexpr std::size_t descriptor_limit_count = 256;
// An abstract name follows a null byte.
inline constexpr std::size_t name_offset = offsetof(sockaddr_un, sun_path) + 1;

[[nodiscard]] bool send_descriptor(const Fd &socket, int number, int descriptor);
// The descriptor is empty if the message has none.
[[nodiscard]] std::pair<int, Fd> receive_descriptor(const Fd &socket);
// The user id is -1 if the socket has no peer.
[[nodiscard]] ucred peer_of(const Fd &socket);

} // namespace neuwerk::cli
