// Defines the presets. Each host appears in one of the sources of its preset, unless its note says otherwise.
#include "policy/hosts/syntax/presets.h"

#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::hosts {

namespace {

Preset apt_preset()
{
	return {.name = "apt",
		.description = "Debian and Ubuntu packages",
		.hosts = {"deb.debian.org", "security.debian.org", "archive.ubuntu.com",
			  "security.ubuntu.com", "ports.ubuntu.com", "azure.archive.ubuntu.com",
			  "*.ec2.archive.ubuntu.com", "*.clouds.archive.ubuntu.com"},
		.ports = {80, 443},
		.sources =
			{"https://github.com/debuerreotype/debuerreotype/blob/"
			 "055dea149dc1bb5c78b6461258bc71c06e8ac27b/scripts/debuerreotype-debian-sources-list",
			 "https://github.com/canonical/cloud-init/blob/"
			 "033412fab76de3164aadbab512413bacc3095971/config/cloud.cfg.tmpl",
			 "https://github.com/actions/runner-images/blob/"
			 "08506aa1e6702538d536bd31ea46f47a2a9af076/images/ubuntu/scripts/build/"
			 "configure-apt-sources.sh"},
		.note = "Country mirrors, PPAs and the repositories of other vendors are left out.",
		.replaced_by = "apt-2"};
}

Preset apt_2_preset()
{
	std::vector<std::string_view> sources = apt_preset().sources;
	sources.emplace_back("https://github.com/GoCarrot/debian-cloud-images/tree/"
			     "3a9d3cd091a873a655ca2f26821eaf551c6ad919/config_space/sid/files/etc/cloud/"
			     "cloud.cfg.d/01_debian_cloud.cfg");
	sources.emplace_back(
		"https://github.com/GoogleCloudPlatform/compute-image-tools/blob/"
		"05c56471bea6b0fe3aa2b769b61f6ec5a79b796f/daisy_workflows/image_import/ubuntu/translate.py");
	return {.name = "apt-2",
		.description = "Debian and Ubuntu packages, also from the mirrors of their cloud images",
		.hosts = {"deb.debian.org", "security.debian.org", "cdn-aws.deb.debian.org",
			  "azure.deb.debian.cloud", "archive.ubuntu.com", "security.ubuntu.com",
			  "ports.ubuntu.com", "azure.archive.ubuntu.com", "azure.ports.ubuntu.com",
			  "*.ec2.archive.ubuntu.com", "*.ec2.ports.ubuntu.com", "*.gce.archive.ubuntu.com",
			  "*.gce.ports.ubuntu.com", "*.clouds.archive.ubuntu.com",
			  "*.clouds.ports.ubuntu.com"},
		.ports = {80, 443},
		.sources = std::move(sources),
		.note = "Country mirrors, PPAs and the repositories of other vendors are left out. The "
			"sources lack the mirrors for arm64 on Azure and Google Cloud, which are named like "
			"the others."};
}

Preset cargo_preset()
{
	return {.name = "cargo",
		.description = "Rust crates from crates.io",
		.hosts = {"index.crates.io", "static.crates.io"},
		.ports = {443},
		.sources = {"https://github.com/rust-lang/crates.io/blob/main/svelte/src/routes/data-access/"
			    "+page.svelte"},
		.note = "The host crates.io is left out, because it accepts uploads. The Git index of older "
			"versions of Cargo needs @github."};
}

Preset github_preset()
{
	return {.name = "github",
		.description = "Git over HTTPS, the API, archives, raw files and release assets of GitHub",
		.hosts = {"github.com", "api.github.com", "codeload.github.com", "raw.githubusercontent.com",
			  "objects.githubusercontent.com", "release-assets.githubusercontent.com"},
		.ports = {443},
		.sources = {"https://github.com/github/docs/blob/02ac71cd67f12f791665800215adb392e5bbea21/"
			    "data/reusables/actions/runner-essential-communications.md",
			    "https://github.com/npm/hosted-git-info/blob/"
			    "1529ce7192635299a8759f01350b21b3d7130d2f/lib/hosts.js"},
		.note = "Anyone with an account can receive data on github.com and api.github.com. Git LFS, "
			"GitHub Packages and the hosts of Actions runners are left out.",
		.upload_hosts = {"github.com", "api.github.com"}};
}

Preset go_preset()
{
	return {.name = "go",
		.description = "Go modules from the module mirror, and their checksums",
		.hosts = {"proxy.golang.org", "sum.golang.org", "storage.googleapis.com"},
		.ports = {443},
		.sources =
			{"https://github.com/golang/go/blob/5b8ef3bed8f9947a4cfec67b029cff106da16017/go.env",
			 "https://github.com/golang/go/issues/52908"},
		.note = "Anyone can receive data on storage.googleapis.com. It is included because the "
			"mirror "
			"redirects some module downloads to it.",
		.shared_host = "storage.googleapis.com",
		.upload_hosts = {"storage.googleapis.com"}};
}

Preset maven_preset()
{
	return {.name = "maven",
		.description = "Java artifacts from Maven Central",
		.hosts = {"repo.maven.apache.org", "repo1.maven.org"},
		.ports = {443},
		.sources = {"https://central.sonatype.org/consume"},
		.note = "Gradle's distributions and plugin portal, and the hosts for publishing, are left "
			"out."};
}

Preset npm_preset()
{
	return {.name = "npm",
		.description = "JavaScript packages for npm and Yarn",
		.hosts = {"registry.npmjs.org", "registry.yarnpkg.com"},
		.ports = {443},
		.sources =
			{"https://github.com/npm/cli/blob/2b6941bca5a85e7bf1e4b163e1abd1669f4623d7/docs/lib/"
			 "content/using-npm/registry.md",
			 "https://github.com/yarnpkg/yarn/blob/024491e516906ae9855e15b348682bef532c52a3/src/"
			 "constants.js"},
		.note = "Anyone with an account can receive data here, because the registry also accepts "
			"uploads. Hosts that install scripts download from are left out.",
		.upload_hosts = {"registry.npmjs.org", "registry.yarnpkg.com"}};
}

Preset pypi_preset()
{
	return {.name = "pypi",
		.description = "Python packages from PyPI",
		.hosts = {"pypi.org", "files.pythonhosted.org"},
		.ports = {443},
		.sources =
			{"https://github.com/pypa/pip/blob/0527f8053147971623b2f55626d51c49c3a85a64/src/pip/"
			 "_internal/models/index.py"},
		.note = "TestPyPI and upload.pypi.org are left out."};
}

} // namespace

