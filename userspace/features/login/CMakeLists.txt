# Console login with single sign-on or a one-time link.
nw_component(login LINK nw_users nw_sso nw_host)
