// This library simulates a stalled disk in the processes that preload it. While the file MARKER
// exists, every write to a regular file and every sync blocks before it reaches the kernel, so a
// kill discards the data. Sockets, pipes and reads keep working.
//
// The wrappers make system calls directly, because dlsym is in different libraries on different
// systems. They assume a 64-bit machine.
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>

long syscall(long number, ...);

// /dev/shm is empty after every start of a container, so a restart ends the stall. The path must
// match stallMarker in package containers.
#define MARKER "/dev/shm/anarchon-disk-stalled"

static int is_stalled(void) { return syscall(SYS_faccessat, AT_FDCWD, MARKER, 0) == 0; }

static int is_regular_file(int fd) {
	struct stat info;
	return syscall(SYS_fstat, fd, &info) == 0 && S_ISREG(info.st_mode);
}

static long call_when_ready(long number, int fd, const void *data, long count, long offset) {
	const struct timespec interval = {.tv_nsec = 50 * 1000 * 1000};
	int saved = errno;
	while (is_stalled() && is_regular_file(fd))
		syscall(SYS_nanosleep, &interval, 0L);
	errno = saved;
	return syscall(number, fd, data, count, offset, 0L);
}

long write(int fd, const void *data, long n) { return call_when_ready(SYS_write, fd, data, n, 0); }
long writev(int fd, const void *parts, int n) { return call_when_ready(SYS_writev, fd, parts, n, 0); }
long pwrite(int fd, const void *data, long n, long at) { return call_when_ready(SYS_pwrite64, fd, data, n, at); }
long pwrite64(int fd, const void *data, long n, long at) { return call_when_ready(SYS_pwrite64, fd, data, n, at); }
long pwritev(int fd, const void *parts, int n, long at) { return call_when_ready(SYS_pwritev, fd, parts, n, at); }
long pwritev64(int fd, const void *parts, int n, long at) { return call_when_ready(SYS_pwritev, fd, parts, n, at); }
int fsync(int fd) { return call_when_ready(SYS_fsync, fd, 0, 0, 0); }
int fdatasync(int fd) { return call_when_ready(SYS_fdatasync, fd, 0, 0, 0); }
