# classifier/diagram_slices.cpp: audit rules behind the deciding entry are forgotten
s/if (may_decide || (entry.in_audit_pass && !audited))/if (!decided)/
