// Sessions of the C client library. xtask/src/failover/clients.rs describes the commands.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

// A callback's context is the session's path.
struct session {
    char path[128];
    zhandle_t *handle;
    struct session *next;
};

static int succeeded(int code, const char *path) {
    if (code != ZOK) printf("%s error %s\n", path, zerror(code));
    return code == ZOK;
}

static void on_event(zhandle_t *handle, int type, int state, const char *node, void *context) {
    const char *path = context;
    if (type == ZOO_CHANGED_EVENT) printf("%s changed\n", path);
    else if (type != ZOO_SESSION_EVENT) printf("%s error event of type %d\n", path, type);
    else if (state == ZOO_CONNECTED_STATE) printf("%s opened\n", path);
    else printf("%s state %d\n", path, state);
}

static void on_read(int code, const char *data, int length, const struct Stat *stat, const void *path) {
    if (succeeded(code, path)) printf("%s read %d\n", (const char *)path, stat->version);
}

static void on_set(int code, const struct Stat *stat, const void *path) {
    if (succeeded(code, path)) printf("%s set %d\n", (const char *)path, stat->version);
}

static void on_created(int code, const char *name, const void *path) {
    if (succeeded(code, path)) printf("%s created %s\n", (const char *)path, name);
}

static struct session *open_session(const char *path, const char *server, int timeout_ms) {
    struct session *session = calloc(1, sizeof *session);
    if (session) {
        strcpy(session->path, path);
        session->handle = zookeeper_init(server, on_event, timeout_ms, NULL, session->path, 0);
    }
    if (!session || !session->handle) {
        perror(server);
        exit(1);
    }
    return session;
}

static void cycle(const struct session *session, int version) {
    const char *path = session->path;
    char child[sizeof session->path + 3];
    sprintf(child, "%s/n-", path);
    succeeded(zoo_aget(session->handle, path, 1, on_read, path), path);
    succeeded(zoo_aset(session->handle, path, "", 0, version, on_set, path), path);
    int mode = ZOO_EPHEMERAL_SEQUENTIAL;
    succeeded(zoo_acreate(session->handle, child, "", 0, &ZOO_OPEN_ACL_UNSAFE, mode, on_created, path), path);
}

int main(void) {
    struct session *sessions = NULL;
    char line[512], command[128], path[128], argument[128];
    int timeout_ms;
    setvbuf(stdout, NULL, _IOLBF, 0);
    zoo_set_debug_level(0);
    while (fgets(line, sizeof line, stdin)) {
        sscanf(line, "%127s %127s %127s %d", command, path, argument, &timeout_ms);
        struct session **place = &sessions;
        while (*place && strcmp((*place)->path, path) != 0) place = &(*place)->next;
        struct session *session = *place;
        if (strcmp(command, "open") == 0) {
            *place = open_session(path, argument, timeout_ms);
        } else if (strcmp(command, "cycle") == 0) {
            cycle(session, atoi(argument));
        } else {
            *place = session->next;
            zookeeper_close(session->handle);
            free(session);
        }
    }
    return 0;
}
