// Tests the decoding of event batches and messages.
#include "dataplane/events/events.h"

#include "abi/verdict.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <netinet/in.h>

using namespace neuwerk;
using namespace neuwerk::dataplane;

namespace {

std::vector<std::string> lines_of(const v1::EventBatch &batch, FlowEvents flow_events)
{
	std::vector<std::string> lines;
	unpack(batch, flow_events, [&](const v1::Event &event, std::uint64_t count) {
		lines.push_back(text(count, ' ', event.kind(), ' ', event.protocol(), " rule ", event.rule(),
				     ' ', event.reason(), event.server_name(), " bytes ", event.bytes_in(),
				     " lost ", event.lost()));
	});
	return lines;
}

} // namespace

TEST_CASE("flows are reported singly or counted, and other events are always reported singly")
{
	v1::EventBatch batch;
	batch.set_lost(7);
	const nw_event started{.rule = 1, .kind = NW_EVENT_flow_started, .protocol = IPPROTO_TCP};
	append(batch, {started});
	append(batch, {{.rule = 1, .kind = NW_EVENT_name_mismatch, .protocol = IPPROTO_TCP}}, "a.example");
	append(batch, {started});
	append(batch, {{.rule = 2, .kind = NW_EVENT_flow_started, .protocol = IPPROTO_TCP}});
	append(batch, {{.rule = 1, .kind = NW_EVENT_flow_started, .protocol = IPPROTO_UDP}});
	append(batch, {{.rule = 1, .kind = NW_EVENT_name_mismatch, .protocol = IPPROTO_TCP}}, "b.example");
	append(batch, {.event = {.rule = 1,
				 .kind = NW_EVENT_flow_ended,
				 .protocol = IPPROTO_TCP,
				 .reason = NW_END_tcp_fin},
		       .bytes_in = 9});
	batch.mutable_records()->append("cut short");

	const auto each = lines_of(batch, FlowEvents::each);
	REQUIRE(each.size() == 7);
	CHECK(each[0] == "1 flow_started tcp rule 1  bytes 0 lost 7");
	CHECK(lines_of(batch, FlowEvents::counted) ==
	      std::vector<std::string>{
		      "1 name_mismatch tcp rule 1 a.example bytes 0 lost 7",
		      "1 name_mismatch tcp rule 1 b.example bytes 0 lost 0",
		      "2 flow_started tcp rule 1  bytes 0 lost 0",
		      "1 flow_started udp rule 1  bytes 0 lost 0",
		      "1 flow_ended tcp rule 1 tcp_fin bytes 9 lost 0",
		      "1 flow_started tcp rule 2  bytes 0 lost 0",
	      });
}

TEST_CASE("tls_denied carries its server name, reason and detail")
{
	v1::EventBatch batch;
	append(batch, {{.kind = NW_EVENT_tls_denied, .reason = 1}}, "a.example\nno TLS");
	append(batch, {{.kind = NW_EVENT_name_mismatch}}, "b.example");
	std::string seen;
	unpack(batch, FlowEvents::counted, [&](const v1::Event &event, std::uint64_t) {
		seen += text(event.server_name(), ',', event.reason(), ',', event.detail(), ';');
	});
	CHECK(seen == "a.example,policy,no TLS;b.example,,;");
}

TEST_CASE("a counted denial becomes an event with a port or an ICMP type, and without a time")
{
	nw_denial denial{.key = {.rule = 7,
				 .service_port_be = htons(0x0803),
				 .kind = NW_EVENT_COUNT,
				 .verdict = NW_VERDICT_denied_by_rule,
				 .protocol = IPPROTO_TCP}};
	const auto line = [&] {
		const v1::Event event = to_message(event_of(denial));
		return text(event.kind(), ' ', event.verdict(), ' ', event.rule(), ' ',
			    event.destination_port(), ' ', event.icmp_type(), '/', event.icmp_code(),
			    event.time());
	};
	CHECK(line() == "denied denied_by_rule 7 2051 0/0");
	denial.key.protocol = IPPROTO_ICMP;
	denial.key.verdict = 255;
	CHECK(line() == "denied unknown 7 0 8/3");
}

TEST_CASE("every field of a message survives the conversion to a typed event")
{
	v1::Event message;
	const auto &reflection = *v1::Event::GetReflection();
	for (int index = 0; index < v1::Event::descriptor()->field_count(); index++) {
		const auto *field = v1::Event::descriptor()->field(index);
		if (field->type() == google::protobuf::FieldDescriptor::TYPE_STRING)
			reflection.SetString(&message, field, text("2001:db8::", field->number()));
		else if (field->type() == google::protobuf::FieldDescriptor::TYPE_UINT32)
			reflection.SetUInt32(&message, field, field->number());
		else
			reflection.SetUInt64(&message, field, field->number());
	}
	message.set_kind("tls_denied");
	message.set_verdict("dropped_no_proxy");
	message.set_protocol("esp");
	for (const char *time :
	     {"", "2027-01-15T08:00:00Z", "2027-01-15T08:00:00.12Z", "2027-01-15T08:00:00.120Z"}) {
		message.set_time(time);
		CHECK(to_message(from_message(message)).DebugString() == message.DebugString());
	}
	message.set_kind("of_a_later_release");
	message.set_verdict("of_a_later_release");
	CHECK(to_message(from_message(message)).kind() == "unknown");
	CHECK(to_message(from_message(message)).verdict() == "unknown");
}
