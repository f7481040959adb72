# classifier/forest.h: only the entry before an audited deny asks the second pass
s/is_before_audit_deny |= /is_before_audit_deny = /
