# How a machine becomes a member.
nw_room(enrolment LINK nw_pki nw_lookup)
nw_threads(enrolment_test)
