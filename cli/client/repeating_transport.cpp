// Retries a write until its outcome is known.
#include "client/repeating_transport.h"

#include "base/text.h"

#include <random>
#include <utility>

namespace neuwerk::cli {

namespace {

// 128 bits of the system's randomness, as hexadecimal digits.
std::string new_key()
{
	constexpr char digits[] = "0123456789abcdef";
	std::random_device source;
	std::string key;
	for (int i = 0; i < 4; i++)
		for (std::uint32_t word = source(), left = 8; left > 0; left--, word >>= 4)
			key += digits[word & 15];
	return key;
}

bool is_unsettled(const Response &response)
{
	return response.status == 502 || response.status == 504 ||
	       (response.status == 503 && !response.header("retry-after").empty());
}

class RepeatingTransport final : public Transport {
public:
	RepeatingTransport(std::unique_ptr<Transport> way, std::function<bool(std::chrono::seconds)> pause)
	    : way_(std::move(way)), pause_(std::move(pause))
	{
	}

	Result<Response> exchange(const Request &request) override
	{
		if (request.method == "GET")
			return way_->exchange(request);
		Request keyed = request;
		keyed.headers.emplace_back("Idempotency-Key", new_key());
		bool is_open = false; // whether the outcome is unknown
		for (int sent = 1;; sent++) {
			auto response = way_->exchange(keyed);
			is_open |= response ? is_unsettled(*response) : way_->was_cut_off();
			const bool is_settled = response ? !is_unsettled(*response) : !is_open;
			if (is_settled || sent == send_limit_count || !pause_(repeat_pause))
				return response;
		}
	}
	Result<Response> stream(const Request &request, const std::function<void()> &opened,
				const std::function<bool(std::string_view)> &take) override
	{
		return way_->stream(request, opened, take);
	}

private:
	const std::unique_ptr<Transport> way_;
	const std::function<bool(std::chrono::seconds)> pause_;
};

} // namespace

std::unique_ptr<Transport> repeating_transport(std::unique_ptr<Transport> way,
					       std::function<bool(std::chrono::seconds)> pause)
{
	return std::make_unique<RepeatingTransport>(std::move(way), std::move(pause));
}

} // namespace neuwerk::cli
