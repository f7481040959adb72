// Converts the usage of flows, ports and the slow path to its message.
#pragma once

#include "base/address.h"
#include "dataplane/admission/usage_report.h"
#include "policy/model/abi_address.h"
#include "neuwerk/v1/dataplane.pb.h"
#include "path/packet.h"

namespace neuwerk::dataplane {

inline void write_admission_status(const UsageSnapshot &usage, v1::AdmissionStatus &status)
{
	status.set_flow_capacity(usage.flow_capacity);
	status.set_evicted_flows(usage.evicted_flows);
	for (const UsageRecord &record : usage.sources) {
		v1::FlowUsage &source = *status.add_sources();
		source.set_address(format_address(model::from_abi(record.owner.source)));
		source.set_group(record.owner.group);
		source.set_flows(record.flows);
	}
	for (const UsageRecord &record : usage.groups) {
		v1::FlowUsage &group = *status.add_groups();
		group.set_group(record.owner.group);
		group.set_flows(record.flows);
	}
	for (std::size_t resource = 0; resource < resource_names.size(); resource++) {
		(*status.mutable_refused_packets())[resource_names[resource]] =
			usage.refused_packets[resource];
		for (const ThrottledSource &source : usage.throttled[resource]) {
			v1::Throttled &throttled = *status.add_throttled();
			throttled.set_resource(resource_names[resource]);
			throttled.set_address(format_address(model::from_abi(source.packet.source)));
			throttled.set_group(source.group);
			throttled.set_packets(source.packets);
			if (source.packet.protocol != 0)
				throttled.set_remote(
					format_endpoint({model::from_abi(source.packet.destination),
							 NW_HOST16(source.packet.destination_port_be)}));
		}
	}
}

} // namespace neuwerk::dataplane
