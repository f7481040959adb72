// Bundles what new connections and open connections share.
#pragma once

#include "dataplane/inspector/metadata_store.h"
#include "dataplane/inspector/resets.h"

namespace neuwerk::dataplane {

struct InspectorContext {
	FlowAccess &flows;
	VerdictLink &link;
	MetadataStore &store;
	Resets &resets;
	std::vector<InspectorFrame> &frames;
	std::uint64_t last_question_id = 0;
	bool needs_sweep = false; // Some flow was allowed by an earlier policy.

	void release(const Segment &segment)
	{
		frames.push_back({InspectorFrame::Fate::released, segment.port, segment.frame()});
	}
	// The kind of a flow that XDP forwards.
	[[nodiscard]] static unsigned allowed_kind(const TlsMetadata &metadata)
	{
		return NW_LINE_ALLOWED | (metadata.is_granted ? NW_LINE_GRANTED : 0);
	}
};

} // namespace neuwerk::dataplane
