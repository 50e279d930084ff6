// The same work natively: it prints what comes out for a file, and the nanoseconds of the fastest of 200 passes.
#include "../triage.h"

#include <stdio.h>
#include <time.h>

static uint8_t text[4 << 20];

int main(int argc, char **argv) {
	uint32_t n = fread(text, 1, sizeof text, fopen(argv[argc - 1], "rb")), hash = 0;
	long best = 1L << 60;
	for (int i = 0; i < 200; i++) {
		struct timespec from, to;
		clock_gettime(CLOCK_MONOTONIC, &from);
		hash = triage(text, n);
		__asm__ volatile("" ::"r"(hash) : "memory");
		clock_gettime(CLOCK_MONOTONIC, &to);
		long took = (to.tv_sec - from.tv_sec) * 1000000000L + to.tv_nsec - from.tv_nsec;
		if (took < best) best = took;
	}
	printf("%u %ld\n", hash, best);
}
