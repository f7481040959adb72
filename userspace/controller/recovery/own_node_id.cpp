// Reads or generates <state>/node_id.
#include "controller/recovery/own_node_id.h"

#include "base/log.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

bool is_cut_off(const std::string &content)
{
	return holds_nothing(content) || (content.size() < 36 && std::ranges::all_of(content, [](char c) {
						  return c == '-' || hex_digit(c) >= 0;
					  }));
}

} // namespace

Result<std::string> load_or_generate_node_id(Files &files, const std::string &path)
{
	auto stored = files.read(path);
	if (!stored && stored.error().kind != ErrorKind::not_found)
		return stored;
	if (stored) {
		const std::string written = stored->substr(0, stored->find_last_not_of(" \t\r\n") + 1);
		if (auto id = crypto::canonical_uuid(written))
			return std::move(*id);
		if (!is_cut_off(written))
			return fail(ErrorKind::corrupt, text(path, ": not a UUID: remove it for a new one"));
		log::warning(text(path, ": empty or cut off, as after a crash: this node gets a new id"));
	}
	std::string generated = crypto::random_uuid();
	NW_TRY(write_whole(files, path, generated + '\n'));
	return generated;
}

} // namespace neuwerk::daemon
