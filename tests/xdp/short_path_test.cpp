// Runs the same random frames through the XDP and tc programs with and without the short path, and compares
// the results.
//
// NW_SOAK sends fifteen million frames. A failure prints the seed of its round, and NW_SEED starts with that
// round.
#include "base/fd.h"
#include "dataplane/maps/bpf_info.h"
#include "properties/generate.h"
#include "random_traffic.h"

#include "abi/block.h"
#include "abi/event.h"
#include "abi/gateway.h"
#include "abi/verdict.h"
#include "generic.skel.h"
#include "neuwerk.skel.h"
#include "path/limit.h"

#include <bpf/bpf.h>
#include <doctest/doctest.h>
#include <linux/pkt_cls.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <bit>
#include <cstring>
#include <memory>
#include <utility>

namespace {

using namespace neuwerk;
using xdp_test::Frame, xdp_test::RandomTraffic;

constexpr std::size_t frames_per_round = 1000, segment_entries = RandomTraffic::entry_count / 2;
constexpr __u32 reject_node = 1;
constexpr __u32 checks_card_sum = 1 << 2; // BPF_F_TEST_SKB_CHECKSUM_COMPLETE of Linux 6.12

// One loaded program with maps of its own.
template <typename Skeleton>
class Program {
public:
	static constexpr bool is_tc = std::is_same_v<Skeleton, generic_bpf>;

	explicit Program(bool has_short_path, bool is_multi_buffer = false)
	{
		REQUIRE(object_);
		object_->rodata->nw_has_short_path = has_short_path;
		if constexpr (!is_tc)
			object_->rodata->nw_is_multi_buffer = is_multi_buffer;
		object_->rodata->nw_segment_bits = std::countr_zero(segment_entries);
		bpf_program__set_flags(program(), is_multi_buffer ? BPF_F_XDP_HAS_FRAGS : 0);
		bpf_map__set_max_entries(object_->maps.flow_table, segment_entries);
		bpf_map__set_max_entries(object_->maps.policy_nodes, 2);
		LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
		second_segment_ = Fd(bpf_map_create(BPF_MAP_TYPE_ARRAY, nullptr, sizeof(__u32),
						    sizeof(nw_flow_line), segment_entries, &options));
		bpf_map__set_inner_map_fd(object_->maps.flow_segments, dup(second_segment_.get()));
		REQUIRE(bpf_object__load(object_->obj) == 0);
		for (__u32 segment = 0; segment < 2; segment++)
			write(object_->maps.flow_segments, segment, segment_of(segment * segment_entries));
		write(object_->maps.policy_nodes, reject_node, std::array<__u8, sizeof(nw_policy_node)>{1});
		ring_.reset(
			ring_buffer__new(bpf_map__fd(object_->maps.events), append_event, &events_, nullptr));
		REQUIRE(ring_);
	}

	void install(const RandomTraffic &traffic)
	{
		write(object_->maps.config, 0U, traffic.config);
		write(object_->maps.policy_active, 0U, traffic.active);
		write(object_->maps.policy_decisions, 0U, traffic.decision);
		write(object_->maps.policy_nodes, 0U, traffic.families);
		write(object_->maps.ipv6_config, 0U, traffic.ipv6);
		write(object_->maps.gateway_policy, 0U,
		      nw_gateway_policy{.generation = traffic.active.generation,
					.flags = traffic.rejects ? __u32{NW_GATEWAY_REJECTS} : 0,
					.reject_node = reject_node});
		// A full bucket has a reject for each frame of the round, so no result depends on the time.
		const std::vector<__u64> full_buckets(static_cast<std::size_t>(libbpf_num_possible_cpus()));
		write(object_->maps.buckets, __u32{NW_BUCKET_REJECTS}, full_buckets.front());
		for (nw_block_key key{};
		     bpf_map_get_next_key(bpf_map__fd(object_->maps.blocks), nullptr, &key) == 0;)
			REQUIRE(bpf_map_delete_elem(bpf_map__fd(object_->maps.blocks), &key) == 0);
		write(object_->maps.blocks, nw_block_key{32, traffic.blocked_be}, ~__u64{0});
		for (__u32 index = 0; index < traffic.hops.size(); index++)
			write(object_->maps.next_hops, index, traffic.hops.at(index));
		__u32 word_index = NW_TAG_HEADER_WORDS;
		for (const __u64 word :
		     std::bit_cast<std::array<__u64, RandomTraffic::entry_count / NW_TAGS_PER_WORD>>(
			     traffic.tags))
			write(object_->maps.flow_tags, word_index++, word);
		for (__u32 index = 0; index < traffic.entries.size(); index++) {
			const __u32 key = index % segment_entries;
			REQUIRE(bpf_map_update_elem(segment_of(index), &key, &traffic.entries.at(index), 0) ==
				0);
		}
	}

