//! Recognizes a four-letter word. The module `four_letter` answers it, on another thread.

use peer::ConnId;

/// A four-letter word for the thread that answers them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FourLetterRequest {
    /// The connection that gets the answer.
    pub(crate) conn: ConnId,
    pub(crate) word: Word,
    /// Received on `secureClientPort`. Each port lists only its own connections.
    pub(crate) is_secure: bool,
    /// Both ends of the connection are on this machine.
    pub(crate) is_same_machine: bool,
    /// The eight bytes behind the word: the mask of `stmk`, or what else `srvr` is asked for.
    pub(crate) argument: Option<i64>,
    /// Whether `4lw.commands.whitelist` allows the word.
    pub(crate) is_allowed: bool,
}

/// The four-letter words (`FourLetterCommands`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are the words")]
pub(crate) enum Word {
    Conf,
    Cons,
    Crst,
    Dirs,
    Dump,
    Envi,
    Gtmk,
    Hash,
    Isro,
    Mntr,
    Ruok,
    Srst,
    Srvr,
    Stat,
    Stmk,
    Wchc,
    Wchp,
    Wchs,
    /// What telnet sends on Ctrl-C; recognized only to answer that it is not allowed.
    TelnetClose,
}

const ALL: &[(Word, [u8; 4], &str)] = &[
    (Word::Conf, *b"conf", "conf"),
    (Word::Cons, *b"cons", "cons"),
    (Word::Crst, *b"crst", "crst"),
    (Word::Dirs, *b"dirs", "dirs"),
    (Word::Dump, *b"dump", "dump"),
    (Word::Envi, *b"envi", "envi"),
    (Word::Gtmk, *b"gtmk", "gtmk"),
    (Word::Hash, *b"hash", "hash"),
    (Word::Isro, *b"isro", "isro"),
    (Word::Mntr, *b"mntr", "mntr"),
    (Word::Ruok, *b"ruok", "ruok"),
    (Word::Srst, *b"srst", "srst"),
    (Word::Srvr, *b"srvr", "srvr"),
    (Word::Stat, *b"stat", "stat"),
    (Word::Stmk, *b"stmk", "stmk"),
    (Word::Wchc, *b"wchc", "wchc"),
    (Word::Wchp, *b"wchp", "wchp"),
    (Word::Wchs, *b"wchs", "wchs"),
    (Word::TelnetClose, [0xff, 0xf4, 0xff, 0xfd], "telnet close"),
];

impl Word {
    /// Recognizes a word in the first four bytes of a connection.
    pub(crate) fn from_bytes(bytes: [u8; 4]) -> Option<Self> {
        ALL.iter().find(|(_, known, _)| *known == bytes).map(|(word, ..)| *word)
    }

    /// The name in `4lw.commands.whitelist`.
    pub(crate) fn name(self) -> &'static str {
        ALL.iter().find(|(word, ..)| *word == self).map_or("", |(.., name)| name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_known_by_their_bytes() {
        assert_eq!(Word::from_bytes(*b"srvr"), Some(Word::Srvr));
        assert_eq!(Word::from_bytes([0xff, 0xf4, 0xff, 0xfd]), Some(Word::TelnetClose));
        assert_eq!(Word::from_bytes(*b"GET "), None);
        assert_eq!(Word::TelnetClose.name(), "telnet close");
    }
}
