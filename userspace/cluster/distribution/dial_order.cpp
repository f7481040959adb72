// Implements the rounds and the backoff of a data plane's connection attempts.
#include "cluster/distribution/dial_order.h"

#include "base/text.h"
#include "cluster/distribution/bundle.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace neuwerk::distribution {

std::vector<std::string> in_rendezvous_order(std::vector<std::string> addresses, const std::string &node_id,
					     const RankOf &rank_of)
{
	constexpr double zero_weight = 0.001; // RFC 2782 gives weight 0 a very small chance.
	std::ranges::sort(addresses, {}, [&](const std::string &address) {
		const auto [priority, weight] = rank_of(address);
		const double draw =
			std::ldexp(static_cast<double>(hash_of(text(node_id, ' ', address))), -64);
		return std::pair(priority, -std::log(draw) / std::max<double>(weight, zero_weight));
	});
	return addresses;
}

DialOrder::DialOrder(std::string node_id, DialOptions options)
    : node_id_(std::move(node_id)), options_(std::move(options)),
      random_(hash_of(text(node_id_, ' ', options_.seed))), ceiling_(options_.retry_interval)
{
}

void DialOrder::begin_round(bool has_bundle)
{
	std::vector<std::string> parents =
		in_rendezvous_order(options_.parents(), node_id_, options_.rank_of);
	parent_count_ = parents.size();
	if (const auto lost = std::ranges::find(parents, std::exchange(lost_, "")); lost != parents.end())
		std::ranges::rotate(parents, lost + 1);
	if (!std::exchange(is_passing_over_, false))
		std::ranges::stable_sort(parents, {}, [&](const std::string &address) {
			return options_.rank_of(address).priority;
		});
	for (std::string &address : parents)
		round_.push_back({std::move(address), false});
	if (!has_bundle)
		for (std::string &address :
		     in_rendezvous_order(options_.neighbours, node_id_, options_.rank_of))
			round_.push_back({std::move(address), true});
}

std::optional<DialOrder::Target> DialOrder::next(Instant now, bool has_bundle)
{
	if (has_bundle)
		std::erase_if(round_, [](const Target &target) { return target.is_neighbour; });
	if (now < due_)
		return std::nullopt;
	if (round_.empty())
		begin_round(has_bundle);
	if (round_.empty()) {
		failed(now);
		return std::nullopt;
	}
	Target target = std::move(round_.front());
	round_.erase(round_.begin());
	return target;
}

void DialOrder::pause(Instant now, Duration at_most)
{
	due_ = now + Duration(std::uniform_int_distribution<Duration::rep>(0, at_most.count())(random_));
	ceiling_ = std::min({ceiling_ * 2, longest_pause, longest_pause_intervals * options_.retry_interval});
}

void DialOrder::reset_backoff()
{
	ceiling_ = options_.retry_interval;
	due_ = Instant::min();
}

void DialOrder::failed(Instant now)
{
	if (round_.empty())
		pause(now, ceiling_);
}

void DialOrder::lost(const std::string &address, Duration lasted, Instant now)
{
	if (lasted >= stable_stream)
		ceiling_ = options_.retry_interval;
	round_.clear();
	lost_ = address;
	is_passing_over_ = lasted < options_.retry_interval;
	const bool fails_over = has_choice() && lasted >= options_.retry_interval;
	pause(now, fails_over ? std::min(ceiling_, failover_spread) : ceiling_);
}

} // namespace neuwerk::distribution
