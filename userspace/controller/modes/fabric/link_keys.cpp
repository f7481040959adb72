// Loads, changes and saves the shared keys of a Link.
#include "controller/modes/fabric/link.h"

#include "base/log.h"
#include "base/text.h"
#include "base/unix_time.h"
#include "cluster/fabric/keys.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// Applies the change to the member and, if that succeeds, to our copy of its ring.
Result<> apply_to(fabric::Fabric &member, const std::string &name, const v1::gossip::RingChange &change,
		  std::vector<std::string> &ring)
{
	const fabric::KeyId id =
		change.verb() == "add" ? fabric::id_of_key(change.shared_key(), name) : change.key_id();
	const auto key = std::ranges::find(
		ring, id, [&](const std::string &each) { return fabric::id_of_key(each, name); });
	if (change.verb() == "add")
		return member.add_key(change.shared_key()).transform([&](fabric::KeyId) {
			if (key == ring.end())
				ring.push_back(change.shared_key());
		});
	if (change.verb() == "use")
		return member.use_key(id).transform([&] { std::rotate(ring.begin(), key, key + 1); });
	if (change.verb() != "remove")
		return fail(ErrorKind::invalid_argument, "this release knows no such change of keys");
	return key == ring.end() ? Result<>() : member.remove_key(id).transform([&] { ring.erase(key); });
}

} // namespace

std::string Link::key_path(std::string_view kind) const
{
	return text(options_.directory, '/', config().name, '.', kind, ".key");
}

Result<std::vector<std::string>> Link::load_keys()
{
	if (!keys_) {
		const SecretSources &secrets = options_.secrets;
		keys_ = NW_TRY(SharedKeys::load(secrets, config(), key_path("ring")));
		const auto last =
			secrets.files.read(key_path("last")).and_then([&](const std::string &envelope) {
				return crypto::unseal(secrets.sealing, envelope);
			});
		previous_.emplace(config(), last.value_or(""), keys_->ring, unix_ms(), seed_source_.name);
		if (last != previous_->to_saved(keys_->ring))
			save_last_keys();
		trust_.note_ring(keys_->ring);
		if (trust_.has_example_key())
			log::error(text("fabric ", config().name, ": ", fabric::example_key_warning));
	}
	std::vector<std::string> keys = keys_->ring;
	if (!previous_->key().empty())
		keys.push_back(previous_->key());
	return keys;
}

void Link::save_last_keys() const
{
	const std::string sealed = crypto::seal(options_.secrets.sealing, previous_->to_saved(keys_->ring));
	if (const auto saved = write_whole(options_.secrets.files, key_path("last"), sealed); !saved)
		log::warning(text("fabric ", config().name, ": ", saved.error().what));
}

std::optional<fabric::KeyId> Link::previous_key_id() const
{
	const std::lock_guard ring_lock(ring_mutex_);
	if (!previous_ || previous_->key().empty())
		return std::nullopt;
	return fabric::id_of_key(previous_->key(), config().name);
}

void Link::retire_previous_key()
{
	const auto id = previous_key_id();
	if (!id)
		return;
	const std::lock_guard ring_lock(ring_mutex_);
	const fabric::KeyId primary = fabric::id_of_key(keys_->ring.front(), config().name);
	const auto needs_it = [&](const fabric::Member &member) {
		// A member that is down may be restarting, and its tokens need the previous key until it is
		// back.
		return (is_up(member) || !member.key_ids.empty()) &&
		       std::ranges::count(member.key_ids, primary) == 0;
	};
	const auto retire = [&](fabric::Fabric &own) -> Result<bool> {
		const fabric::Status status = own.status();
		const bool is_needed = status.up_count == 0 || !status.is_caught_up ||
				       std::ranges::any_of(own.members(), needs_it);
		return (!is_needed || previous_->is_expired(unix_ms())) && own.remove_key(*id);
	};
	if (previous_->key().empty() || !call(retire).value_or(false))
		return;
	previous_->forget();
	save_last_keys();
	log::info(text("fabric ", config().name, ": the previous key ", fabric::name_of_key(*id),
		       " is no longer accepted"));
}

Result<> Link::change_ring(const v1::gossip::RingChange &change)
{
	const std::lock_guard ring_lock(ring_mutex_);
	const auto apply = [&](fabric::Fabric &member) {
		std::vector<std::string> ring = keys_.value().ring;
		const bool names_previous =
			!previous_->key().empty() &&
			fabric::id_of_key(previous_->key(), config().name) == change.key_id();
		if (names_previous)
			ring.push_back(previous_->key());
		return apply_to(member, config().name, change, ring).transform([&] {
			keys_->ring = std::move(ring);
			if (names_previous)
				previous_->forget();
			trust_.note_ring(keys_->ring);
			member.set_about(trust_.about(member.members().front().public_key, options_.node_id));
		});
	};
	NW_TRY(call(apply));
	save_last_keys();
	return keys_->save(options_.secrets, key_path("ring"));
}

void Link::look_for_old_keys()
{
	std::unique_lock ring_lock(ring_mutex_);
	if (!keys_ || keys_->ring.front() == keys_->configured.front())
		return;
	const std::string primary = keys_->ring.front();
	ring_lock.unlock();
	const fabric::KeyId id = fabric::id_of_key(primary, config().name);
	for (const fabric::Member &member : members())
		if (member.state == fabric::MemberState::alive && !member.key_ids.empty() &&
		    std::ranges::count(member.key_ids, id) == 0 && trust_.is_accepted_by(member))
			options_.on_behind(*this, member.node, primary);
}

std::vector<std::string> Link::key_warnings() const
{
	std::vector<std::string> warnings;
	if (trust_.has_example_key())
		warnings.emplace_back(fabric::example_key_warning);
	if (const std::unique_lock ring_lock(ring_mutex_, std::try_to_lock); ring_lock && keys_) {
		if (!previous_->key().empty())
			warnings.push_back(
				text("this node accepts its previous key until all members have the new one, "
				     "for at most an hour; `neuwerkctl fabric key remove ",
				     fabric::name_of_key(fabric::id_of_key(previous_->key(), config().name)),
				     "` ends that now"));
		if (keys_->ring.front() != keys_->configured.front())
			warnings.emplace_back("its key was rotated: put the new one into the configuration, "
					      "for new nodes and lost disks");
	}
	if (has_literal_key(config()))
		warnings.emplace_back(
			"its key is in the configuration file in plain text: write <secrets.NAME> instead");
	return warnings;
}

} // namespace neuwerk::daemon
