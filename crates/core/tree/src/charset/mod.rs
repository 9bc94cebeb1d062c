//! The encodings in which Java may have hashed a path. Before release 18 that is the locale's.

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
}

/// The bytes of one character as a number.
fn code(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |code, byte| code << 8 | u32::from(*byte))
}
