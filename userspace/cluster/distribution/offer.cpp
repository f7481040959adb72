// Selects the form of a bundle that a node needs.
#include "cluster/distribution/offer.h"

namespace neuwerk::distribution {

Payload::Payload(const Bundle &bundle) : manifest_(bundle.manifest)
{
	v1::ControlMessage message;
	const auto frame = [&] { return std::make_shared<const std::string>(message.SerializeAsString()); };
	*message.mutable_bundle() = bundle.wire;
	with_compiled_ = frame();
	message.mutable_bundle()->clear_compiled();
	with_document_ = bundle.wire.compiled().empty() ? with_compiled_ : frame();
	message.mutable_bundle()->clear_document();
	manifest_only_ = frame();
}

Frame Payload::frame_for(const v1::FleetNode &node) const
{
	const v1::Report &report = node.report();
	const auto age = order(manifest_.release(), report.release());
	if (age < 0)
		return nullptr;
	if (report.release().hash() != manifest_.release().hash())
		return node.node().compiled_for() == manifest_.compiled_for() ? with_compiled_
									      : with_document_;
	// A relay's bundle must not expire while the policy is current.
	const bool renews = node.node().is_relay() && manifest_.valid_until_ms() > report.valid_until_ms();
	const bool confirms = report.awaits_confirmation() && manifest_.confirm_by_ms() == 0;
	return age > 0 || renews || confirms ? manifest_only_ : nullptr;
}

} // namespace neuwerk::distribution
