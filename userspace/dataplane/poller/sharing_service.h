// Serves FlowSharing of pair.proto. Sharing starts with the first call.
#pragma once

#include "dataplane/poller/workers.h"

#include "neuwerk/v1/pair.grpc.pb.h"

namespace neuwerk::dataplane {

class SharingService final : public v1::FlowSharing::Service {
public:
	explicit SharingService(Workers &workers) : workers_(workers) {}

	grpc::Status NextBatch(grpc::ServerContext *, const v1::NextBatchRequest *request,
			       v1::NextBatchReply *reply) override
	{
		workers_.share([&](FlowSharing &sharing) {
			*reply = sharing.next_batch(*request, now_monotonic_ns());
		});
		return grpc::Status::OK;
	}

	grpc::Status ApplyBatch(grpc::ServerContext *, const v1::EncodedBatch *request,
				v1::BatchReceipt *receipt) override
	{
		google::protobuf::Arena arena;
		auto &batch = *google::protobuf::Arena::CreateMessage<v1::FlowBatch>(&arena);
		if (!batch.ParseFromString(request->batch()))
			return {grpc::StatusCode::INVALID_ARGUMENT, "the batch is malformed"};
		workers_.share(
			[&](FlowSharing &sharing) { *receipt = sharing.apply(batch, now_monotonic_ns()); });
		return grpc::Status::OK;
	}

private:
	Workers &workers_;
};

} // namespace neuwerk::dataplane
