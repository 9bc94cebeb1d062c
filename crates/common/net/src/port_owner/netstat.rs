/// Finds the process that listens on a port in what Windows' `netstat -ano` prints.
pub(super) fn listening_pid(table: &str, port: u16) -> Option<u32> {
    let wanted = format!(":{port}");
    table.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        // The state column is localized, so a listener is recognized by its empty remote address.
        let [_, local, "0.0.0.0:0" | "[::]:0", .., pid] = fields[..] else { return None };
        if local.ends_with(&wanted) { pid.parse().ok() } else { None }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listening_line_is_found() {
        let table = "\r\nAktive Verbindungen\r\n\r\n\
            \x20 Proto  Lokale Adresse         Remoteadresse          Status           PID\r\n\
            \x20 TCP    127.0.0.1:2181         127.0.0.1:50000        HERGESTELLT      11\r\n\
            \x20 TCP    0.0.0.0:12181          0.0.0.0:0              ABH\u{fffd}REN         12\r\n\
            \x20 TCP    0.0.0.0:2181           0.0.0.0:0              ABH\u{fffd}REN         4711\r\n\
            \x20 TCP    [::]:2888              [::]:0                 ABH\u{fffd}REN         4712\r\n\
            \x20 UDP    0.0.0.0:123            *:*                                     13\r\n";
        assert_eq!(listening_pid(table, 2181), Some(4711));
        assert_eq!(listening_pid(table, 2888), Some(4712));
        assert_eq!(listening_pid(table, 50000), None);
        assert_eq!(listening_pid(table, 123), None);
    }
}
