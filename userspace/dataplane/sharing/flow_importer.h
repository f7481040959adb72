// Installs the peer's flows under this node's policy, and decides between flows with the same tuple.
//
// A record waits while its grant, its policy, a next hop or the proxy's verdict may still arrive.
#pragma once

#include "dataplane/inspector/tuple_map.h"
#include "dataplane/sharing/flow_sender.h"

#include <map>

namespace neuwerk::dataplane {

class FlowImporter {
public:
	static constexpr std::size_t waiting_limit_bytes = 32 << 20;
	static constexpr std::uint64_t wait_limit_ns = 5'000'000'000;
	static constexpr int retries_per_round = 256;
	// Two nodes compare their idle times with this tolerance.
	static constexpr std::uint32_t idle_margin_ticks = 3;

	FlowImporter(SharedTable &table, FlowSender &sender);

	void put(const v1::SharedFlow &message, std::uint64_t now_ns);
	void end(const v1::SharedFlow &message, bool is_active, std::uint64_t now_ns);
	void on_answer(const TlsAnswer &answer, std::uint64_t now_ns);
	void retry(std::uint64_t now_ns);

	[[nodiscard]] std::uint64_t next_due_ns() const
	{
		return retries_.empty() ? UINT64_MAX : retries_.begin()->first;
	}
	[[nodiscard]] bool is_full() const
	{
		return waiting_bytes_ >= waiting_limit_bytes;
	}
	[[nodiscard]] bool is_removing() const // a flow that the peer has ended or replaced
	{
		return is_removing_;
	}

private:
	using Retries = std::multimap<std::uint64_t, nw_tuple>;
	struct Import {
		FlowRecord record;
		std::uint32_t lease;
		std::uint64_t since_ns;
		// The question to the proxy, and its answer.
		std::uint64_t question_id = 0;
		std::uint32_t asked_version = 0;
		std::optional<bool> is_allowed = {};
		Retries::iterator retry = {};
	};

	void attempt(Import import, std::uint64_t now_ns);
	// Returns what prevents it, or an empty text if nothing is left to do.
	[[nodiscard]] std::string_view install(Import &import, std::uint64_t now_ns);
	[[nodiscard]] bool keeps_local(std::uint32_t index, const Import &import, std::uint64_t now_ns);
	[[nodiscard]] bool is_allowed_by_proxy(Import &import, std::uint32_t version, std::uint64_t now_ns);
	std::optional<Import> take_waiting(const nw_tuple &tuple);
	void remove(std::uint32_t index, std::uint64_t now_ns);
	void refuse(std::string_view why);

	SharedTable &table_;
	FlowSender &sender_;
	TupleMap<Import> waiting_;
	Retries retries_;
	std::size_t waiting_bytes_ = 0;
	bool is_removing_ = false;
};

} // namespace neuwerk::dataplane
