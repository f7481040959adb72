# Tells every node the name, the drain and the common settings of each member.
nw_component(member_reports LINK nw_balancer)
