//! Where Java's tables differ from those of the web, which `encoding_rs` has.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

/// How Java's encoding differs from the web's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Variant {
    Same,
    /// Only characters up to this one.
    UpTo(char),
    EucKr,
    Ms936,
    Gbk,
    Gb2312,
    Big5,
    Ms950,
    Ms932,
    ShiftJis,
    EucJp,
    EucJpLinux,
}

impl Variant {
    /// Java's code for a character, from the web's.
    pub(super) fn correct(self, c: char, web: Option<u32>) -> Option<u32> {
        match self {
            Variant::Same => web,
            Variant::UpTo(last) => web.filter(|_| c <= last),
            Variant::EucKr if c == '\u{327e}' => Some(0xa2e8),
            Variant::EucKr => web.filter(is_euc),
            Variant::Ms936 => ms936(web),
            Variant::Gbk => gbk(c, web),
            Variant::Gb2312 => gb2312(c, web),
            Variant::Big5 => big5(c, web),
            Variant::Ms950 => ms950(c, web),
            Variant::Ms932 => ms932(c, web),
            Variant::ShiftJis => shift_jis(c, web),
            Variant::EucJpLinux => euc_jp(c, web),
            Variant::EucJp => euc_jp(c, web).or_else(|| JIS_X_0212.get(&c).copied()),
        }
    }
}

/// Two bytes, both in the upper half.
fn is_euc(code: &u32) -> bool {
    code >> 8 > 0xa0 && code & 0xff > 0xa0
}

/// Without what GB18030 has added.
fn ms936(web: Option<u32>) -> Option<u32> {
    match web? {
        0xa6d9..=0xa6df | 0xa6ec | 0xa6ed | 0xa6f3 | 0xa8bc | 0xa8bf => None,
        0xa989..=0xa995 | 0xfe50..=0xfeff => None,
        code => Some(code),
    }
}

fn gbk(c: char, web: Option<u32>) -> Option<u32> {
    match c {
        '\u{20ac}' => Some(0xa2e3),
        '\u{2641}' => Some(0xa892),
        '\u{2295}' => None,
        _ => ms936(web),
    }
}

fn gb2312(c: char, web: Option<u32>) -> Option<u32> {
    match (c, web) {
        ('\u{2015}', _) => Some(0xa1aa),
        ('\u{30fb}', _) => Some(0xa1a4),
        ('\u{b7}' | '\u{2014}' | '\u{2170}'..='\u{2179}', _) => None,
        (_, Some(0xa6d9..=0xa6ff | 0xa8bb..=0xa8c0)) => None,
        _ => web.filter(is_euc),
    }
}

fn ms950(c: char, web: Option<u32>) -> Option<u32> {
    match (c, web) {
        ('\u{2593}', _) => Some(0xf9fe),
        ('\u{4edd}', _) => Some(0xc969),
        (_, Some(0xa3c0..=0xa3e0 | 0xc6a1..=0xc8fe | 0xf9fe..)) => None,
        _ => web,
    }
}

/// Kana, Cyrillic letters and numbers, in the order of their codes from 0xc6a1.
const BIG5_BLOCK: [RangeInclusive<char>; 13] = [
    'ヾ'..='ヾ',
    'ゝ'..='ゞ',
    '々'..='々',
    'ぁ'..='ん',
    'ァ'..='ヶ',
    '\u{414}'..='\u{415}',
    '\u{401}'..='\u{401}',
    '\u{416}'..='\u{41c}',
    '\u{423}'..='\u{435}',
    '\u{451}'..='\u{451}',
    '\u{436}'..='\u{44f}',
    '①'..='⑩',
    '⑴'..='⑽',
];

