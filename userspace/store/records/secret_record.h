// Defines what the envelope of a stored secret contains: a bare value, or a value with its hosts.
//
// The hosts are sealed together with the value, so only someone who knows the value can change them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::records {

// A secret that the proxy may put into requests to these hosts.
struct InjectedSecret {
	std::string value;
	std::vector<std::string> hosts; // entries as in match.hosts
};

[[nodiscard]] std::string content_of(const InjectedSecret &secret);
[[nodiscard]] bool is_injected_secret(std::string_view content); // also in a later format
// Returns nullopt for a bare value and for a later format.
[[nodiscard]] std::optional<InjectedSecret> injected_secret_in(std::string_view content);

// A new root key changes the record of a secret, but not its value. The envelope then keeps the time of the
// last real write, in Unix milliseconds.
[[nodiscard]] std::int64_t written_ms(std::string_view envelope, std::int64_t changed_ms);
[[nodiscard]] std::string with_written_ms(std::string_view envelope, std::int64_t time_ms);

} // namespace neuwerk::records
