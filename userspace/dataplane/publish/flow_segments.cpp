// Pins each segment and adds it to `flow_segments`. A segment is valid once flow_bits_made includes it.
#include "dataplane/publish/flow_segments.h"

#include "base/log.h"
#include "base/text.h"
#include "dataplane/maps/bpf_error.h"
#include "dataplane/maps/bpf_info.h"
#include "dataplane/publish/loader.h"
#include "path/line.h"

#include <bpf/bpf.h>

#include <bit>
#include <cerrno>
#include <fstream>

namespace neuwerk::dataplane {

namespace {

// Of the available memory, a doubling takes a third at most: the poller needs some, and so does a policy.
constexpr std::uint64_t spare_factor = 3;

// If the kernel does not report available memory, an excessive allocation simply fails.
std::uint64_t available_bytes()
{
	std::ifstream info("/proc/meminfo");
	std::uint64_t kib = 0;
	for (std::string word; info >> word;)
		if (word == "MemAvailable:" && info >> kib)
			return kib << 10;
	return UINT64_MAX;
}

} // namespace

FlowSegments::FlowSegments(std::string directory, const PinnedMaps &maps, const Sizes &sizes, Loader *loader)
    : directory_(std::move(directory)), maps_(maps), config_(*maps.config.as<nw_config>()), sizes_(sizes),
      loader_(loader), lines_(sizes.flow_lines)
{
}

Result<> FlowSegments::open()
{
	if (config_.flow_bits_made == 0) {
		config_.flow_line_mask = sizes_.flow_lines - 1;
		config_.flow_bits_made = static_cast<__u8>(std::countr_zero(sizes_.flow_lines));
	}
	while (lines_.lines().size() < std::size_t{1} << config_.flow_bits_made) {
		const std::string path = directory_ + "/" + segment_name(lines_.next_segment());
		const Fd segment(bpf_obj_get(path.c_str()));
		if (!segment)
			return fail(bpf_error_kind(errno),
				    text("cannot open ", path, ", a part of the flow table: ",
					 bpf_error(errno), "; `neuwerkd uninstall` drops the rest"));
		NW_TRY(add(segment.get()));
	}
	return {};
}

// Each update waits for running BPF programs, so an update that changes nothing is skipped.
Result<> FlowSegments::add(int segment)
{
	const std::uint32_t number = lines_.next_segment();
	std::uint32_t entered = 0;
	const bool is_entered = bpf_map_lookup_elem(maps_.flow_segments.fd(), &number, &entered) == 0 &&
				info_of<bpf_map_info>(segment).id == entered;
	if ((is_entered || bpf_map_update_elem(maps_.flow_segments.fd(), &number, &segment, BPF_ANY) == 0) &&
	    lines_.append(segment))
		return {};
	return fail(bpf_error_kind(errno), text("cannot use ", segment_name(number), ": ", bpf_error(errno)));
}

Result<> FlowSegments::double_table()
{
	const std::uint64_t count = std::uint64_t{2} << config_.flow_bits_made;
	const std::uint64_t bytes = (count - lines_.lines().size()) * sizeof(nw_flow_line),
			    available = available_bytes();
	if (available / spare_factor < bytes)
		return fail(ErrorKind::resource_exhausted, text("that takes ", bytes >> 20, " MiB, and only ",
								available >> 20, " are available"));
	while (lines_.lines().size() < count) {
		NW_TRY(ask_loader(loader_, helper::CreateFlowSegment{lines_.next_segment()}));
		const Map segment = NW_TRY(Map::open(directory_ + "/" + segment_name(lines_.next_segment())));
		NW_TRY(add(segment.fd()));
	}
	log::info(text("the flow table grows to ", count, " lines"));
	nw_publish(&config_.flow_bits_made, static_cast<__u8>(config_.flow_bits_made + 1));
	return {};
}

void FlowSegments::tend()
{
	if (doubling_.valid()) {
		if (doubling_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
			return;
		const Result<> doubled = doubling_.get();
		if (!doubled && !has_failed_)
			log::warning("the flow table cannot grow: " + doubled.error().what);
		has_failed_ = !doubled;
		calls_left_ = doubled ? 0 : calls_between_tries;
	}
	const std::uint64_t most = std::min<std::uint64_t>(sizes_.flow_lines_max, lines_.room().size());
	if (calls_left_ > 0)
		calls_left_--;
	else if (nw_load(&config_.flow_bits_wanted) > config_.flow_bits_made &&
		 std::uint64_t{2} << config_.flow_bits_made <= most)
		doubling_ = std::async(std::launch::async, [this] { return double_table(); });
}

std::span<const nw_flow_line> FlowSegments::lines() const
{
	const std::span<const nw_flow_line> all = lines_.lines();
	return all.first(
		std::min<std::size_t>(all.size(), nw_load(&config_.flow_line_mask) + std::size_t{1}));
}

} // namespace neuwerk::dataplane
