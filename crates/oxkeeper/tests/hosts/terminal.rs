//! Commands in a terminal.

use super::host::Host;

/// Types keys into a terminal of 80 by 12, and checks the screen's size, that it names a client,
/// and the terminal's mode.
const USER: &str = r#"
import atexit, fcntl, os, pty, re, signal, struct, subprocess, sys, termios
main, terminal = pty.openpty()
fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 12, 80, 0, 0))
before = termios.tcgetattr(terminal)
client = subprocess.Popen(["./oxkeeper", "watch", "/", "--servers", "127.0.0.1:2181", "--auth", "digest:billing:pw"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
atexit.register(client.kill)
top = subprocess.Popen(["./oxkeeper", "top", "--sort", "watches"], stdin=terminal, stdout=terminal, env={"TERM": "xterm"},
                       preexec_fn=os.setpgrp)
seen = b""
def wait_for(text):
    global seen
    while text not in seen:
        seen += os.read(main, 65536)
wait_for(b"q:quit")
wait_for(b"127.0.0.1 digest:billing")
os.write(main, b"w")
wait_for(b"\x1b[7mw:writes")
assert max(int(row) for row in re.findall(rb"\x1b\[(\d+);\d+H", seen)) == 12 and b"\n" not in seen
os.write(main, b"\x1a")
assert os.WIFSTOPPED(os.waitpid(top.pid, os.WUNTRACED)[1]) and termios.tcgetattr(terminal) == before
wait_for(b"\x1b[?1049l")
seen = b""
top.send_signal(signal.SIGCONT)
wait_for(b"q:quit")
os.write(main, b"q") if sys.argv[1] == "key" else top.terminate()
wait_for(b"\x1b[?1049l")
assert top.wait() == 0 and termios.tcgetattr(terminal) == before
seen = b""
subprocess.run(["./oxkeeper", "top", "--once", "--sort", "watches"], stdout=terminal, env={"TERM": "xterm"})
wait_for(b"127.0.0.1 digest:billing")
"#;

#[test]
fn top_fits_the_terminal_and_restores_it() {
    let Some(host) = Host::new() else { return };
    host.configure("");
    host.write("user.py", USER);
    let mut server = host.start("", "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    host.run("for end in key signal; do timeout 100 python3 user.py $end; done");
}

/// Types a password once the terminal has stopped showing its input.
const LOGIN: &str = r#"
import os, pty, termios, time
child, main = pty.fork()
if child == 0:
    os.execv("./oxkeeper", ["oxkeeper", "get", "/bob", "--auth", "digest:bob"])
while termios.tcgetattr(main)[3] & termios.ECHO:
    time.sleep(0.01)
os.write(main, b"typed\n")
seen = b""
while b"value" not in seen:
    seen += os.read(main, 1000)
assert b"Password:" in seen and b"typed" not in seen, seen
"#;

#[test]
fn a_missing_password_is_asked_for() {
    let Some(host) = Host::new() else { return };
    host.configure("");
    host.write("login.py", LOGIN);
    let mut server = host.start("", "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    host.run("./oxkeeper create /bob value --acl auth::r --auth digest:bob:typed");
    host.run("timeout 100 python3 login.py");
}
