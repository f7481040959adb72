// The main function of every test program.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#include <dlfcn.h>
#include <openssl/crypto.h>

// Debian's c-ares 1.18 leaks the name whenever gRPC looks up "localhost".
extern "C" const char *__lsan_default_suppressions()
{
	return "leak:libcares.so\n";
}

// A thread of gRPC may end after OpenSSL's exit handler, and would then leak its random generators. Not every
// test program links OpenSSL.
[[gnu::constructor(101)]] static void disable_openssl_exit_handler()
{
	if (void *init = dlsym(RTLD_DEFAULT, "OPENSSL_init_crypto"))
		reinterpret_cast<decltype(&OPENSSL_init_crypto)>(init)(OPENSSL_INIT_NO_ATEXIT, nullptr);
}
