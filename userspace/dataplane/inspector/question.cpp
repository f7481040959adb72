// Encodes a message as a fixed header in host byte order, a short text and a certificate chain.
#include "dataplane/inspector/question.h"

#include "abi/verdict.h"

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t question_magic = 0x6e777131, answer_magic = 0x6e776131; // "nwq1" and "nwa1"
constexpr std::size_t text_limit_bytes = 255;

struct QuestionHeader {
	std::uint32_t magic, text_bytes;
	std::uint64_t id;
	nw_tuple tuple;
	std::int64_t allowed_s;
	std::uint8_t is_recheck, is_known, protocol, handshake, is_granted, zero[3];
};

struct AnswerHeader {
	std::uint32_t magic, text_bytes;
	std::uint64_t id;
	nw_tuple tuple;
	std::int64_t now_s;
	nw_decision decision;
	std::uint32_t generation;
	std::uint8_t step, reason, is_granted, zero;
};

template <typename Header>
std::string join_message(Header header, std::string_view text, std::string_view chain)
{
	static_assert(std::has_unique_object_representations_v<Header>);
	text = text.substr(0, text_limit_bytes);
	header.text_bytes = static_cast<std::uint32_t>(text.size());
	std::string message(reinterpret_cast<const char *>(&header), sizeof header);
	message.append(text);
	if (message.size() + chain.size() <= verdict_message_limit_bytes)
		message.append(chain);
	return message;
}

template <typename Header>
bool split_message(std::string_view message, std::uint32_t magic, Header &header, std::string &text,
		   std::string &chain)
{
	if (message.size() < sizeof header)
		return false;
	message.copy(reinterpret_cast<char *>(&header), sizeof header);
	message.remove_prefix(sizeof header);
	if (header.magic != magic || header.text_bytes > message.size())
		return false;
	text = message.substr(0, header.text_bytes);
	chain = message.substr(header.text_bytes);
	return true;
}

} // namespace

void TlsAnswer::complete(TlsMetadata &metadata) const
{
	metadata.is_granted |= is_granted;
	if (metadata.allowed_s == 0 || !probed_chain.empty())
		metadata.allowed_s = now_s;
	if (!probed_chain.empty()) {
		metadata.handshake = TlsMetadata::Handshake::probed;
		metadata.chain = probed_chain;
	}
}

std::string encode(const TlsQuestion &question)
{
	const TlsMetadata &metadata = question.metadata;
	return join_message(QuestionHeader{.magic = question_magic,
					   .id = question.id,
					   .tuple = question.tuple,
					   .allowed_s = metadata.allowed_s,
					   .is_recheck = question.is_recheck,
					   .is_known = metadata.is_known,
					   .protocol = static_cast<std::uint8_t>(metadata.protocol),
					   .handshake = static_cast<std::uint8_t>(metadata.handshake),
					   .is_granted = metadata.is_granted},
			    metadata.name, metadata.chain);
}

std::string encode(const TlsAnswer &answer)
{
	const inspection::Verdict &verdict = answer.verdict;
	return join_message(AnswerHeader{.magic = answer_magic,
					 .id = answer.id,
					 .tuple = answer.tuple,
					 .now_s = answer.now_s,
					 .decision = verdict.decision,
					 .generation = answer.generation,
					 .step = static_cast<std::uint8_t>(verdict.step),
					 .reason = static_cast<std::uint8_t>(verdict.reason),
					 .is_granted = answer.is_granted},
			    verdict.detail, answer.probed_chain);
}

std::optional<TlsQuestion> decode_question(std::string_view message)
{
	QuestionHeader header{};
	TlsMetadata metadata;
	if (!split_message(message, question_magic, header, metadata.name, metadata.chain))
		return {};
	metadata.is_known = header.is_known != 0;
	metadata.protocol = static_cast<inspection::Protocol>(header.protocol);
	metadata.handshake = static_cast<TlsMetadata::Handshake>(header.handshake);
	metadata.is_granted = header.is_granted != 0;
	metadata.allowed_s = header.allowed_s;
	if (metadata.protocol > inspection::Protocol::unreadable ||
	    metadata.handshake > TlsMetadata::Handshake::probed)
		return {};
	return TlsQuestion{header.id, header.tuple, header.is_recheck != 0, std::move(metadata)};
}

std::optional<TlsAnswer> decode_answer(std::string_view message)
{
	AnswerHeader header{};
	TlsAnswer answer;
	if (!split_message(message, answer_magic, header, answer.verdict.detail, answer.probed_chain) ||
	    header.decision.verdict >= NW_VERDICT_COUNT ||
	    header.reason >= std::size(inspection::reason_rows))
		return {};
	answer.id = header.id;
	answer.tuple = header.tuple;
	answer.verdict.step = static_cast<inspection::Verdict::Step>(header.step);
	answer.verdict.reason = static_cast<inspection::Reason>(header.reason);
	answer.verdict.decision = header.decision;
	answer.generation = header.generation;
	answer.is_granted = header.is_granted != 0;
	answer.now_s = header.now_s;
	return answer;
}

} // namespace neuwerk::dataplane
