// In the processes that preload this library, every sync takes DELAY_MS longer while the file MARKER
// exists. The compiler's command line defines both. The library is linked against no particular C
// library, so that it loads in the images of other distributions.
#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <time.h>

long syscall(long number, ...);

static int sync_slowly(long number, int fd) {
	struct timespec left = {.tv_sec = DELAY_MS / 1000, .tv_nsec = DELAY_MS % 1000 * 1000000L};
	int saved = errno;
	if (syscall(SYS_faccessat, AT_FDCWD, MARKER, 0) == 0) {
		while (syscall(SYS_nanosleep, &left, &left) != 0) {
			// A signal has interrupted the sleep.
		}
	}
	errno = saved;
	return syscall(number, fd);
}

int fsync(int fd) { return sync_slowly(SYS_fsync, fd); }
int fdatasync(int fd) { return sync_slowly(SYS_fdatasync, fd); }
