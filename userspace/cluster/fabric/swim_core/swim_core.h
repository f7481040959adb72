// Defines the C ABI of the SWIM membership protocol. The caller supplies time and packets, and polls the
// outputs.
//
// The core has no clock, socket, thread or callback. One core belongs to one thread at a time. The caller
// must authenticate the sender of each input. F1 to F12 are the duties of docs/internals/fabric.md.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct nw_swim;

// Identities are equal if node and generation are. An identity that was declared down stays down, and its
// node continues with the next generation.
struct nw_swim_identity {
	uint64_t node;
	uint32_t generation;
	uint16_t port;
	uint8_t address[16]; // IPv4 as ::ffff:a.b.c.d
};

struct nw_swim_settings {
	uint64_t seed;
	uint32_t member_limit;     // F12: gossip about further members is ignored; down members count
	bool honours_refutations;  // F1
	bool repeats_pings;        // F2
	bool discounts_standstill; // F3
	bool overtakes_own_past;   // F7
};

enum { NW_SWIM_PACKET_LIMIT_BYTES = 1332 };

enum nw_swim_kind {
	NW_SWIM_PACKET,      // send `data` to `who`
	NW_SWIM_PING,        // the same; it asks for an answer
	NW_SWIM_SECOND_PING, // the same, by stream: the first had no answer in time
	NW_SWIM_ACK,         // the packet just received is the first answer of `who` to the last ping
	NW_SWIM_BROADCAST,   // `data` came with a packet, maybe again; only nw_swim_broadcast() passes it on
	NW_SWIM_UP,
	NW_SWIM_DOWN,
	NW_SWIM_RENAMED,  // `who` has a new generation; a change of state is a separate output
	NW_SWIM_REJOINED, // this member has a new generation, because it was declared down
};

struct nw_swim_output {
	enum nw_swim_kind kind;
	struct nw_swim_identity who;
	const uint8_t *data; // until the next call
	size_t bytes;
};

enum nw_swim_state { NW_SWIM_IS_ALIVE, NW_SWIM_IS_SUSPECT, NW_SWIM_IS_DOWN };

struct nw_swim_member {
	struct nw_swim_identity who;
	enum nw_swim_state state;
};

// Never null. Times are microseconds of a monotonic clock.
struct nw_swim *nw_swim_new(const struct nw_swim_identity *self, const struct nw_swim_settings *settings);
void nw_swim_free(struct nw_swim *core);

// Inputs. False: the bytes are malformed, or name another sender than `from`.
bool nw_swim_receive(struct nw_swim *core, uint64_t now_us, uint64_t from, const uint8_t *data, size_t bytes);
bool nw_swim_merge(struct nw_swim *core, uint64_t now_us, const uint8_t *list, size_t bytes);
void nw_swim_tick(struct nw_swim *core, uint64_t now_us);
void nw_swim_announce(struct nw_swim *core, const struct nw_swim_identity *to);
// Continues with the generation after `generation`, unless its own is already higher.
void nw_swim_overtake(struct nw_swim *core, uint32_t generation);
// Queues it for the gossip; nw_swim_push() sends what is queued to a few members now.
void nw_swim_broadcast(struct nw_swim *core, const uint8_t *data, size_t bytes);
void nw_swim_push(struct nw_swim *core);
// After it, only poll and free.
void nw_swim_leave(struct nw_swim *core);

// False: there is none.
bool nw_swim_poll(struct nw_swim *core, struct nw_swim_output *output);
uint64_t nw_swim_deadline_us(const struct nw_swim *core); // UINT64_MAX: none
struct nw_swim_identity nw_swim_self(const struct nw_swim *core);
size_t nw_swim_queued_broadcasts(const struct nw_swim *core);
// All others, in no order; returns their number, of which at most `room` are written.
size_t nw_swim_members(const struct nw_swim *core, struct nw_swim_member *members, size_t room);
// Returns the list that `reader` passes to nw_swim_merge(): the members that are up, and the reader's own
// state. It is valid until the next call.
const uint8_t *nw_swim_list(struct nw_swim *core, uint64_t reader, size_t *bytes);

#ifdef __cplusplus
}
#endif
