# userspace/controller/policy/revision_writer.cpp: what another node has written is recorded, but not enforced
# found: 1 seeds
/^void RevisionWriter::repository_changed()/,/^}/s/if (is_enforced)/if (is_enforced || !deps_.is_leader())/
