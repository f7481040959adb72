# userspace/controller/policy/revision_writer.cpp: a policy replaces one that was heard of while it waited for its commit
# found: 32 seeds
/^Result<> RevisionWriter::store(/,/^}/s/repository->commit(before, next, confirmation)/repository->commit(current_.state, next, confirmation)/
