// Rotates the shared key of a fabric. Each step goes to every member that is up, and can be repeated.
#pragma once

#include "controller/modes/fabric/direct_messages.h"
#include "controller/modes/fabric/links.h"

namespace neuwerk::daemon {

// Safe from every thread.
class KeyRotation {
public:
	struct Step {
		fabric::KeyId key_id;
		std::size_t member_count;
		std::vector<std::string> warnings;
	};

	KeyRotation(const Links &links, DirectMessages &messages);

	// `verb` is add, use or remove. `key` is the key itself for add, and its id otherwise.
	[[nodiscard]] Result<Step> change_ring(const std::string &fabric, const std::string &verb,
					       const std::string &key);
	// Updates a member that has missed a rotation.
	void send_primary(Link &link, fabric::NodeId member, const std::string &primary);

private:
	const Links &links_;
	DirectMessages &messages_;
};

} // namespace neuwerk::daemon
