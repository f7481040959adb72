// Answers questions about an unloaded document from its hash and size where it can.
#include "controller/policy/current_document.h"

#include <functional>
#include <utility>

namespace neuwerk::daemon {

namespace {

std::size_t hash_of(std::string_view document)
{
	return std::hash<std::string_view>()(document);
}

policy::StoredSize stored_size_of(std::string_view document)
{
	policy::StoredSize size;
	size.add(document);
	return size;
}

} // namespace

const CurrentDocument::Summary *CurrentDocument::summary() const
{
	return summary_ && summary_->revision == record_.revision ? &*summary_ : nullptr;
}

void CurrentDocument::forget_summary()
{
	summary_.reset();
}

Result<> CurrentDocument::load()
{
	if (!record_.document.empty())
		return {};
	return repository_->at(record_.revision).transform([&](api::PolicyRecord &&stored) {
		record_.document = std::move(stored.document);
		record_.yaml = std::move(stored.yaml);
	});
}

// A repository without edits may give a revision's number to another document, so there the document stays.
void CurrentDocument::unload_if_large()
{
	if (record_.document.size() < large_document_bytes || !repository_->takes_edits())
		return;
	if (!summary())
		summary_ = {record_.revision, hash_of(record_.document), stored_size_of(record_.document)};
	std::string().swap(record_.document);
}

bool CurrentDocument::equals(std::string_view document)
{
	if (record_.document.empty() && summary() && summary()->hash != hash_of(document))
		return false;
	return load() && record_.document == document;
}

Result<policy::StoredSize> CurrentDocument::stored_size()
{
	if (record_.delta.base != 0)
		return policy::StoredSize{record_.delta.bytes, record_.delta.values};
	if (record_.document.empty() && summary())
		return summary()->size;
	return load().transform([&] { return stored_size_of(record_.document); });
}

} // namespace neuwerk::daemon
