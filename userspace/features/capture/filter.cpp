// Implements filter.h with libpcap.
#include "features/capture/filter.h"

#include "base/printable.h"
#include "base/text.h"

#include <pcap/pcap.h>

#include <memory>

namespace neuwerk::capture {

namespace {

constexpr std::uint32_t first_metadata_offset = 0xfffff000; // SKF_AD_OFF

std::unexpected<Error> invalid_filter(std::string_view reason)
{
	return fail(ErrorKind::invalid_argument, "invalid filter: " + printable(reason));
}

Result<nw_filter> copy_program(const bpf_program &program)
{
	if (program.bf_len > NW_FILTER_LIMIT)
		return invalid_filter(text("it needs ", program.bf_len, " instructions, and the limit is ",
					   int{NW_FILTER_LIMIT}));
	nw_filter filter{};
	for (unsigned i = 0; i < program.bf_len; i++) {
		const auto [code, if_true, if_false, constant] = program.bf_insns[i];
		const bool reads_frame =
			BPF_CLASS(code) == BPF_LD && (BPF_MODE(code) == BPF_ABS || BPF_MODE(code) == BPF_IND);
		if (reads_frame && constant >= first_metadata_offset)
			return invalid_filter("inbound, outbound and ifindex are not supported");
		if (reads_frame && constant >= NW_CAPTURE_HEAD_BYTES)
			return invalid_filter(text("it can read only the first ", int{NW_CAPTURE_HEAD_BYTES},
						   " bytes of a frame"));
		filter.instruction[i] = {code, if_true, if_false, constant};
	}
	return filter;
}

} // namespace

Result<nw_filter> compile_filter(const std::string &expression)
{
	if (expression.size() > expression_limit_bytes)
		return invalid_filter(text("it is longer than ", expression_limit_bytes, " bytes"));
	if (expression.contains('\0'))
		return invalid_filter("it contains a null byte");
	const std::unique_ptr<pcap_t, void (*)(pcap_t *)> compiler(
		pcap_open_dead(DLT_EN10MB, NW_CAPTURE_FRAME_BYTES), pcap_close);
	if (!compiler)
		return fail(ErrorKind::resource_exhausted, "cannot compile the filter: out of memory");
	bpf_program program{};
	if (pcap_compile(compiler.get(), &program, expression.c_str(), 1, PCAP_NETMASK_UNKNOWN) != 0)
		return invalid_filter(pcap_geterr(compiler.get()));
	auto filter = copy_program(program);
	pcap_freecode(&program);
	return filter;
}

} // namespace neuwerk::capture
