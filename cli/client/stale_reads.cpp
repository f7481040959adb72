// Warns of stale responses, and retries reads with local consistency.
#include "client/stale_reads.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "client/requests.h"

#include <utility>

namespace neuwerk::cli {

namespace {

// docs/reference/api.md, "In a cluster"
constexpr std::string_view stale_header = "x-cluster-stale";

class OldAnswersTransport final : public Transport {
public:
	OldAnswersTransport(std::unique_ptr<Transport> way, std::function<void(std::string_view)> warn)
	    : way_(std::move(way)), warn_(std::move(warn))
	{
	}

	Result<Response> exchange(const Request &request) override
	{
		auto response = way_->exchange(request);
		bool is_old = response && response->header(stale_header) == "true";
		const bool may_be_old = request.method == "GET" && !request.path.contains("consistency=");
		if (response && may_be_old && cause_of(*response) == ErrorCause::no_leader) {
			Request local = request;
			local.path += text(!request.path.contains('?') ? '?' : '&', "consistency=local");
			auto own = way_->exchange(local);
			is_old = own && own->status >= 200 && own->status <= 299;
			if (is_old)
				response = std::move(own);
		}
		if (is_old && !std::exchange(is_said_, true))
			warn_(old_answer_notice);
		return response;
	}
	Result<Response> stream(const Request &request, const std::function<void()> &opened,
				const std::function<bool(std::string_view)> &take) override
	{
		return way_->stream(request, opened, take);
	}
	[[nodiscard]] bool was_cut_off() const override
	{
		return way_->was_cut_off();
	}

private:
	const std::unique_ptr<Transport> way_;
	const std::function<void(std::string_view)> warn_;
	bool is_said_ = false;
};

} // namespace

std::unique_ptr<Transport> old_answers_transport(std::unique_ptr<Transport> way,
						 std::function<void(std::string_view)> warn)
{
	return std::make_unique<OldAnswersTransport>(std::move(way), std::move(warn));
}

} // namespace neuwerk::cli
