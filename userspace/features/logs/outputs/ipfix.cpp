// Defines the IPFIX templates, and packs records into UDP messages.
#include "features/logs/outputs/ipfix.h"

#include "base/unix_time.h"
#include "features/logs/outputs/sockets.h"

namespace neuwerk::logs {

namespace {

constexpr std::uint16_t ipfix_version = 10, template_set_id = 2;
constexpr std::uint16_t ipv4_template = 256, ipv6_template = 257, nat_template = 258;
constexpr std::size_t message_header_bytes = 16, set_header_bytes = 4;
constexpr std::size_t message_limit_bytes = 1232; // fits the smallest MTU of IPv6

// The numbers of IANA's information elements.
enum class Element : std::uint16_t {
	octet_delta_count = 1,
	packet_delta_count = 2,
	protocol = 4,
	source_port = 7,
	source_ipv4 = 8,
	ingress_interface = 10,
	destination_port = 11,
	destination_ipv4 = 12,
	egress_interface = 14,
	source_ipv6 = 27,
	destination_ipv6 = 28,
	sampling_interval = 34,
	flow_end_reason = 136,
	flow_start_ms = 152,
	flow_end_ms = 153,
	post_source_ipv4 = 225,
	post_destination_ipv4 = 226,
	post_source_port = 227,
	post_destination_port = 228,
	nat_event = 230,
	biflow_direction = 239,
	sampling_packet_interval = 305,
	sampling_packet_space = 306,
	observation_time_ms = 323,
};

template <typename Number>
void put_big_endian(std::string &out, Number value)
{
	for (std::size_t index = sizeof value; index-- > 0;)
		out += static_cast<char>(static_cast<std::uint64_t>(value) >> (8 * index));
}

void put_big_endian(std::string &out, const Address &ipv6)
{
	out.append(ipv6.bytes().begin(), ipv6.bytes().end());
}

// These three list the fields for both a template and its records. The type of a value gives its length.
void list_headers(const Translation &headers, const auto &field)
{
	field(Element::protocol, headers.protocol);
	field(Element::source_port, headers.source.port);
	field(Element::destination_port, headers.destination.port);
	if (!headers.source.address.is_ipv4()) {
		field(Element::source_ipv6, headers.source.address);
		field(Element::destination_ipv6, headers.destination.address);
		return;
	}
	const auto number = [](const Endpoint &end) {
		return end.address.is_ipv4() ? end.address.to_ipv4() : 0;
	};
	field(Element::source_ipv4, number(headers.source));
	field(Element::destination_ipv4, number(headers.destination));
	field(Element::post_source_ipv4, number(headers.post_source));
	field(Element::post_destination_ipv4, number(headers.post_destination));
	field(Element::post_source_port, headers.post_source.port);
	field(Element::post_destination_port, headers.post_destination.port);
}

void list_flow(const FlowDelta &flow, const auto &field)
{
	list_headers(flow.headers, field);
	field(Element::flow_start_ms, flow.start_ms);
	field(Element::flow_end_ms, flow.end_ms);
	field(Element::packet_delta_count, flow.packets);
	field(Element::octet_delta_count, flow.octets);
	field(Element::flow_end_reason, flow.reason);
	field(Element::biflow_direction, static_cast<std::uint8_t>(flow.is_from_initiator ? 1 : 2));
	field(Element::ingress_interface, flow.headers.ingress_ifindex);
	field(Element::egress_interface, flow.headers.egress_ifindex);
	// Every packet is counted. Some collectors read the old element, and others those of RFC 5477.
	field(Element::sampling_interval, std::uint32_t{1});
	field(Element::sampling_packet_interval, std::uint32_t{1});
	field(Element::sampling_packet_space, std::uint32_t{0});
}

void list_nat(const Translation &headers, NatEvent event, std::int64_t time_ms, const auto &field)
{
	list_headers(headers, field);
	field(Element::observation_time_ms, time_ms);
	// Without these, nfdump's statistics begin in 1970.
	field(Element::flow_start_ms, time_ms);
	field(Element::flow_end_ms, time_ms);
	field(Element::nat_event, event);
}

void put_set(std::string &out, std::uint16_t id, const std::string &content)
{
	put_big_endian(out, id);
	put_big_endian(out, static_cast<std::uint16_t>(set_header_bytes + content.size()));
	out += content;
}

std::string ipfix_templates()
{
	std::string templates, fields;
	std::uint16_t field_count = 0;
	const auto field = [&](Element element, const auto &value) {
		put_big_endian(fields, element);
		put_big_endian(fields, std::uint16_t{sizeof value});
		field_count++;
	};
	const auto finish = [&](std::uint16_t id) {
		put_big_endian(templates, id);
		put_big_endian(templates, std::exchange(field_count, 0));
		templates += std::exchange(fields, {});
	};
	list_flow({}, field);
	finish(ipv4_template);
	list_flow({.headers = {.source = {Address(Address::Bytes{})}}}, field);
	finish(ipv6_template);
	list_nat({}, NatEvent::session_create, 0, field);
	finish(nat_template);
	return templates;
}

// Appends the records that fit in the message, and returns how many.
std::size_t put_data_sets(std::string &sets, Records records)
{
	std::size_t count = 0;
	std::string content;
	const auto next_fits = [&] {
		return count < records.size() && message_header_bytes + sets.size() + set_header_bytes +
								 content.size() +
								 records[count].body.size() <=
							 message_limit_bytes;
	};
	while (next_fits()) {
		const std::uint16_t id = records[count].template_id;
		while (next_fits() && records[count].template_id == id)
			content += records[count++].body;
		put_set(sets, id, content);
		content.clear();
	}
	return count;
}

class IpfixWriter final : public Writer {
public:
	IpfixWriter(const OutputSettings &settings, const Clock &clock)
	    : settings_(settings), clock_(clock), udp_(settings.address, clock)
	{
	}

