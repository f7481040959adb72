// Converts roles to and from their names.
#include "cluster/pki/roles.h"

namespace neuwerk::cluster {

std::string_view name_of(Role role)
{
	switch (role) {
	case Role::voter:
		return "voter";
	case Role::data_plane:
		return "data_plane";
	case Role::relay:
		return "relay";
	}
	return "unknown";
}

std::optional<Role> role_of(std::string_view name)
{
	for (const Role role : {Role::voter, Role::data_plane, Role::relay})
		if (name == name_of(role))
			return role;
	return std::nullopt;
}

} // namespace neuwerk::cluster
