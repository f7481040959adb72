// Adds the heaviest and the throttled sources of the proxy to the status of the poller.
#pragma once

#include "daemon/supervision/poller_client.h"

#include <algorithm>
#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread. It never waits for the proxy.
class PollerWithProxy final : public PollerLink {
public:
	explicit PollerWithProxy(PollerLink &poller) : poller_(poller) {}

	void set_proxy(v1::AdmissionStatus status)
	{
		const std::scoped_lock lock(mutex_);
		proxy_ = std::move(status);
	}

	[[nodiscard]] Result<v1::StatusReply> status() override
	{
		Result<v1::StatusReply> reply = poller_.status();
		if (!reply || !reply->has_admission())
			return reply;
		v1::AdmissionStatus &all = *reply->mutable_admission();
		const std::scoped_lock lock(mutex_);
		merge(*all.mutable_sources(), proxy_.sources(), &v1::FlowUsage::address);
		merge(*all.mutable_groups(), proxy_.groups(), &v1::FlowUsage::group);
		all.mutable_throttled()->MergeFrom(proxy_.throttled());
		return reply;
	}

	[[nodiscard]] Result<> list_flows(const v1::ListFlowsRequest &question,
					  const std::function<bool(const v1::Flow &)> &take) override
	{
		return poller_.list_flows(question, take);
	}

private:
	static constexpr int list_limit_count = 10;
	using List = google::protobuf::RepeatedPtrField<v1::FlowUsage>;

	static void merge(List &all, const List &more, auto key)
	{
		for (const v1::FlowUsage &added : more) {
			const auto same =
				std::find_if(all.begin(), all.end(), [&](const v1::FlowUsage &each) {
					return (each.*key)() == (added.*key)();
				});
			if (same == all.end())
				*all.Add() = added;
			else
				same->set_flows(same->flows() + added.flows());
		}
		std::sort(all.begin(), all.end(),
			  [](const auto &one, const auto &other) { return one.flows() > other.flows(); });
		while (all.size() > list_limit_count)
			all.RemoveLast();
	}

	PollerLink &poller_;
	std::mutex mutex_;
	v1::AdmissionStatus proxy_;
};

} // namespace neuwerk::daemon