	Result<std::size_t> write(Records records, const std::stop_token &stop) override
	{
		const Result<bool> is_new = udp_.open(stop);
		if (!is_new)
			return std::unexpected(is_new.error());
		std::string sets, message;
		if (*is_new || clock_.now() >= templates_due_) {
			put_set(sets, template_set_id, ipfix_templates());
			templates_due_ = clock_.now() + std::chrono::seconds(settings_.template_interval_s);
		}
		const std::size_t count = put_data_sets(sets, records);
		put_big_endian(message, ipfix_version);
		put_big_endian(message, static_cast<std::uint16_t>(message_header_bytes + sets.size()));
		put_big_endian(message, static_cast<std::uint32_t>(unix_ms() / 1000));
		put_big_endian(message, sequence_);
		put_big_endian(message, settings_.domain_id);
		return udp_.send(message + sets, stop).transform([&] {
			sequence_ += static_cast<std::uint32_t>(count);
			return count;
		});
	}

private:
	const OutputSettings settings_;
	const Clock &clock_;
	UdpSender udp_;
	Instant templates_due_{};
	std::uint32_t sequence_ = 0; // the data records in earlier messages
};

} // namespace

Record ipfix_flow(const FlowDelta &flow)
{
	Record record{.template_id = flow.headers.source.address.is_ipv4() ? ipv4_template : ipv6_template};
	list_flow(flow, [&](Element, const auto &value) { put_big_endian(record.body, value); });
	return record;
}

Record ipfix_nat(const Translation &headers, NatEvent event, std::int64_t time_ms)
{
	Record record{.template_id = nat_template};
	list_nat(headers, event, time_ms,
		 [&](Element, const auto &value) { put_big_endian(record.body, value); });
	return record;
}

std::unique_ptr<Writer> ipfix_writer(const OutputSettings &settings, const Clock &clock)
{
	return std::make_unique<IpfixWriter>(settings, clock);
}

} // namespace neuwerk::logs
