// Shifts the wall clock and slows the disk of a neuwerkd, into which surroundings.py preloads it.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

// The file that $NW_SURROUNDINGS names; the test changes it while we run.
struct surroundings {
	volatile int64_t clock_offset_s;
	volatile int64_t fsync_delay_ms;
};

static const struct surroundings *surroundings(void)
{
	static const struct surroundings *mapped;
	static const struct surroundings none;
	if (!mapped) {
		const char *path = getenv("NW_SURROUNDINGS");
		const int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
		void *found =
			file < 0 ? MAP_FAILED : mmap(NULL, sizeof(none), PROT_READ, MAP_SHARED, file, 0);
		mapped = found == MAP_FAILED ? &none : found;
		if (file >= 0)
			close(file);
	}
	return mapped;
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
	static int (*real)(clockid_t, struct timespec *);
	if (!real)
		real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
	const int failed = real(clock, now);
	if (!failed && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
		now->tv_sec += surroundings()->clock_offset_s;
	return failed;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone)
{
	struct timespec exact;
	(void)zone;
	clock_gettime(CLOCK_REALTIME, &exact);
	now->tv_sec = exact.tv_sec;
	now->tv_usec = exact.tv_nsec / 1000;
	return 0;
}

time_t time(time_t *out)
{
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	if (out)
		*out = now.tv_sec;
	return now.tv_sec;
}

// Abseil, and so gRPC, waits until a wall-clock time: the kernel's is the real one.
long syscall(long number, ...)
{
	static long (*real)(long, ...);
	if (!real)
		real = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
	long words[6];
	va_list list;
	va_start(list, number);
	for (int i = 0; i < 6; i++)
		words[i] = va_arg(list, long);
	va_end(list);
	struct timespec until;
	if (number == SYS_futex && words[1] & FUTEX_CLOCK_REALTIME && words[3]) {
		until = *(const struct timespec *)words[3];
		until.tv_sec -= surroundings()->clock_offset_s;
		if (until.tv_sec < 0)
			until.tv_sec = 0; /* long over; the kernel refuses negative times */
		words[3] = (long)&until;
	}
	return real(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

static int after_a_while(long number, int file)
{
	usleep((useconds_t)surroundings()->fsync_delay_ms * 1000);
	return (int)syscall(number, file);
}

int fsync(int file)
{
	return after_a_while(SYS_fsync, file);
}

int fdatasync(int file)
{
	return after_a_while(SYS_fdatasync, file);
}
