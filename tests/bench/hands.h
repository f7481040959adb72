// What the verbs of nw_bench share: frames, BPF objects, counters. Errors end the program with one line.
#pragma once

#include "frame.h"

#include <bpf/libbpf.h>

#include <cstddef>
#include <span>
#include <string>
#include <vector>

[[noreturn]] void give_up(const std::string &what); // adds the text of errno

// The one's complement sum, not yet inverted, as a checksum field holds it.
__be16 checksum_of(__u32 sum);
// From the client of scripts/lib/topology.sh to an IPv4 address, by way of this MAC address; checksums
// filled.
nw_bench_frame make_frame(const char *destination, const char *mac, __u16 port = 5000);
// "COUNT" from flow 0 on, round and round; or "FIRST+COUNT", each once.
void read_flows(nw_bench_settings &settings, const std::string &words);

// bench_NAME.bpf.o of a folder. Never closed: the process ends with its work.
bpf_object *load(const std::string &folder, const char *name);
int program_of(bpf_object *object, const char *name);
void set_only_element(bpf_object *object, const char *map, const void *value);

// Of an interface of this namespace, as /proc/net/dev orders them: bytes and packets received come first,
// bytes and packets sent at 8 and 9, refused at 11.
std::vector<__u64> counters_of(const std::string &interface);

// The verb `generate`: FOLDER INTERFACE FLOWS SECONDS DESTINATION MAC TASK.
int generate(std::span<char *> words);
