//! The encodings in which Java may have hashed a path or a password. Before release 18 that is the locale's.

mod variant;

use encoding_rs::{self as tables, EncoderResult, Encoding};

use variant::Variant;

/// An encoding other than UTF-8, as Java implements it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Charset {
    /// Java's name first, then those of the C library and of Windows.
    names: &'static [&'static str],
    table: &'static Encoding,
    variant: Variant,
}

static ALL: [Charset; 21] = [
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
    charset(&["Big5"], &tables::BIG5_INIT, Variant::Big5),
    charset(&["x-windows-950", "MS950"], &tables::BIG5_INIT, Variant::Ms950),
    charset(&["windows-31j", "MS932"], &tables::SHIFT_JIS_INIT, Variant::Ms932),
    charset(&["Shift_JIS", "SJIS"], &tables::SHIFT_JIS_INIT, Variant::ShiftJis),
    charset(&["EUC-JP"], &tables::EUC_JP_INIT, Variant::EucJp),
    charset(&["x-euc-jp-linux", "EUC-JP-LINUX"], &tables::EUC_JP_INIT, Variant::EucJpLinux),
    charset(&["EUC-KR"], &tables::EUC_KR_INIT, Variant::EucKr),
    charset(&["x-windows-949", "MS949"], &tables::EUC_KR_INIT, Variant::Same),
];

const fn charset(
    names: &'static [&'static str],
    table: &'static Encoding,
    variant: Variant,
) -> Charset {
    Charset { names, table, variant }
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
            let web = (result == EncoderResult::InputEmpty).then(|| code(&room[..len]));
            let java = self.variant.correct(c, web).unwrap_or(b'?'.into());
            bytes.extend(java.to_be_bytes().into_iter().skip_while(|byte| *byte == 0));
        }
        bytes
    }

    /// As `new String(bytes)`: what is no character becomes U+FFFD.
    pub fn decode(self, mut bytes: &[u8]) -> String {
        let mut text = String::new();
        while !bytes.is_empty() {
            let replaced = || (char::REPLACEMENT_CHARACTER, self.invalid_len(bytes));
            let (c, len) = self.first_char(bytes).unwrap_or_else(replaced);
            text.push(c);
            bytes = &bytes[len..];
        }
        text
    }

    /// The character that `bytes` begin with, and its length.
    fn first_char(self, bytes: &[u8]) -> Option<(char, usize)> {
        if let Variant::UpTo(last) = self.variant {
            let c = char::from(*bytes.first()?);
            return (c <= last).then_some((c, 1));
        }
        (1..=4).find_map(|len| {
            let code = bytes.get(..len)?;
            let web = self.table.decode_without_bom_handling_and_without_replacement(code)?;
            let c = web.chars().next()?;
            // The web's tables have codes that Java's lack, and fill the gaps of Windows' with controls.
            let is_gap = self.names[0].starts_with("windows") && ('\u{80}'..='\u{9f}').contains(&c);
            (!is_gap && self.encode(&web) == code).then_some((c, len))
        })
    }

    /// Java skips the second byte of an invalid pair too, unless a character can begin with it.
    fn invalid_len(self, bytes: &[u8]) -> usize {
        let can_begin = |byte| {
            [0x40, 0xa1, 0xb0, 0xe0]
                .into_iter()
                .any(|next| self.first_char(&[byte, next]).is_some())
        };
        match *bytes {
            [first, second, ..] if can_begin(first) && !can_begin(second) => 2,
            _ => 1,
        }
    }
}

/// The bytes of one character as a number.
fn code(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |code, byte| code << 8 | u32::from(*byte))
}
