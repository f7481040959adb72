// Maps join messages and statuses to those of gRPC.
#include "cluster/enrolment/join_messages.h"

namespace neuwerk::cluster {

namespace {

constexpr std::pair<JoinStatus, grpc::StatusCode> codes[] = {
	{JoinStatus::invalid_argument, grpc::StatusCode::INVALID_ARGUMENT},
	{JoinStatus::unauthenticated, grpc::StatusCode::UNAUTHENTICATED},
	{JoinStatus::permission_denied, grpc::StatusCode::PERMISSION_DENIED},
	{JoinStatus::already_exists, grpc::StatusCode::ALREADY_EXISTS},
	{JoinStatus::failed_precondition, grpc::StatusCode::FAILED_PRECONDITION},
	{JoinStatus::resource_exhausted, grpc::StatusCode::RESOURCE_EXHAUSTED},
	{JoinStatus::unavailable, grpc::StatusCode::UNAVAILABLE},
	{JoinStatus::unavailable, grpc::StatusCode::DEADLINE_EXCEEDED},
	{JoinStatus::unavailable, grpc::StatusCode::CANCELLED},
	{JoinStatus::internal, grpc::StatusCode::INTERNAL},
	{JoinStatus::forgotten, grpc::StatusCode::DATA_LOSS},
};

} // namespace

JoinRequest request_of(const v1::JoinRequest &message)
{
	return {
		.node_id = message.node_id(),
		.endpoint = message.endpoint(),
		.csr = message.csr(),
		.kid = message.kid(),
		.nonce = message.nonce(),
		.psk_hmac = message.psk_hmac(),
		.role = message.role(),
		.version = message.version(),
		.feature_level = message.feature_level(),
		.instance_id = message.instance_id(),
		.incarnation = message.incarnation(),
		.client_x25519 = message.client_x25519(),
		.timestamp_ms = message.timestamp_ms(),
	};
}

v1::JoinRequest message_of(const JoinRequest &request)
{
	v1::JoinRequest message;
	message.set_node_id(request.node_id);
	message.set_endpoint(request.endpoint);
	message.set_csr(request.csr);
	message.set_kid(request.kid);
	message.set_nonce(request.nonce);
	message.set_psk_hmac(request.psk_hmac);
	message.set_role(request.role);
	message.set_version(request.version);
	message.set_feature_level(request.feature_level);
	message.set_instance_id(request.instance_id);
	message.set_incarnation(request.incarnation);
	message.set_client_x25519(request.client_x25519);
	message.set_timestamp_ms(request.timestamp_ms);
	return message;
}

void fill(v1::JoinReply &message, const JoinReply &reply)
{
	message.set_encrypted_payload(reply.encrypted_payload);
	message.set_payload_nonce(reply.payload_nonce);
	message.set_response_hmac(reply.response_hmac);
	message.set_server_x25519(reply.server_x25519);
}

grpc::Status status_of(const JoinRefusal &refusal)
{
	for (const auto &[status, code] : codes)
		if (status == refusal.status)
			return {code, refusal.what};
	return {grpc::StatusCode::INTERNAL, refusal.what};
}

JoinAnswer answer_of(const grpc::Status &status, const v1::JoinReply &message)
{
	if (status.ok())
		return JoinReply{message.encrypted_payload(), message.payload_nonce(),
				 message.response_hmac(), message.server_x25519()};
	for (const auto &[ours, code] : codes)
		if (code == status.error_code())
			return std::unexpected(JoinRefusal{ours, status.error_message()});
	return std::unexpected(JoinRefusal{JoinStatus::internal, status.error_message()});
}

} // namespace neuwerk::cluster
