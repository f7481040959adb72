// Limits the memory of a large policy. Its document stays in the repository until it is needed, and its rules
// are packed while a large successor is parsed and compiled.
#include "daemon/control/policy_controller.h"

#include "base/heap.h"

#include <functional>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t large_document_bytes = 4 << 20;

std::size_t hash_of(std::string_view document)
{
	return std::hash<std::string_view>()(document);
}

} // namespace

Result<> PolicyController::load_document()
{
	if (!state_.record.document.empty())
		return {};
	return repository_->at(state_.record.revision).map([&](PolicyRecord &&record) {
		state_.record.document = std::move(record.document);
		state_.record.yaml = std::move(record.yaml);
	});
}

// A repository without edits may give a revision's number to another document, so there the document stays.
void PolicyController::unload_large_document()
{
	PolicyRecord &record = state_.record;
	if (record.document.size() < large_document_bytes || !repository_->takes_edits())
		return;
	if (!summary_ || summary_->revision != record.revision) {
		summary_ = {.revision = record.revision, .hash = hash_of(record.document), .size = {}};
		summary_->size.add(record.document);
	}
	std::string().swap(record.document);
}

void PolicyController::make_room_for(std::string_view document)
{
	if (!enforced_ || document.size() < large_document_bytes)
		return;
	enforced_->pack();
	give_back_after_refusal(document.size()); // Here it returns the memory of the rules.
}

// The current document is loaded when this returns true. One that cannot be read equals no other.
bool PolicyController::is_current_document(std::string_view document)
{
	const bool is_summarised =
		state_.record.document.empty() && summary_ && summary_->revision == state_.record.revision;
	if (is_summarised && summary_->hash != hash_of(document))
		return false;
	return load_document() && state_.record.document == document;
}

Result<policy::StoredSize> PolicyController::stored_size()
{
	const PolicyRecord &record = state_.record;
	if (record.delta.base != 0)
		return policy::StoredSize{record.delta.bytes, record.delta.values};
	if (record.document.empty() && summary_ && summary_->revision == record.revision)
		return summary_->size;
	return load_document().map([&] {
		policy::StoredSize size;
		size.add(record.document);
		return size;
	});
}

} // namespace neuwerk::daemon
