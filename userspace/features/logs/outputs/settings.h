// Describes one destination of log records.
#pragma once

#include "base/node_endpoint.h"

#include <array>

namespace neuwerk::logs {

enum class OutputType { journal, file, syslog, ipfix };
inline constexpr std::array<std::string_view, 4> type_names{"journal", "file", "syslog", "ipfix"};

enum class Transport { udp, tcp, tls };
inline constexpr std::array<std::string_view, 3> transport_names{"udp", "tcp", "tls"};

enum class Framing { octet_counting, newline };
inline constexpr std::array<std::string_view, 2> framing_names{"octet_counting", "newline"};

// A set of the bits below. The first six are in the order of topic_names.
using Topics = unsigned;
namespace topic {
inline constexpr Topics denials = 1, dns = 2, flows = 4, admin = 8, nat = 16, requests = 32, ipfix_flows = 64;
}
inline constexpr std::array<std::string_view, 6> topic_names{"denials", "dns", "flows",
							     "admin",   "nat", "requests"};

struct TlsSettings {
	std::string ca_path; // empty: the system's CAs
	std::string cert_path, key_path;
	std::string server_name;
};

struct OutputSettings {
	std::string name;
	OutputType type = OutputType::journal;
	Topics topics = topic::denials | topic::admin;
	std::uint32_t queue_mib = 16;
	std::string path;              // of the file, or of the journal's socket
	std::uint32_t rotate_mib = 32; // 0: never
	std::uint32_t keep_count = 4;
	NodeEndpoint address{};
	Transport transport = Transport::udp;
	Framing framing = Framing::octet_counting;
	TlsSettings tls;
	std::uint32_t facility = 16; // local0
	std::uint32_t template_interval_s = 30;
	std::uint32_t domain_id = 1;
};

} // namespace neuwerk::logs
