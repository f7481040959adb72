// Lists the public DNS over HTTPS resolvers that `dns.close.doh` blocks.
//
// The lists cover the providers that Chromium and Firefox offer. A name includes its subdomains.
#pragma once

namespace neuwerk::daemon {

// Firefox asks for the first name to learn whether it may switch to DoH.
// clang-format off
inline constexpr const char *doh_names[] = {
	"use-application-dns.net", "dns.google", "dns.google.com", "8888.google", "cloudflare-dns.com",
	"one.one.one.one", "dns.quad9.net", "dns9.quad9.net", "dns10.quad9.net", "dns11.quad9.net",
	"doh.opendns.com", "doh.familyshield.opendns.com", "dns.nextdns.io", "adguard-dns.com",
	"doh.cleanbrowsing.org", "doh.xfinity.com", "doh.cox.net", "odvr.nic.cz", "protective.joindns4.eu",
	"doh.dns.sb", "public.dns.iij.jp", "dns.levonet.sk", "doh.quickline.ch", "doh-01.spectrum.com",
	"doh-02.spectrum.com", "canadianshield.cira.ca", "dns.shaw.ca", "adult-filter-dns.cleanbrowsing.org",
	"family-filter-dns.cleanbrowsing.org", "security-filter-dns.cleanbrowsing.org"};
inline constexpr const char *doh_networks[] = {
	"8.8.8.8", "8.8.4.4", "2001:4860:4860::8888", "2001:4860:4860::8844", "2001:4860:4860::64",
	"2001:4860:4860::6464",
	"1.1.1.0/30", "1.0.0.0/30", "2606:4700:4700::1110/126", "2606:4700:4700::1000/126",
	"9.9.9.8/30", "149.112.112.112", "149.112.112.10/31", "2620:fe::/120", "2620:fe::fe:10/127",
	"208.67.222.222", "208.67.220.220", "208.67.222.123", "208.67.220.123", "2620:119:35::35",
	"2620:119:53::53", "2620:119:35::123", "2620:119:53::123",
	"94.140.14.14", "94.140.15.15", "2a10:50c0::ad1:ff", "2a10:50c0::ad2:ff",
	"86.54.11.1", "86.54.11.201", "2a13:1001::86:54:11:1", "2a13:1001::86:54:11:201",
	"185.228.168.9", "185.228.168.10", "185.228.168.168", "185.228.169.9", "185.228.169.11",
	"185.228.169.168", "2a0d:2a00:1::/126", "2a0d:2a00:2::/126",
	"75.75.75.75", "75.75.76.76", "2001:558:feed::/126", "68.105.28.11", "68.105.28.12", "2001:578:3f::30",
	"185.43.135.1", "193.17.47.1", "2001:148f:fffe::1", "2001:148f:ffff::1",
	"185.222.222.222", "45.11.45.11", "2a09::", "2a11::",
	"212.60.61.246", "212.60.63.246", "2001:1a88:10:ffff::/126",
	"209.18.47.61", "209.18.47.62", "2001:1998:f00:1::1", "2001:1998:f00:2::1",
	"109.236.119.2", "109.236.120.2", "2a02:6ca3:0:1::2", "2a02:6ca3:0:2::2"};
// clang-format on

} // namespace neuwerk::daemon
