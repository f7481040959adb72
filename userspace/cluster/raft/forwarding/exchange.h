// Wraps one call to another member's forwarding service. It has its own completion queue, so every step can
// have a deadline. This header is private to the module.
#pragma once

#include "cluster/raft/forwarding/messages.h"

#include "neuwerk/v1/hop.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <chrono>
#include <memory>

namespace neuwerk::cluster {

// Monotonic, so that a step of the wall clock does not time out a request.
using ForwardingDeadline = gpr_timespec;

[[nodiscard]] inline ForwardingDeadline within(std::chrono::milliseconds timeout)
{
	return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
			    gpr_time_from_millis(timeout.count(), GPR_TIMESPAN));
}

// One step at a time, on one thread; let_go() from any.
class ForwardingExchange {
public:
	explicit ForwardingExchange(const std::shared_ptr<grpc::ChannelInterface> &peer)
	    : stub_(v1::Hop::NewStub(peer))
	{
	}
	~ForwardingExchange()
	{
		context_.TryCancel();
		queue_.Shutdown();
		void *tag = nullptr;
		bool ok = false;
		while (queue_.Next(&tag, &ok)) {
		}
	}
	ForwardingExchange(const ForwardingExchange &) = delete;
	ForwardingExchange &operator=(const ForwardingExchange &) = delete;

	// Returns once the peer is connected and has the call's headers. is_late() reports a connection
	// timeout.
	[[nodiscard]] bool open(ForwardingDeadline deadline)
	{
		chunks_ = stub_->AsyncPass(&context_, &queue_, this);
		if (is_let_go_) // gRPC forgets a TryCancel() that came before the call
			context_.TryCancel();
		return step_ends(deadline);
	}
	[[nodiscard]] bool write(const v1::HopRequestPiece &piece, ForwardingDeadline deadline)
	{
		chunks_->Write(piece, this);
		return step_ends(deadline);
	}
	// Sends the last chunk only after the peer has acknowledged the call. A listener that is being
	// replaced drops calls silently, and the caller must distinguish a dropped request from an executed
	// one.
	[[nodiscard]] bool write_last(const v1::HopRequestPiece &piece, ForwardingDeadline deadline)
	{
		chunks_->ReadInitialMetadata(this);
		if (!step_ends(deadline) ||
		    !context_.GetServerInitialMetadata().contains(
			    {forwarding_taken_mark.data(), forwarding_taken_mark.size()}))
			return false;
		is_whole_ = true; // set first, because a failed write may still have arrived
		chunks_->WriteLast(piece, grpc::WriteOptions(), this);
		return step_ends(deadline);
	}
	[[nodiscard]] bool read(v1::HopReplyPiece &piece, ForwardingDeadline deadline)
	{
		chunks_->Read(&piece, this);
		return step_ends(deadline);
	}
	// Returns the reason for a failed step. OK means that the peer has ended the stream normally.
	[[nodiscard]] grpc::Status finish(ForwardingDeadline deadline)
	{
		grpc::Status status;
		chunks_->Finish(&status, this);
		(void)step_ends(deadline);
		return status;
	}
	void let_go()
	{
		is_let_go_ = true;
		context_.TryCancel();
	}
	[[nodiscard]] bool is_late() const
	{
		return is_late_;
	}
	// Whether a call that ended with `code` was certainly not executed, and may be retried.
	[[nodiscard]] bool was_left_alone(grpc::StatusCode code) const
	{
		return !is_late_ && !is_whole_ &&
		       (code == grpc::StatusCode::CANCELLED || code == grpc::StatusCode::UNAVAILABLE);
	}

private:
	bool step_ends(ForwardingDeadline deadline)
	{
		void *tag = nullptr;
		bool ok = false;
		if (queue_.AsyncNext(&tag, &ok, deadline) == grpc::CompletionQueue::TIMEOUT) {
			is_late_ = true;
			context_.TryCancel();
			(void)queue_.Next(&tag, &ok); // a cancelled step ends at once
			return false;
		}
		return ok;
	}

	const std::unique_ptr<v1::Hop::Stub> stub_; // keeps the channel
	grpc::CompletionQueue queue_;
	grpc::ClientContext context_;
	std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::HopRequestPiece, v1::HopReplyPiece>> chunks_;
	std::atomic<bool> is_let_go_ = false;
	bool is_late_ = false;
	bool is_whole_ = false; // the peer may have all of the request
};

} // namespace neuwerk::cluster