	// Returns the action or a negative errno, and the frame as the program has left it.
	[[nodiscard]] std::pair<int, Frame> run(const Frame &frame, __u32 segment_bytes = 0,
						__u32 flags = 0) const
	{
		Frame after(frame.size());
		__sk_buff context{};
		context.gso_size = segment_bytes;
		LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = frame.data(), .data_out = after.data(),
			    .data_size_in = static_cast<__u32>(frame.size()),
			    .data_size_out = static_cast<__u32>(after.size()),
			    .ctx_in = is_tc ? &context : nullptr,
			    .ctx_size_in = is_tc ? __u32{sizeof context} : 0, .flags = flags);
		const int error = bpf_prog_test_run_opts(bpf_program__fd(program()), &options);
		REQUIRE((error == 0 || is_tc)); // The kernel makes no socket buffer of some truncated frames.
		return {error != 0 ? error : static_cast<int>(options.retval), std::move(after)};
	}

	// The two programs may stamp an entry in different ticks, so only the fact of the stamp is kept.
	[[nodiscard]] Frame entry(__u32 index, const nw_flow_line &installed) const
	{
		const __u32 key = index % segment_entries;
		nw_flow_line entry{};
		REQUIRE(bpf_map_lookup_elem(segment_of(index), &key, &entry) == 0);
		entry.last_seen_ticks = entry.last_seen_ticks != installed.last_seen_ticks;
		const auto bytes = std::bit_cast<std::array<std::uint8_t, sizeof(entry)>>(entry);
		return {bytes.begin(), bytes.end()};
	}

	// Returns packets and bytes.
	[[nodiscard]] std::pair<__u64, __u64> counted(__u32 verdict) const
	{
		std::vector<nw_verdict_count> cpus(static_cast<std::size_t>(libbpf_num_possible_cpus()));
		REQUIRE(bpf_map_lookup_elem(bpf_map__fd(object_->maps.verdicts), &verdict, cpus.data()) == 0);
		std::pair<__u64, __u64> sum;
		for (const nw_verdict_count &cpu : cpus)
			sum = {sum.first + cpu.packets, sum.second + cpu.bytes};
		return sum;
	}

	// Returns the events since the last call, without their times. No rate limit is set, so each packet
	// that counts for a finding has one.
	[[nodiscard]] Frame take_events()
	{
		REQUIRE(ring_buffer__consume(ring_.get()) >= 0);
		return std::exchange(events_, {});
	}

	// Returns how often the verifier has walked an instruction, on average.
	[[nodiscard]] double verifier_visits() const
	{
		return dataplane::info_of<bpf_prog_info>(bpf_program__fd(program())).verified_insns /
		       static_cast<double>(bpf_program__insn_cnt(program()));
	}

private:
	[[nodiscard]] bpf_program *program() const
	{
		return bpf_object__next_program(object_->obj, nullptr);
	}
	static int append_event(void *events, void *event, std::size_t bytes)
	{
		static_assert(offsetof(nw_event, time_ns) == 0);
		std::copy_n(static_cast<const __u8 *>(event) + sizeof(nw_event::time_ns),
			    bytes - sizeof(nw_event::time_ns),
			    std::back_inserter(*static_cast<Frame *>(events)));
		return 0;
	}
	[[nodiscard]] int segment_of(std::size_t index) const
	{
		return index < segment_entries ? bpf_map__fd(object_->maps.flow_table)
					       : second_segment_.get();
	}
	static void write(const bpf_map *map, const auto &key, const auto &value)
	{
		REQUIRE(bpf_map_update_elem(bpf_map__fd(map), &key, &value, 0) == 0);
	}

	std::unique_ptr<Skeleton, void (*)(Skeleton *)> object_{Skeleton::open(), Skeleton::destroy};
	Fd second_segment_;
	Frame events_;
	std::unique_ptr<ring_buffer, void (*)(ring_buffer *)> ring_{nullptr, ring_buffer__free};
};

// Returns whether the round had events.
bool compare_round(std::uint64_t seed, auto &both, auto &general)
{
	CAPTURE(seed);
	RandomTraffic traffic(seed);
	both.install(traffic);
	general.install(traffic);
	for (std::size_t number = 0; number < frames_per_round; number++) {
		const Frame frame = traffic.next_frame();
		CAPTURE(number);
		const __u32 segment_bytes = number % 8 == 0 ? number % 31 : 0;
		REQUIRE((both.run(frame, segment_bytes) == general.run(frame, segment_bytes)));
	}
	for (__u32 verdict = 0; verdict < NW_VERDICT_COUNT; verdict++) {
		CAPTURE(verdict);
		REQUIRE((both.counted(verdict) == general.counted(verdict)));
	}
	for (__u32 index = 0; index < traffic.entries.size(); index++) {
		CAPTURE(index);
		REQUIRE((both.entry(index, traffic.entries.at(index)) ==
			 general.entry(index, traffic.entries.at(index))));
	}
	const Frame events = both.take_events();
	REQUIRE((events == general.take_events()));
	return !events.empty();
}

