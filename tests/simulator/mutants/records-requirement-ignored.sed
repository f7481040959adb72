# userspace/store/state/records.cpp: a write happens although its requirement does not hold
# found: 1 seeds
s/if (old->revision != operation.require().revision())/if (false)/
