// Adds the proxy's connections, and its heaviest and throttled sources, to what the poller reports.
#pragma once

#include "controller/supervision/poller_client.h"
#include "dataplane/events/flow_filter.h"

#include <algorithm>
#include <filesystem>
#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread. status() never waits for the proxy.
class PollerWithProxy final : public PollerLink {
public:
	PollerWithProxy(PollerLink &poller, std::string proxy_socket)
	    : poller_(poller), proxy_socket_(std::move(proxy_socket))
	{
	}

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

	// The limit and the deciders of `question` do not apply to proxied connections, which come last.
	[[nodiscard]] Result<> list_flows(const v1::ListFlowsRequest &question,
					  const std::function<bool(const v1::Flow &)> &take) override
	{
		bool wants_more = true;
		Result<> listed = poller_.list_flows(
			question, [&](const v1::Flow &flow) { return wants_more = take(flow); });
		const auto &states = question.states();
		if (!listed || !wants_more ||
		    (!states.empty() && std::ranges::count(states, dataplane::proxied_state) == 0))
			return listed;
		return list_proxied(question, take);
	}

private:
	static constexpr int list_limit_count = 10;
	using List = google::protobuf::RepeatedPtrField<v1::FlowUsage>;

	// A proxy that is not running has no connections.
	[[nodiscard]] Result<> list_proxied(v1::ListFlowsRequest question,
					    const std::function<bool(const v1::Flow &)> &take) const
	{
		if (std::error_code ignored; !std::filesystem::exists(proxy_socket_, ignored))
			return {};
		PollerClient proxy(proxy_socket_);
		if (!proxy.status())
			return {};
		question.clear_states();
		if (!proxy.list_flows(question, take))
			return fail(ErrorKind::unavailable,
				    "the proxy stopped while it listed its connections: try again");
		return {};
	}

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
	const std::string proxy_socket_;
	std::mutex mutex_;
	v1::AdmissionStatus proxy_;
};

} // namespace neuwerk::daemon
