// released_fabric.py preloads this into a neuwerkd to give it the same X25519 session key at every start.
// A frame is encrypted for one session key, so only such a process can decrypt a recorded frame.
// The recorded frames depend on these 32 bytes. The function that is replaced may change with the product.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <openssl/evp.h>

typedef EVP_PKEY *key_maker(int, ENGINE *, const unsigned char *, size_t);

EVP_PKEY *EVP_PKEY_new_raw_private_key(int type, ENGINE *engine, const unsigned char *key, size_t bytes)
{
	static const unsigned char fixed[] = "the session key of the recording";
	key_maker *real = (key_maker *)dlsym(RTLD_NEXT, "EVP_PKEY_new_raw_private_key");
	return type == EVP_PKEY_X25519 ? real(type, engine, fixed, sizeof(fixed) - 1)
				       : real(type, engine, key, bytes);
}
