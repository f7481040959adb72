// Maps the bits of a flow entry to the fields of pair.proto, and validates received records.
#include "dataplane/sharing/flow_record.h"

#include "abi/flow_role.h"
#include "abi/inspected.h"
#include "dataplane/flows/flow_plan.h"
#include "path/flow.h"
#include "path/parse.h"

#include <boost/container_hash/hash.hpp>

namespace neuwerk::dataplane {

namespace {

using Shared = v1::SharedFlow;
using inspection::Protocol;

constexpr unsigned local_seen_bits = NW_SEEN_QUEUED | NW_SEEN_DENIED;
constexpr unsigned known_zone_bits = NW_ZONE_MASK | NW_FLOW_INBOUND | NW_FLOW_INTERNAL | NW_FLOW_HAIRPIN;
constexpr unsigned by_name = NW_LINE_BY_NAME, awaiting = by_name | NW_LINE_AWAITS_HELLO;
constexpr std::size_t server_name_limit_bytes = 255;

// The `kind` of the outbound entry, by SharedFlow::Check.
constexpr unsigned kinds[Shared::Check_ARRAYSIZE] = {0,
						     awaiting,
						     by_name,
						     by_name | NW_LINE_NOT_TLS,
						     by_name | NW_LINE_NAME_DENIED,
						     awaiting | NW_LINE_CHECKS_HOST,
						     awaiting | NW_LINE_CHECKS_HOST,
						     by_name | NW_LINE_CHECKS_HOST,
						     awaiting | NW_LINE_CHECKS_HOST};

bool read_address(const std::string &bytes, nw_address &address)
{
	return bytes.copy(reinterpret_cast<char *>(&address), sizeof address) == sizeof address &&
	       bytes.size() == sizeof address;
}

bool is_well_formed(const Shared &message)
{
	const bool is_udp = message.protocol() == NW_PROTOCOL_UDP;
	const bool has_valid_check =
		message.protocol() == NW_PROTOCOL_TCP
			? Shared::Check_IsValid(message.check()) && message.check() != Shared::NAME_DENIED
			: message.check() == Shared::NONE ||
				  (is_udp && (message.check() == Shared::NAME_READ ||
					      message.check() == Shared::NAME_DENIED));
	return has_valid_check && message.protocol() <= UINT8_MAX && !(message.zone() & ~known_zone_bits) &&
	       (message.inside_port() | message.remote_port() | message.external_port()) <= UINT16_MAX &&
	       message.server_name().size() <=
		       (message.check() == Shared::NONE ? 0 : server_name_limit_bytes) &&
	       message.handshake().protocol() <= static_cast<unsigned>(Protocol::unreadable) &&
	       message.handshake().visibility() <= static_cast<unsigned>(TlsMetadata::Handshake::probed);
}

// Without a handshake, the peer has no TLS rule for the flow. Its name check may still have told enough.
TlsMetadata metadata_in(const Shared &message)
{
	const v1::SharedHandshake &handshake = message.handshake();
	if (message.has_handshake())
		return {true,
			static_cast<Protocol>(handshake.protocol()),
			static_cast<TlsMetadata::Handshake>(handshake.visibility()),
			handshake.is_granted(),
			handshake.allowed_s(),
			message.server_name(),
			handshake.chain()};
	const Protocol protocol = message.check() >= Shared::HOST      ? Protocol::http
				  : message.check() == Shared::NOT_TLS ? Protocol::other
								       : Protocol::tls;
	return {.is_known = protocol != Protocol::tls || !message.server_name().empty(),
		.protocol = protocol,
		.name = message.server_name()};
}

} // namespace

bool is_worth_sharing(const nw_flow_line &out)
{
	return out.protocol == NW_PROTOCOL_TCP || nw_is_tunnel(out.protocol) ||
	       (out.protocol == NW_PROTOCOL_UDP && out.remote_port_be != NW_BE16(NW_PORT_DNS));
}

std::optional<Shared::Check> check_of(const FlowRecord &record)
{
	const unsigned kind = record.flow.out.kind;
	const bool is_awaited = record.flow.client_first || record.inspection.client_first;
	if ((record.flow.out.seen | record.flow.seen_in) & NW_SEEN_DENIED ||
	    (kind & NW_LINE_RESETTING) == NW_LINE_RESETTING)
		return {};
	if (!(kind & NW_LINE_BY_NAME))
		return Shared::NONE;
	if (record.flow.out.protocol != NW_PROTOCOL_TCP)
		return kind & NW_LINE_NAME_DENIED ? Shared::NAME_DENIED : Shared::NAME_READ;
	if (!(kind & NW_LINE_AWAITS_HELLO))
		return kind & NW_LINE_CHECKS_HOST ? Shared::HOST_ENDED
		       : kind & NW_LINE_NOT_TLS   ? Shared::NOT_TLS
						  : Shared::NAME_READ;
	if (kind & NW_LINE_CHECKS_HOST)
		return is_awaited                       ? Shared::AWAITS_HOST
		       : record.inspection.is_resumable ? Shared::HOST_RESUMABLE
							: Shared::HOST;
	return is_awaited ? std::optional(Shared::AWAITS_HELLO) : std::nullopt;
}

std::uint32_t digest_of(const FlowRecord &record)
{
	const auto check = check_of(record);
	return static_cast<std::uint32_t>(boost::hash_value(
		std::tuple(check ? *check + 1 : 0, std::string_view(record.flow.name),
			   record.inspection.client_first.value_or(record.flow.client_first.value_or(0)),
			   record.inspection.metadata.allowed_s)));
}

bool is_same_translation(const nw_flow_line &a, const nw_flow_line &b)
{
	return nw_same_address(&a.inside, &b.inside) && nw_same_address(&a.remote, &b.remote) &&
	       a.zone == b.zone && a.inside_port_be == b.inside_port_be &&
	       a.remote_port_be == b.remote_port_be && a.external == b.external &&
	       a.external_port_be == b.external_port_be;
}

void encode_flow(const FlowRecord &record, const nw_config &config, Shared &message)
{
	const auto &[flow, inspection] = record;
	message.set_inside(&flow.out.inside, sizeof(nw_address));
	message.set_remote(&flow.out.remote, sizeof(nw_address));
	if (flow.out.external != NW_NOT_TRANSLATED)
		message.set_external(&config.external[flow.out.external % NW_EXTERNAL_LIMIT],
				     sizeof(nw_address));
	message.set_inside_port(NW_HOST16(flow.out.inside_port_be));
	message.set_remote_port(NW_HOST16(flow.out.remote_port_be));
	message.set_external_port(NW_HOST16(flow.out.external_port_be));
	message.set_protocol(flow.out.protocol);
	message.set_zone(flow.out.zone);
	message.set_seen_out(flow.out.seen & ~local_seen_bits);
	message.set_seen_in(flow.seen_in & ~local_seen_bits);
	message.set_idle_ticks(flow.idle_ticks);
	message.set_age_ms(flow.age_ms);
	message.set_is_copy(flow.is_copy);
	message.set_check(check_of(record).value_or(Shared::NONE));
	if (message.check() == Shared::NONE)
		return;
	message.set_server_name(flow.name);
	message.set_client_first(inspection.client_first.value_or(flow.client_first.value_or(0)));
	if (!inspection.metadata.is_known)
		return;
	v1::SharedHandshake &handshake = *message.mutable_handshake();
	handshake.set_protocol(static_cast<unsigned>(inspection.metadata.protocol));
	handshake.set_visibility(static_cast<unsigned>(inspection.metadata.handshake));
	handshake.set_is_granted(inspection.metadata.is_granted);
	handshake.set_allowed_s(inspection.metadata.allowed_s);
	handshake.set_chain(inspection.metadata.chain);
}

Result<FlowRecord> decode_flow(const Shared &message, const nw_config &config)
{
	nw_flow_line out{.zone = static_cast<__u16>(message.zone()),
			 .protocol = static_cast<__u8>(message.protocol()),
			 .inside_port_be = NW_BE16(static_cast<__u16>(message.inside_port())),
			 .remote_port_be = NW_BE16(static_cast<__u16>(message.remote_port())),
			 .external_port_be = NW_BE16(static_cast<__u16>(message.external_port())),
			 .external = NW_NOT_TRANSLATED,
			 .seen = static_cast<__u8>(message.seen_out() & ~local_seen_bits)};
	if (!is_well_formed(message) || !is_worth_sharing(out) ||
	    !read_address(message.inside(), out.inside) || !read_address(message.remote(), out.remote) ||
	    nw_is_ipv6_address(&out.inside) != nw_is_ipv6_address(&out.remote))
		return fail(ErrorKind::invalid_argument, "this release cannot read its record");
	if (nw_address external{}; !message.external().empty()) {
		const auto index = read_address(message.external(), external)
					   ? index_of_external(config, external)
					   : std::nullopt;
		if (!index || nw_is_ipv6_address(&out.inside))
			return fail(ErrorKind::not_found, "this node does not have its external address");
		out.external = *index;
	}
	out.kind = static_cast<__u8>(kinds[message.check()]);
	FlowRecord record{{out, static_cast<std::uint8_t>(message.seen_in() & ~local_seen_bits),
			   message.is_copy(), message.idle_ticks(), message.age_ms(), message.server_name()},
			  {.metadata = metadata_in(message),
			   .is_resumable = message.check() == Shared::HOST_RESUMABLE}};
	if (message.check() == Shared::AWAITS_HELLO || message.check() == Shared::AWAITS_HOST)
		record.inspection.client_first = message.client_first();
	if (message.check() == Shared::AWAITS_HELLO)
		record.flow.client_first = message.client_first();
	return record;
}

} // namespace neuwerk::dataplane
