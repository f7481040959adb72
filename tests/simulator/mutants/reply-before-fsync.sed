# userspace/store/consensus/driver.cpp: a follower's answers leave before its log is durable
# found: directed_test, 3 seeds
s/if (!ready.messages_wait)/if (true)/
