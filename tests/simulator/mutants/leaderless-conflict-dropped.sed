# userspace/cluster/leaderless/history.cpp: the losing policy of a conflict is dropped from the history
# found: leaderless_simulator_test
s/kept.insert({revision.id, revision.fallback});/if (i + 1 != revisions.size()) continue; &/
