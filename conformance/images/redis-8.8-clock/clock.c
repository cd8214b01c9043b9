// This library shifts the wall clock of the processes that preload it. The offset is the number of
// seconds in OFFSET_FILE when the process starts, such as "+3600". The monotonic clock, and thus
// timers, are not affected.
//
// It covers the two ways in which the servers under test read the time of day:
//
//   - Redis calls gettimeofday, which this library replaces.
//   - NATS is a Go program, and Go bypasses the C library. At startup, its runtime takes the address
//     of the kernel's vDSO from the auxiliary vector, and looks up clock_gettime there. This library
//     starts earlier, and replaces that address with the address of its own vDSO.
//
// The program must be linked dynamically, on a 64-bit machine. If the shift has no effect, the check
// clock/set fails.
#include <elf.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

// The "clock:" command in conformance.yaml writes this file.
#define OFFSET_FILE "/clock"

// The name that Go looks up in the vDSO.
#ifdef __aarch64__
#define CLOCK_SYMBOL "__kernel_clock_gettime"
#else
#define CLOCK_SYMBOL "__vdso_clock_gettime"
#endif

static long offset_seconds;

// shifted_clock_gettime reads the real time through the C library, which found the kernel's vDSO
// before replace_vdso ran.
static int shifted_clock_gettime(clockid_t clock, struct timespec *now) {
	int result = clock_gettime(clock, now);
	if (result == 0 && clock == CLOCK_REALTIME)
		now->tv_sec += offset_seconds;
	return result;
}

int gettimeofday(struct timeval *out, void *zone) {
	struct timespec now;
	if (shifted_clock_gettime(CLOCK_REALTIME, &now) != 0)
		return -1;

	out->tv_sec = now.tv_sec;
	out->tv_usec = now.tv_nsec / 1000;

	// Redis takes its time zone from here. The container uses UTC.
	if (zone != NULL)
		*(struct timezone *)zone = (struct timezone){0};
	return 0;
}

// struct vdso is an ELF image with one symbol. It has only the parts that Go's runtime reads; see
// runtime/vdso_linux.go. Addresses in the image are relative to its start.
struct vdso {
	Elf64_Ehdr header;
	Elf64_Phdr segments[2];
	Elf64_Dyn tables[5];  // the last entry is zero, which ends the list
	Elf64_Sym symbols[2]; // ELF reserves the first entry
	Elf64_Verdef version; // empty, but Go reads it without checking that it exists
	struct {
		Elf64_Word bucket_count, symbol_count, buckets[1], chains[2];
	} hash;
	char names[sizeof CLOCK_SYMBOL];
};

#define ADDRESS_OF(field) offsetof(struct vdso, field)

static struct vdso vdso = {
	.header = {.e_phoff = ADDRESS_OF(segments), .e_phnum = 2},
	.segments = {
		{.p_type = PT_LOAD},
		{.p_type = PT_DYNAMIC, .p_offset = ADDRESS_OF(tables)},
	},
	.tables = {
		{.d_tag = DT_SYMTAB, .d_un.d_ptr = ADDRESS_OF(symbols)},
		{.d_tag = DT_VERDEF, .d_un.d_ptr = ADDRESS_OF(version)},
		{.d_tag = DT_HASH, .d_un.d_ptr = ADDRESS_OF(hash)},
		{.d_tag = DT_STRTAB, .d_un.d_ptr = ADDRESS_OF(names)},
	},
	// Any section but 0 marks the symbol as defined. replace_vdso sets the symbol's address.
	.symbols[1] = {.st_info = ELF64_ST_INFO(STB_GLOBAL, STT_FUNC), .st_shndx = 1},
	// With a single bucket, every lookup leads to symbols[1].
	.hash = {.bucket_count = 1, .symbol_count = 2, .buckets = {1}},
	.names = CLOCK_SYMBOL,
};

// replace_vdso makes the auxiliary vector of the process point to vdso.
static void replace_vdso(char **environment) {
	vdso.symbols[1].st_value = (Elf64_Addr)shifted_clock_gettime - (Elf64_Addr)&vdso;

	// The auxiliary vector follows the null pointer that ends the environment.
	char **end = environment;
	while (*end != NULL)
		end++;

	for (Elf64_auxv_t *entry = (Elf64_auxv_t *)(end + 1); entry->a_type != AT_NULL; entry++) {
		if (entry->a_type == AT_SYSINFO_EHDR)
			entry->a_un.a_val = (Elf64_Addr)&vdso;
	}
}

// read_offset returns the number in OFFSET_FILE, or 0 if it cannot read the file.
static long read_offset(void) {
	int fd = open(OFFSET_FILE, O_RDONLY);
	if (fd < 0)
		return 0;

	char text[32] = {0};
	ssize_t length = read(fd, text, sizeof text - 1);
	close(fd);
	return length > 0 ? atol(text) : 0;
}

// glibc calls shift_clock before the program starts, with the arguments of main.
__attribute__((constructor)) static void shift_clock(int argc, char **argv, char **environment) {
	offset_seconds = read_offset();
	replace_vdso(environment);
}
