/* Preloaded into a process under test; see faults.rs. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* Reads the number in the file that a variable names. */
static int read_number(const char *variable, long long *number) {
    const char *path = getenv(variable);
    char text[32] = {0};
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return 0;
    ssize_t count = syscall(SYS_read, file, text, sizeof text - 1);
    close(file);
    *number = atoll(text);
    return count > 0;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time), before = errno;
    long long offset;
    if (clock == CLOCK_REALTIME && read_number("FAULT_CLOCK", &offset)) time->tv_sec += offset;
    errno = before;
    return result;
}

static int is_on_disk(int file) {
    const char *disk = getenv("FAULT_DISK");
    char link[32], path[PATH_MAX] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (!disk || readlink(link, path, sizeof path - 1) < 0) return 0;
    return strncmp(path, disk, strlen(disk)) == 0 && path[strlen(disk)] == '/';
}

/* Reads the delay again and again, so that a call that hangs returns when the disk recovers. */
static void wait_for_disk(int file) {
    const int step_ms = 5;
    int before = errno;
    long long delay_ms, waited_ms = 0;
    if (is_on_disk(file))
        for (; read_number("FAULT_DELAY", &delay_ms) && waited_ms < delay_ms; waited_ms += step_ms)
            usleep(step_ms * 1000);
    errno = before;
}

static int exceeds_capacity(int file, size_t count) {
    const char *disk = getenv("FAULT_DISK");
    if (!is_on_disk(file)) return 0;
    long long capacity;
    struct stat status;
    if (!read_number("FAULT_CAPACITY", &capacity) || fstat(file, &status) != 0) return 0;
    long long needed = lseek(file, 0, SEEK_CUR) + (long long)count - status.st_size;
    DIR *dir = needed > 0 ? opendir(disk) : NULL;
    if (!dir) return 0;
    for (struct dirent *entry; (entry = readdir(dir));)
        if (fstatat(dirfd(dir), entry->d_name, &status, 0) == 0 && S_ISREG(status.st_mode))
            needed += status.st_size;
    closedir(dir);
    return needed > capacity;
}

ssize_t write(int file, const void *bytes, size_t count) {
    wait_for_disk(file);
    if (!exceeds_capacity(file, count)) return syscall(SYS_write, file, bytes, count);
    errno = ENOSPC;
    return -1;
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
    wait_for_disk(file);
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}

ssize_t read(int file, void *bytes, size_t count) {
    wait_for_disk(file);
    return syscall(SYS_read, file, bytes, count);
}

ssize_t pread64(int file, void *bytes, size_t count, off64_t offset) {
    wait_for_disk(file);
    return syscall(SYS_pread64, file, bytes, count, offset);
}

int fsync(int file) {
    wait_for_disk(file);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    wait_for_disk(file);
    return syscall(SYS_fdatasync, file);
}

int unlink(const char *path) {
    const char *disk = getenv("FAULT_DISK");
    long long is_kept;
    int is_below = disk && strncmp(path, disk, strlen(disk)) == 0;
    if (!is_below || !read_number("FAULT_UNLINK", &is_kept))
        return syscall(SYS_unlinkat, AT_FDCWD, path, 0);
    errno = EPERM;
    return -1;
}