std::span<const Preset> presets()
{
	static const Preset all[] = {apt_preset(), apt_2_preset(), cargo_preset(), github_preset(),
				     go_preset(),  maven_preset(), npm_preset(),   pypi_preset()};
	return all;
}

Result<const Preset *> find_preset(std::string_view name)
{
	std::string known;
	for (const Preset &preset : presets()) {
		if (preset.name == name)
			return &preset;
		known += text(known.empty() ? "@" : ", @", preset.name);
	}
	return fail(ErrorKind::invalid_argument,
		    text(quoted(text('@', name)), " is not a preset: the presets are ", known));
}

const Preset *preset_with(std::string_view hostname)
{
	const auto covers_it = [&](std::string_view entry) { return covers(entry, hostname); };
	for (const Preset &preset : presets())
		if (preset.replaced_by.empty() && std::ranges::any_of(preset.hosts, covers_it))
			return &preset;
	return nullptr;
}

std::string upload_notice(std::span<const std::string> entries)
{
	std::string list;
	for (const Preset &preset : presets()) {
		std::string own;
		for (const std::string_view host : preset.upload_hosts)
			if (std::ranges::find(entries, host) != entries.end())
				own += text(own.empty() ? "" : " and ", host);
		if (!own.empty())
			list += text(list.empty() ? "" : ", ", own, " (@", preset.name, ')');
	}
	return list.empty() ? "" : text("Data can also leave through uploads to ", list, '.');
}

bool looks_like_preset(std::string_view written)
{
	return trimmed(written).starts_with('@');
}

Result<const Preset *> parse_preset(std::string_view written)
{
	return find_preset(lower(trimmed(written).substr(looks_like_preset(written) ? 1 : 0)));
}

} // namespace neuwerk::hosts
