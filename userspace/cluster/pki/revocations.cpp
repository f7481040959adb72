// Implements revocation records, and the in-memory set that handshakes check.
#include "cluster/pki/revocations.h"

#include "base/json_fields.h"
#include "base/text.h"

namespace neuwerk::cluster {

namespace {

std::string_view serial_of(std::string_view record_key)
{
	return record_key.substr(key::revoked.size());
}

} // namespace

state::Operation revoke(const Revocation &revocation)
{
	return state::put(text(key::revoked, revocation.serial),
			  json_fields::Writer()
				  .set("node_id", revocation.node_id)
				  .set("reason", revocation.reason)
				  .set("revoked_ms", revocation.revoked_ms)
				  .set("not_after_s", revocation.not_after_s)
				  .json());
}

Result<Revocation> revocation_of(const state::Record &record)
{
	json_fields::Reader fields(record.value, text("revocation: ", record.key));
	Revocation revocation{std::string(serial_of(record.key)), fields.text("node_id"),
			      fields.text("reason"), fields.number("revoked_ms"),
			      fields.number("not_after_s")};
	NW_TRY(fields.check());
	return revocation;
}

std::vector<state::Operation> plan_prune(const std::vector<state::Record> &records, std::int64_t now_s)
{
	std::vector<state::Operation> operations;
	for (const auto &record : records) {
		const auto revocation = revocation_of(record);
		if (revocation && revocation->not_after_s + revocation_grace_s < now_s)
			operations.push_back(state::erase(record.key));
	}
	return operations;
}

void RevokedSerials::load(const std::vector<state::Record> &records)
{
	const std::scoped_lock lock(mutex_);
	serials_.clear();
	for (const auto &record : records)
		serials_.emplace(serial_of(record.key));
}

void RevokedSerials::apply(const std::vector<state::Change> &changes)
{
	const std::scoped_lock lock(mutex_);
	for (const auto &change : changes) {
		if (!change.key.starts_with(key::revoked))
			continue;
		if (change.value)
			serials_.emplace(serial_of(change.key));
		else
			serials_.erase(std::string(serial_of(change.key)));
	}
}

bool RevokedSerials::contains(std::string_view serial) const
{
	const std::scoped_lock lock(mutex_);
	return serials_.contains(serial);
}

} // namespace neuwerk::cluster