fn big5(c: char, web: Option<u32>) -> Option<u32> {
    if let Some(at) = BIG5_BLOCK.into_iter().flatten().position(|it| it == c) {
        return (0xc6a1..=0xc6fe).chain(0xc740..=0xc77e).chain(0xc7a1..=0xc7fe).nth(at);
    }
    Some(match c {
        '\u{a2}' => 0xa246,
        '\u{a3}' => 0xa247,
        '\u{a5}' => 0xa244,
        '\u{2022}' => 0xa145,
        '\u{203e}' => 0xa1c2,
        '\u{223c}' => 0xa1e3,
        '\u{2550}' => 0xa2a4,
        '\u{255e}' => 0xa2a5,
        '\u{2561}' => 0xa2a7,
        '\u{256a}' => 0xa2a6,
        '\u{2609}' => 0xa1f3,
        '\u{2641}' => 0xa1f2,
        '\u{4edd}' => 0xc969,
        '\u{ff0f}' => 0xa241,
        '\u{ff3c}' => 0xa242,
        '\u{ff64}' => 0xa14e,
        _ => match ms950(c, web)? {
            0xa145 | 0xa14e | 0xa15a | 0xa1c2 | 0xa1c3 | 0xa1c5 | 0xa1e3 | 0xa1f2 | 0xa1f3 => {
                return None;
            }
            0xa241 | 0xa242 | 0xa244 | 0xa246 | 0xa247 | 0xa3e1 | 0xf9d6.. => return None,
            code => code,
        },
    })
}

fn ms932(c: char, web: Option<u32>) -> Option<u32> {
    Some(match c {
        '\u{a2}' => 0x8191,
        '\u{a3}' => 0x8192,
        '\u{ab}' => 0x81e1,
        '\u{ac}' => 0x81ca,
        '\u{af}' => 0x8150,
        '\u{b5}' => 0x83ca,
        '\u{b7}' => 0x8145,
        '\u{b8}' => 0x8143,
        '\u{bb}' => 0x81e2,
        '\u{3094}' => 0x8394,
        '\u{2212}' => return None,
        _ => web?,
    })
}

/// A symbol of JIS X 0208, the character that the web has in its place, and its codes in Shift_JIS
/// and EUC-JP.
const JIS_SYMBOLS: [(char, char, u32, u32); 7] = [
    ('\u{a2}', '\u{ffe0}', 0x8191, 0xa1f1),
    ('\u{a3}', '\u{ffe1}', 0x8192, 0xa1f2),
    ('\u{ac}', '\u{ffe2}', 0x81ca, 0xa2cc),
    ('\u{2014}', '\u{2015}', 0x815c, 0xa1bd),
    ('\u{2016}', '\u{2225}', 0x8161, 0xa1c2),
    ('\u{2212}', '\u{ff0d}', 0x817c, 0xa1dd),
    ('\u{301c}', '\u{ff5e}', 0x8160, 0xa1c1),
];

fn shift_jis(c: char, web: Option<u32>) -> Option<u32> {
    match JIS_SYMBOLS.iter().find(|it| it.0 == c || it.1 == c) {
        Some((symbol, _, code, _)) => (*symbol == c).then_some(*code),
        None => web.filter(|code| !matches!(code, 0x8740..=0x879f | 0xfa40..)),
    }
}

fn euc_jp(c: char, web: Option<u32>) -> Option<u32> {
    match JIS_SYMBOLS.iter().find(|it| it.0 == c || it.1 == c) {
        Some((symbol, _, _, code)) => (*symbol == c).then_some(*code),
        None => web.filter(|code| !matches!(code, 0xada1..=0xadfe | 0xf9a1..)),
    }
}

/// The web only decodes these codes of three bytes.
static JIS_X_0212: LazyLock<BTreeMap<char, u32>> = LazyLock::new(|| {
    let decode = |code: u32| {
        let bytes = code.to_be_bytes();
        let text =
            encoding_rs::EUC_JP.decode_without_bom_handling_and_without_replacement(&bytes[1..])?;
        Some((text.chars().next()?, code))
    };
    (0x8f_a1a1..=0x8f_fefe).filter_map(decode).collect()
});
