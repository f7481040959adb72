// The head of a command in the log: whose proposal it is, little-endian.
#include "store/consensus/driver.h"
#include "store/consensus/little_endian.h"

namespace neuwerk::consensus {

namespace {

constexpr std::size_t node_bytes = 8, number_bytes = 4;

} // namespace

std::string encode_proposal(const ProposalId &id, std::string_view command)
{
	std::string data;
	data.reserve(proposal_id_bytes + command.size());
	put_little(data, id.node, node_bytes);
	put_little(data, id.run, number_bytes);
	put_little(data, id.number, number_bytes);
	data += command;
	return data;
}

ProposalId proposal_id_of(std::string_view data)
{
	return {little_at(data, 0, node_bytes),
		static_cast<std::uint32_t>(little_at(data, node_bytes, number_bytes)),
		static_cast<std::uint32_t>(little_at(data, node_bytes + number_bytes, number_bytes))};
}

} // namespace neuwerk::consensus
