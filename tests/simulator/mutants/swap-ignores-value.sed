# tests/simulator/register_machine.cpp: a compare-and-swap ignores the current value
# found: 1 seeds
s/if (\*value != request.expected)/if (false)/
