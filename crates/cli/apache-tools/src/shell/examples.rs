//! The examples in the shell's help.

/// A line that shows how a command is used.
pub(crate) fn example(name: &str) -> &'static str {
    match name {
        "addWatch" => "addWatch -m PERSISTENT /app",
        "addauth" => "addauth digest bob:secret",
        "close" => "close",
        "config" => "config -c",
        "connect" => "connect zk2:2181",
        "create" => "create -e /workers/w1 data",
        "delete" => "delete -v 3 /app/old",
        "deleteall" => "deleteall /app",
        "delquota" => "delquota -n /app",
        "diff" => "diff /app zk2:2181/app",
        "export" => "export /app app.json",
        "find" => "find / -name 'lock-*' -e",
        "get" => "get -s /app",
        "getAcl" => "getAcl -s /app",
        "getAllChildrenNumber" => "getAllChildrenNumber /app",
        "getEphemerals" => "getEphemerals /workers",
        "help" => "help",
        "history" => "history",
        "import" => "import /copy app.json",
        "listquota" => "listquota /app",
        "ls" => "ls -R /app",
        "multi" => "multi changes.txt",
        "printwatches" => "printwatches off",
        "quit" => "quit",
        "reconfig" => "reconfig -add server.4=zk4:2888:3888;2181",
        "redo" => "redo 3",
        "removewatches" => "removewatches /app -d",
        "set" => "set -v 2 /app data",
        "setAcl" => "setAcl -R /app digest:bob:SuJDcIdgr9RqJsZZuYRR+N6T6G4=:cdrwa",
        "setquota" => "setquota -N 1000 /app",
        "stat" => "stat -w /app",
        "sync" => "sync /app",
        "top" => "top -d 5",
        "tree" => "tree -L 2 /app",
        "version" => "version",
        "watch" => "watch -R /app",
        "whoami" => "whoami",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shell::catalog::COMMANDS;
    use crate::shell::console::Console;

    #[test]
    fn every_command_has_an_example_that_it_accepts() {
        for command in COMMANDS {
            let words = crate::shell::tokenize::split(example(command.name));
            assert_eq!(words.first().map(String::as_str), Some(command.name));
            assert!(command.parse(&words, Console::new(false)).is_ok(), "{words:?}");
        }
    }
}
