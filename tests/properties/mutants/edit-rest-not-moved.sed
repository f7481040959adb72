# classifier/draft.cpp: the diagram beside the trees keeps the orders of before
s/decision.audit_rule = orders_\[decision.audit_rule\];/decision.audit_rule = std::min<std::uint32_t>(decision.audit_rule, draft_.size());/
