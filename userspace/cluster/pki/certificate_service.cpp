// Implements certificate renewal on the store, and its gRPC service.
#include "cluster/pki/certificate_service.h"

#include "base/error_codes.h"
#include "cluster/pki/authority.h"
#include "cluster/pki/certificate_renewal.h"
#include "cluster/pki/grpc_answers.h"

#include "neuwerk/v1/join.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>

namespace neuwerk::cluster {

namespace {

class CertificateService final : public v1::NodeCertificates::Service {
public:
	explicit CertificateService(RenewalHandler handler) : handler_(std::move(handler)) {}

	grpc::Status Renew(grpc::ServerContext *context, const v1::RenewRequest *request,
			   v1::RenewReply *reply) override
	{
		const std::string certificate = peer_certificate_of(*context);
		if (certificate.empty())
			return {grpc::StatusCode::UNAUTHENTICATED,
				"certificate renewal: the connection has no client certificate"};
		const auto renewed = handler_(certificate, request->csr());
		if (!renewed)
			return status_of(renewed.error());
		reply->set_certificate(renewed->certificate_pem);
		reply->set_ca(renewed->ca_pem);
		return grpc::Status::OK;
	}

private:
	const RenewalHandler handler_;
};

struct Signed {
	std::string node_id;
	RenewedCertificate certificate;
	std::vector<state::Operation> operations;
};

Result<Signed> sign(LeaderRecords &records, const std::function<Result<RootKey>()> &root_key,
		    std::string_view peer_certificate_pem, std::string_view csr, std::int64_t now_s,
		    std::int64_t life_s)
{
	const auto peer = NW_TRY(crypto::certificate_facts(peer_certificate_pem));
	const auto subject = NW_TRY(subject_of(peer));
	const auto record = records.get(node_key(subject.node_id));
	const auto revoked = records.get(std::string(key::revoked) + peer.serial);
	if (!record || !revoked)
		return std::unexpected(record ? revoked.error() : record.error());
	if (!*record)
		return fail(ErrorKind::not_found,
			    "certificate renewal: node " + subject.node_id + " is not of this cluster");
	const auto authority = NW_TRY(open_authority(records, root_key));
	auto renewal =
		NW_TRY(plan_renewal(authority.ca, peer, **record, revoked->has_value(), csr, now_s, life_s));
	renewal.operations.push_back(authority.unchanged);
	return Signed{subject.node_id,
		      {std::move(renewal.certificate_pem), authority.ca.certificate_pem},
		      std::move(renewal.operations)};
}

} // namespace

Result<RenewedCertificate> renew_certificate(LeaderRecords &records,
					     const std::function<Result<RootKey>()> &root_key,
					     std::string_view peer_certificate_pem, std::string_view csr,
					     std::int64_t now_s, std::int64_t life_s)
{
	auto signed_now = NW_TRY(sign(records, root_key, peer_certificate_pem, csr, now_s, life_s));
	const std::string &node_id = signed_now.node_id;
	auto written = records.write({std::move(signed_now.operations), "renewal:" + node_id});
	if (!written && written.error().kind == ErrorKind::conflict)
		return fail(ErrorKind::unavailable, "certificate renewal: node " + node_id +
							    " or the CA changed meanwhile: try again");
	if (!written)
		return std::unexpected(std::move(written.error()));
	return std::move(signed_now.certificate);
}

Result<RenewedCertificate> issue_own_certificate(LeaderRecords &records,
						 const std::function<Result<RootKey>()> &root_key,
						 std::string_view own_certificate_pem, std::string_view csr,
						 std::int64_t now_s, std::int64_t life_s)
{
	const auto own = NW_TRY(crypto::certificate_facts(own_certificate_pem));
	// If the old certificate is not yet valid, this clock may be behind. Keep the old expiry, so that
	// peers accept the new one too.
	const auto &validity = own.leaf.validity;
	const std::int64_t own_s =
		validity.from_s > now_s ? validity.until_s - now_s : std::min(life_s, own_life_s);
	auto signed_now = NW_TRY(sign(records, root_key, own_certificate_pem, csr, now_s, own_s));
	return std::move(signed_now.certificate);
}

std::shared_ptr<grpc::Service> make_certificate_service(RenewalHandler handler)
{
	return std::make_shared<CertificateService>(std::move(handler));
}

Result<RenewedCertificate> call_renewal(const std::shared_ptr<grpc::ChannelInterface> &leader,
					const std::string &csr)
{
	grpc::ClientContext context;
	context.set_deadline(std::chrono::system_clock::now() + renewal_timeout);
	v1::RenewRequest request;
	request.set_csr(csr);
	v1::RenewReply reply;
	const auto status = v1::NodeCertificates::NewStub(leader)->Renew(&context, request, &reply);
	if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED)
		return fail(ErrorKind::unavailable, "certificate renewal: the leader did not answer in time");
	if (!status.ok())
		return fail(kind_of_grpc_code(status.error_code()), status.error_message());
	return RenewedCertificate{reply.certificate(), reply.ca()};
}

} // namespace neuwerk::cluster
