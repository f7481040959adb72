// Compares a user's subject, groups and email domain with the provider's lists.
#include "features/login/sso/role_mapping.h"

#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::sso {

namespace {

using Names = std::vector<std::string>;
constexpr std::size_t subject_limit_bytes = 255, display_name_limit_bytes = 128;

std::string_view email_claim_of(const SsoProvider &provider)
{
	return provider.email_claim ? trimmed(provider.email_claim) : "email";
}

std::string_view groups_claim_of(const SsoProvider &provider)
{
	return provider.groups_claim ? trimmed(provider.groups_claim) : "groups";
}

bool is_email_the_subject(const SsoProvider &provider)
{
	return trimmed(provider.subject_claim) == "email" ||
	       trimmed(provider.subject_claim) == email_claim_of(provider);
}

// Ignores case and one leading `prefix`. Keycloak writes a top-level group as "/admins".
bool lists_any(const Names &list, const Names &names, char prefix)
{
	const auto normalised = [prefix](std::string_view name) {
		return lower(name.substr(name.starts_with(prefix) ? 1 : 0));
	};
	return std::ranges::any_of(list, [&](const std::string &entry) {
		const std::string wanted = normalised(trimmed(entry));
		return !wanted.empty() && std::ranges::count(names, wanted, normalised) != 0;
	});
}

// Returns "" if the address is verified.
std::string_view why_unverified(const SsoProvider &provider, const Claims &claims, const std::string &email)
{
	if (provider.trusts_unverified_email)
		return "";
	if (claim_text(claims, "email_verified") != "true")
		return "the provider did not send email_verified: true";
	if (lower(claim_text(claims, "email")) != email)
		return "email_verified applies only to the claim email";
	// A former employee keeps a private Google account that was registered with a company address.
	if (api::is_google(provider) && !find_claim(claims, "hd") && !email.ends_with("@gmail.com"))
		return "the account belongs to no Google Workspace (claim hd)";
	return "";
}

std::string_view role_by_subject_or_group(const SsoProvider &provider, const Claims &claims,
					  std::string_view subject)
{
	const auto is_subject = [&](const std::string &entry) { return trimmed(entry) == subject; };
	if (std::ranges::any_of(provider.admin_subjects, is_subject))
		return "admin";
	if (std::ranges::any_of(provider.readonly_subjects, is_subject))
		return "readonly";
	const Names groups = claim_list(claims, groups_claim_of(provider));
	if (lists_any(provider.admin_groups, groups, '/'))
		return "admin";
	return lists_any(provider.readonly_groups, groups, '/') ? "readonly" : "";
}

Outcome<std::string_view> role_of(const SsoProvider &provider, const Claims &claims, std::string_view subject)
{
	const std::string email = lower(claim_text(claims, email_claim_of(provider)));
	const auto is_in = [&](const Names &domains) {
		const std::size_t at = email.rfind('@');
		return at != std::string::npos && lists_any(domains, {email.substr(at)}, '@');
	};
	const bool is_restricted = !provider.allowed_email_domains.empty();
	if (is_restricted && !is_in(provider.allowed_email_domains))
		return refuse(403, "email_domain_denied", "email domain not allowed", displayed(claims));
	const std::string_view role = role_by_subject_or_group(provider, claims, subject);
	const bool is_by_domain = role.empty() && (is_in(provider.admin_email_domains) ||
						   is_in(provider.readonly_email_domains));
	if (const std::string_view why = why_unverified(provider, claims, email);
	    !why.empty() && (is_restricted || is_by_domain || is_email_the_subject(provider)))
		return refuse(403, "email_unverified", text("email address not verified: ", why),
			      displayed(claims));
	if (!role.empty())
		return role;
	if (!is_by_domain && api::requires_mapping(provider))
		return refuse(403, "role_unmapped", "no matching role mapping for identity",
			      displayed(claims));
	const std::string_view by_domain = is_in(provider.admin_email_domains) ? "admin" : "readonly",
			       found = is_by_domain ? by_domain : api::unmapped_role(provider);
	const bool may_be_in_readonly_group =
		!provider.readonly_groups.empty() && !find_claim(claims, groups_claim_of(provider));
	return found == "admin" && may_be_in_readonly_group ? "readonly" : found;
}

std::string display_name_of(const Claims &claims, const std::string &subject)
{
	for (const char *claim : {"preferred_username", "login", "email", "name"})
		if (std::string name = claim_text(claims, claim);
		    !name.empty() && name.size() <= display_name_limit_bytes)
			return name;
	return subject;
}

} // namespace

Outcome<User> map_user(const SsoProvider &provider, const Claims &claims)
{
	const std::string subject = claim_text(claims, trimmed(provider.subject_claim));
	if (subject.empty() || subject.size() > subject_limit_bytes || printable(trimmed(subject)) != subject)
		return refuse(401, "identity_resolution_failed",
			      text(subject.empty() ? "missing" : "invalid",
				   " subject claim: ", provider.subject_claim),
			      displayed(claims));
	// Entra ID replaces a long list by a reference. A member of readonly_groups must not become an admin.
	if (const std::string_view groups = groups_claim_of(provider);
	    uses_groups(provider) && !find_claim(claims, groups) &&
	    find_claim(claims, text("_claim_names.", groups)) &&
	    role_by_subject_or_group(provider, claims, subject).empty())
		return refuse(403, "role_unmapped",
			      "the provider omitted the groups: let it send only those of this client",
			      displayed(claims));
	return role_of(provider, claims, subject).transform([&](std::string_view role) {
		return User{subject, display_name_of(claims, subject), std::string(role),
			    lists_any(provider.cluster_view_groups,
				      claim_list(claims, groups_claim_of(provider)), '/')};
	});
}

bool has_safe_role(const SsoProvider &provider, const Claims &claims)
{
	const auto user = map_user(provider, claims);
	return user &&
	       (user->role != "admin" || !role_by_subject_or_group(provider, claims, user->subject).empty() ||
		provider.readonly_email_domains.empty());
}

bool uses_groups(const SsoProvider &provider)
{
	return !provider.admin_groups.empty() || !provider.readonly_groups.empty() ||
	       !provider.cluster_view_groups.empty();
}

bool uses_email(const SsoProvider &provider)
{
	return !provider.admin_email_domains.empty() || !provider.readonly_email_domains.empty() ||
	       !provider.allowed_email_domains.empty() || is_email_the_subject(provider);
}

bool lacks_claims(const SsoProvider &provider, const Claims &claims)
{
	const bool has_email = find_claim(claims, email_claim_of(provider)) &&
			       (provider.trusts_unverified_email || find_claim(claims, "email_verified"));
	return !find_claim(claims, trimmed(provider.subject_claim)) || (uses_email(provider) && !has_email) ||
	       (uses_groups(provider) && !find_claim(claims, groups_claim_of(provider)));
}

} // namespace neuwerk::sso
