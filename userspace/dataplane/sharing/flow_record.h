// Converts between a flow of this node and its record for the peer.
#pragma once

#include "dataplane/flows/flow_copies.h"
#include "dataplane/inspector/shared_inspection.h"

#include "neuwerk/v1/pair.pb.h"

namespace neuwerk::dataplane {

inline constexpr std::uint32_t flow_batch_format = 1;

struct FlowRecord {
	FlowSnapshot flow;
	SharedInspection inspection = {};
};

// DNS and ping are over before a copy could help.
[[nodiscard]] bool is_worth_sharing(const nw_flow_line &out);
// Returns nothing for a flow that is denied, or whose ClientHello is partly read.
[[nodiscard]] std::optional<v1::SharedFlow::Check> check_of(const FlowRecord &record);
// Changes with the check, the name and the handshake.
[[nodiscard]] std::uint32_t digest_of(const FlowRecord &record);
[[nodiscard]] bool is_same_translation(const nw_flow_line &a, const nw_flow_line &b);

void encode_flow(const FlowRecord &record, const nw_config &config, v1::SharedFlow &message);
[[nodiscard]] Result<FlowRecord> decode_flow(const v1::SharedFlow &message, const nw_config &config);

} // namespace neuwerk::dataplane
