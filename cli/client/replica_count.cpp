// Reads the headers X-Neuwerk-Replicas and X-Neuwerk-Pending-At.
#include "client/replica_count.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

constexpr std::chrono::seconds members_timeout{10}; // of neuwerkd

class ReplicaCountTransport final : public Transport {
public:
	ReplicaCountTransport(std::unique_ptr<Transport> inner, bool waits_for_all, ReplicaCount &count)
	    : inner_(std::move(inner)), waits_for_all_(waits_for_all), count_(count)
	{
	}

	Result<Response> exchange(const Request &request) override
	{
		auto response = waits_for_all_ && request.method != "GET" ? inner_->exchange(waiting(request))
									  : inner_->exchange(request);
		std::string copies = response ? response->header("x-neuwerk-replicas") : "";
		if (const auto slash = copies.find('/'); slash != std::string::npos)
			count_ = {copies.replace(slash, 1, " of ") + " members have the write",
				  response->all("x-neuwerk-pending-at")};
		return response;
	}
	[[nodiscard]] bool was_cut_off() const override
	{
		return inner_->was_cut_off();
	}
	Result<Response> stream(const Request &request, const std::function<void()> &opened,
				const std::function<bool(std::string_view)> &take) override
	{
		return inner_->stream(request, opened, take);
	}

private:
	static Request waiting(Request request)
	{
		if (!request.path.contains("wait=required"))
			request.path += text(!request.path.contains('?') ? '?' : '&', "wait=required");
		request.patience += members_timeout;
		return request;
	}

	const std::unique_ptr<Transport> inner_;
	const bool waits_for_all_;
	ReplicaCount &count_;
};

} // namespace

std::unique_ptr<Transport> replica_count_transport(std::unique_ptr<Transport> inner, bool waits_for_all,
						   ReplicaCount &count)
{
	return std::make_unique<ReplicaCountTransport>(std::move(inner), waits_for_all, count);
}

std::string records_line(const Json &records)
{
	if (records["mode"].text() != "leaderless")
		return "";
	std::size_t current_count = 0;
	for (const Json &member : records["members"].items())
		current_count += member["current"].truth() ? 1 : 0;
	return text("records    leaderless: ", current_count, " of ", records["members"].items().size(),
		    " members have all writes\n");
}

} // namespace neuwerk::cli