template <typename Skeleton>
void compare_paths(bool is_multi_buffer, nw_verdict handover)
{
	libbpf_set_print(nullptr);
	const std::uint64_t round_count = secure_getenv("NW_SOAK") ? 5000 : 100;
	const std::uint64_t frame_count = round_count * frames_per_round;
	Program<Skeleton> both(true, is_multi_buffer), general(false, is_multi_buffer);
	const std::uint64_t first = properties::seed_of_the_run();
	std::uint64_t rounds_with_events = 0;
	for (std::uint64_t seed = first; seed < first + 2 * round_count; seed++)
		if ((seed % 2 == 1) == is_multi_buffer)
			rounds_with_events += compare_round(seed, both, general);
	CHECK(rounds_with_events > round_count / 4);
	const __u64 forwarded = both.counted(NW_VERDICT_forwarded_in_xdp).first;
	CHECK(forwarded > frame_count / 10);
	for (const nw_verdict verdict :
	     {NW_VERDICT_denied_by_rule, NW_VERDICT_dropped_malformed, NW_VERDICT_dropped_checksum,
	      NW_VERDICT_dropped_blocked, handover, NW_VERDICT_dropped_wrong_side,
	      NW_VERDICT_dropped_flow_denied, NW_VERDICT_dropped_martian, NW_VERDICT_passed_to_kernel})
		CHECK_MESSAGE(both.counted(verdict).first > 0, "no frame had the verdict ", verdict);
	MESSAGE(frame_count, " frames, of which ", forwarded, " were forwarded");
}

// Nothing reads the card's sum of such a packet.
bool lacks_udp_checksum(const Frame &frame)
{
	const auto *ip = reinterpret_cast<const nw_wire_ipv4 *>(&frame[NW_ETHERNET_BYTES]);
	return ip->protocol == NW_PROTOCOL_UDP &&
	       reinterpret_cast<const nw_wire_udp *>(ip + 1)->checksum_be == 0;
}

bool verifier_joins_paths()
{
	utsname system{};
	return uname(&system) == 0 && strverscmp(system.release, "7.3") >= 0;
}

} // namespace

// The verifier starts again if a joined state cannot prove an access. Its log at level 2 then shows that
// access before the words "after pass 0".
TEST_CASE("the verifier needs one pass" * doctest::skip(!verifier_joins_paths()))
{
	constexpr double visits_limit = 2.5; // One pass has about 2, and several have more than 4.
	CHECK(Program<neuwerk_bpf>(true).verifier_visits() < visits_limit);
	CHECK(Program<generic_bpf>(true).verifier_visits() < visits_limit);
}

TEST_CASE("the short path gives the same action, bytes, counters, events and entries as the general pipeline")
{
	for (const bool is_multi_buffer : {false, true})
		compare_paths<neuwerk_bpf>(is_multi_buffer, NW_VERDICT_dropped_no_poller);
}

TEST_CASE("the short path of generic mode equals its general pipeline, also for merged packets")
{
	compare_paths<generic_bpf>(false, NW_VERDICT_handed_to_poller);
}

// Faults of other translators: https://github.com/cilium/cilium/pull/16604,
// https://github.com/google/gvisor/pull/13526
TEST_CASE("generic mode writes the bytes of native mode, and keeps a card's sum of the packet valid")
{
	Program<neuwerk_bpf> native(true);
	Program<generic_bpf> generic(true);
	const __u32 flags = generic.run(Frame(64), 0, checks_card_sum).first == -EINVAL ? 0 : checks_card_sum;
	std::size_t compared_count = 0;
	for (std::uint64_t seed = 0; seed < 20; seed++) {
		RandomTraffic traffic(seed);
		native.install(traffic);
		generic.install(traffic);
		for (std::size_t number = 0; number < frames_per_round; number++) {
			const Frame frame = traffic.next_frame();
			const auto [action, expected] = native.run(frame);
			if (action != XDP_TX)
				continue;
			const auto result = generic.run(frame, 0, lacks_udp_checksum(frame) ? 0 : flags);
			REQUIRE_MESSAGE(result.first == TC_ACT_REDIRECT, seed, " ", number);
			REQUIRE_MESSAGE((result.second == expected), seed, " ", number);
			compared_count++;
		}
	}
	CHECK(compared_count > frames_per_round);
}
