//! The encodings in which Java may have hashed a path. Before release 18 that is the locale's.

use encoding_rs::{self as tables, EncoderResult, Encoding};

/// An encoding other than UTF-8, as Java implements it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Charset {
    /// Java's name first, then those of the C library and of Windows.
    names: &'static [&'static str],
    table: &'static Encoding,
    variant: Variant,
}

/// How Java's encoding differs from the web's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variant {
    Same,
    /// Only characters up to this one.
    UpTo(char),
    /// Only characters whose bytes are all in the upper half, as in EUC.
    Euc,
    Ms936,
    Gbk,
    Gb2312,
}

static ALL: [Charset; 18] = [
    charset(
        &["US-ASCII", "ANSI_X3.4-1968", "ASCII"],
        &tables::WINDOWS_1252_INIT,
        Variant::UpTo('\x7f'),
    ),
    charset(&["GBK"], &tables::GBK_INIT, Variant::Gbk),
    charset(&["x-mswin-936", "MS936"], &tables::GBK_INIT, Variant::Ms936),
    charset(&["GB2312", "EUC-CN"], &tables::GBK_INIT, Variant::Gb2312),
    charset(&["GB18030"], &tables::GB18030_INIT, Variant::Same),
    charset(&["ISO-8859-1", "8859-1"], &tables::WINDOWS_1252_INIT, Variant::UpTo('\u{ff}')),
    charset(&["windows-1252", "CP1252"], &tables::WINDOWS_1252_INIT, Variant::Same),
    charset(&["ISO-8859-15"], &tables::ISO_8859_15_INIT, Variant::Same),
    charset(&["ISO-8859-2"], &tables::ISO_8859_2_INIT, Variant::Same),
    charset(&["ISO-8859-5"], &tables::ISO_8859_5_INIT, Variant::Same),
    charset(&["windows-1250", "CP1250"], &tables::WINDOWS_1250_INIT, Variant::Same),
    charset(&["windows-1251", "CP1251"], &tables::WINDOWS_1251_INIT, Variant::Same),
    charset(&["KOI8-R"], &tables::KOI8_R_INIT, Variant::Same),
    charset(&["Big5", "MS950"], &tables::BIG5_INIT, Variant::Same),
    charset(&["windows-31j", "MS932", "Shift_JIS", "SJIS"], &tables::SHIFT_JIS_INIT, Variant::Same),
    charset(&["EUC-JP", "EUC-JP-LINUX"], &tables::EUC_JP_INIT, Variant::Same),
    charset(&["EUC-KR"], &tables::EUC_KR_INIT, Variant::Euc),
    charset(&["x-windows-949", "MS949"], &tables::EUC_KR_INIT, Variant::Same),
];

const fn charset(
    names: &'static [&'static str],
    table: &'static Encoding,
    variant: Variant,
) -> Charset {
    Charset { names, table, variant }
}

impl Variant {
    /// Java's bytes for a character, from the web's.
    fn correct(self, c: char, web: Option<&[u8]>) -> Option<&[u8]> {
        match (self, c, web) {
            (Variant::UpTo(last), ..) if c > last => None,
            (Variant::Gbk, '\u{20ac}', _) => Some(b"\xa2\xe3"),
            (Variant::Gbk, '\u{2641}', _) => Some(b"\xa8\x92"),
            (Variant::Gbk, '\u{2295}', _) => None,
            (Variant::Gb2312, '\u{2015}', _) => Some(b"\xa1\xaa"),
            (Variant::Gb2312, '\u{30fb}', _) => Some(b"\xa1\xa4"),
            (Variant::Gb2312, '\u{b7}' | '\u{2014}' | '\u{2170}'..='\u{2179}', _)
            | (Variant::Gb2312, _, Some([0xa6, 0xd9..=0xff] | [0xa8, 0xbb..=0xc0])) => None,
            (Variant::Euc | Variant::Gb2312, ..) => {
                web.filter(|web| web.iter().all(|byte| *byte > 0xa0))
            }
            // What GB18030 has added.
            (
                Variant::Gbk | Variant::Ms936,
                _,
                Some(
                    [0xa6, 0xd9..=0xdf | 0xec | 0xed | 0xf3]
                    | [0xa8, 0xbc | 0xbf]
                    | [0xa9, 0x89..=0x95]
                    | [0xfe, 0x50..=0xff],
                ),
            ) => None,
            _ => web,
        }
    }
}

impl Charset {
    /// The most common first.
    pub(crate) fn all() -> impl Iterator<Item = Charset> {
        ALL.iter().copied()
    }

    /// By any of its names, whatever their case and punctuation.
    pub fn named(name: &str) -> Option<Self> {
        let letters = |text: &str| text.replace(['-', '_'], "").to_ascii_lowercase();
        Self::all().find(|it| it.names.iter().any(|known| letters(known) == letters(name)))
    }

    /// As `String.getBytes`: a character that it lacks becomes a question mark.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let (mut bytes, mut encoder) = (Vec::with_capacity(text.len()), self.table.new_encoder());
        for c in text.chars() {
            let (mut source, mut room) = ([0; 4], [0; 8]);
            let source = c.encode_utf8(&mut source);
            if c.is_ascii() {
                bytes.extend_from_slice(source.as_bytes());
                continue;
            }
            let (result, _, len) =
                encoder.encode_from_utf8_without_replacement(source, &mut room, false);
            let web = (result == EncoderResult::InputEmpty).then_some(&room[..len]);
            bytes.extend_from_slice(self.variant.correct(c, web).unwrap_or(b"?"));
        }
        bytes
    }
}
