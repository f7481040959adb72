# userspace/controller/policy/revision_writer.cpp: a write replaces a revision that arrived while it waited for its commit
# found: 32 seeds
/^Result<> RevisionWriter::store(/,/^}/s/repository->commit(before, next, confirmation)/repository->commit(current_.state, next, confirmation)/
