/* An LD_PRELOAD library that adds SYNC_MS to each sync of a file whose path matches the pattern FILES. Linux only. */

#define _GNU_SOURCE
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void delay(int fd) {
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) < 0 || fnmatch(FILES, path, 0) != 0)
        return;
    struct timespec left = {SYNC_MS / 1000, SYNC_MS % 1000 * 1000000L};
    while (nanosleep(&left, &left) < 0 && errno == EINTR) {}
}

int fsync(int fd) {
    delay(fd);
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    delay(fd);
    return syscall(SYS_fdatasync, fd);
}
