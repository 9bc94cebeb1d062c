use std::fs;
use std::path::Path;

/// The pid and name of the process that listens on a port.
pub(super) fn listener(port: u16) -> Option<(u32, String)> {
    let inode = ["/proc/net/tcp", "/proc/net/tcp6"]
        .iter()
        .filter_map(|table| fs::read_to_string(table).ok())
        .find_map(|table| listening_inodes(&table, port).next())?;
    let pid = process_with_socket(&inode)?;
    let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    Some((pid, name.trim().to_owned()))
}

/// Whether a process listens on a TCP port. Linux only.
pub fn listens(pid: u32, port: u16) -> bool {
    let process = Path::new("/proc").join(pid.to_string());
    let is_own = |inode| has_descriptor(&process.join("fd"), &format!("socket:[{inode}]"));
    ["net/tcp", "net/tcp6"]
        .iter()
        .filter_map(|table| fs::read_to_string(process.join(table)).ok())
        .any(|table| listening_inodes(&table, port).any(is_own))
}

/// The inodes of the lines in state LISTEN (0A) with this local port.
fn listening_inodes(table: &str, port: u16) -> impl Iterator<Item = String> {
    let wanted = format!(":{port:04X}");
    table.lines().skip(1).filter_map(move |line| {
        let mut fields = line.split_whitespace();
        let local = fields.nth(1)?;
        let state = fields.nth(1)?;
        let inode = fields.nth(5)?;
        (local.ends_with(&wanted) && state == "0A").then(|| inode.to_owned())
    })
}

fn process_with_socket(inode: &str) -> Option<u32> {
    let link = format!("socket:[{inode}]");
    fs::read_dir("/proc").ok()?.flatten().find_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        has_descriptor(&entry.path().join("fd"), &link).then_some(pid)
    })
}

fn has_descriptor(folder: &Path, link: &str) -> bool {
    let Ok(entries) = fs::read_dir(folder) else { return false };
    entries
        .flatten()
        .any(|entry| fs::read_link(entry.path()).is_ok_and(|to| to.as_os_str() == link))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listening_line_is_found() {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n\
                     \x20  0: 0100007F:0885 0100007F:9999 01 00000000:00000000 00:00000000 00000000     0        0 11 1\n\
                     \x20  1: 0100007F:0885 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4242 1\n";
        assert_eq!(listening_inodes(table, 2181).next().as_deref(), Some("4242"));
        assert_eq!(listening_inodes(table, 2182).next(), None);
    }
}
