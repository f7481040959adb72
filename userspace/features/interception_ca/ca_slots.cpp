// Maps the CAs of a rotation to records.
#include "features/interception_ca/ca_slots.h"

#include "store/records/records.h"

#include <algorithm>
#include <utility>

namespace neuwerk::interception {

namespace {

namespace key = records::key;

struct Slot {
	std::optional<StoredCa> CaSlots::*ca;
	std::string_view certificate, envelope;
};
constexpr Slot slot_table[] = {{&CaSlots::active, key::intercept_ca_certificate, key::intercept_ca_key},
			       {&CaSlots::next, key::next_intercept_ca, key::next_intercept_key},
			       {&CaSlots::previous, key::previous_intercept_ca, key::previous_intercept_key}};

using Records = std::vector<state::Record>;

const state::Record *find_record(const Records &records, std::string_view name)
{
	const auto found = std::ranges::find(records, name, &state::Record::key);
	return found == records.end() ? nullptr : &*found;
}

CaSlots slots_of(const Records &records)
{
	CaSlots slots;
	for (const Slot &slot : slot_table) {
		const auto *certificate = find_record(records, slot.certificate);
		const auto *envelope = find_record(records, slot.envelope);
		if (certificate && envelope)
			slots.*slot.ca = StoredCa{certificate->value, envelope->value};
	}
	return slots;
}

std::vector<state::Operation> operations_for(const CaSlots &slots, const Records &before)
{
	std::vector<state::Operation> operations;
	const auto set = [&](std::string_view name, const std::string *value) {
		const state::Record *old = find_record(before, name);
		operations.push_back(state::require(std::string(name), old ? old->revision : 0));
		operations.push_back(value ? state::put(std::string(name), *value)
					   : state::erase(std::string(name)));
	};
	for (const Slot &slot : slot_table) {
		const std::optional<StoredCa> &ca = slots.*slot.ca;
		set(slot.certificate, ca ? &ca->certificates_pem : nullptr);
		set(slot.envelope, ca ? &ca->key_envelope : nullptr);
	}
	return operations;
}

bool is_same_ca(const std::optional<StoredCa> &one, const StoredCa &other)
{
	return one && one->certificates_pem == other.certificates_pem;
}

bool has_key_of(const crypto::CaCertificate &certificate, std::string_view certificates_pem)
{
	const auto all = crypto::read_certificates(certificates_pem);
	return all &&
	       std::ranges::count(*all, certificate.public_key, &crypto::CaCertificate::public_key) != 0;
}

} // namespace

Result<StoredCa> StoredCa::seal(const crypto::Issued &ca, const crypto::SealingKey &sealing)
{
	return crypto::key_der_of_pem(ca.key_pem).transform([&](const std::string &der) {
		return StoredCa{ca.certificate_pem, crypto::seal(sealing, der)};
	});
}

Result<Authority> StoredCa::open(const crypto::SealingKey &sealing) const
{
	const auto der = NW_TRY(crypto::unseal(sealing, key_envelope));
	const auto pem = NW_TRY(crypto::key_pem_of_der(der));
	return Authority::read(certificates_pem, pem);
}

std::string StoredCa::fingerprint() const
{
	return crypto::to_hex(crypto::sha256(certificates_pem));
}

Result<CaSlots> CaSlots::read(const state::Store &store)
{
	const auto records = NW_TRY(store.list(key::intercept_ca));
	for (const Slot &slot : slot_table)
		if (!find_record(records, slot.certificate) != !find_record(records, slot.envelope))
			return fail(ErrorKind::corrupt, "tls intercept ca material is incomplete");
	return slots_of(records);
}

Result<CaSlots> CaSlots::change(state::Session &session, const std::function<Result<>(CaSlots &)> &edit)
{
	return state::optimistically("the interception CA", [&]() -> Result<std::optional<CaSlots>> {
		const auto records = NW_TRY(session.list(key::intercept_ca));
		CaSlots slots = slots_of(records);
		NW_TRY(edit(slots));
		return state::unless_lost(session.write(operations_for(slots, records)), slots);
	});
}

void CaSlots::replace(const StoredCa &ca)
{
	active = ca;
	for (std::optional<StoredCa> *other : {&next, &previous})
		if (is_same_ca(*other, ca))
			other->reset();
}

Result<> CaSlots::stage(const StoredCa &ca)
{
	if (!active)
		return fail(ErrorKind::conflict, "there is no CA to rotate: generate or import one first");
	if (is_same_ca(active, ca))
		return fail(ErrorKind::conflict, "this CA is already the active one");
	if (previous)
		return fail(ErrorKind::conflict,
			    "the last rotation is not finished: retire the previous CA first");
	if (next && !is_same_ca(next, ca)) // Clients may already trust it.
		return fail(ErrorKind::conflict,
			    "another CA is already staged: activate it, or cancel the rotation");
	next = ca;
	return {};
}

Result<> CaSlots::activate()
{
	if (!next)
		return fail(ErrorKind::conflict, "no CA is staged");
	previous = std::exchange(active, std::exchange(next, std::nullopt));
	return {};
}

Result<> CaSlots::roll_back()
{
	if (!previous)
		return fail(ErrorKind::conflict, "there is no previous CA");
	next = std::exchange(active, std::exchange(previous, std::nullopt));
	return {};
}

Result<> check_not_cluster_ca(const Authority &ca, const state::Store &store, std::string_view stream_ca_pem)
{
	const auto cluster_ca = NW_TRY(store.get(key::ca_certificate));
	const std::string cluster_pem = cluster_ca ? cluster_ca->value : "";
	if (has_key_of(ca.chain.front(), stream_ca_pem) ||
	    std::ranges::any_of(ca.chain, [&](const auto &each) { return has_key_of(each, cluster_pem); }))
		return fail(ErrorKind::invalid_argument, "this is the cluster CA, which authenticates nodes: "
							 "use a separate CA for interception");
	return {};
}

} // namespace neuwerk::interception
