//! Writes DER, including values that no tool would write.

pub type Der = Vec<u8>;

pub const PRINTABLE: u8 = 0x13;
pub const UTF8: u8 = 0x0c;
pub const IA5: u8 = 0x16;
pub const TELETEX: u8 = 0x14;
pub const BMP: u8 = 0x1e;

pub fn value(tag: u8, content: impl AsRef<[u8]>) -> Der {
    let content = content.as_ref();
    let [high, low] = u16::try_from(content.len()).unwrap().to_be_bytes();
    let head = match content.len() {
        ..0x80 => vec![tag, low],
        0x80..0x100 => vec![tag, 0x81, low],
        _ => vec![tag, 0x82, high, low],
    };
    [&head, content].concat()
}

pub fn sequence(members: &[Der]) -> Der {
    value(0x30, members.concat())
}

/// A constructed value with a context tag.
pub fn tagged(number: u8, members: &[Der]) -> Der {
    value(0xa0 | number, members.concat())
}

/// For numbers below 128.
pub fn integer(number: u8) -> Der {
    value(2, [number])
}

pub fn yes() -> Der {
    value(1, [0xff])
}

pub fn bits(bytes: &[u8]) -> Der {
    value(3, [&[0], bytes].concat())
}

pub fn oid(dotted: &str) -> Der {
    let arcs: Vec<u32> = dotted.split('.').map(|arc| arc.parse().unwrap()).collect();
    let mut content = Vec::new();
    for arc in [arcs[0] * 40 + arcs[1]].iter().chain(&arcs[2..]) {
        let leading = (1..5).rev().map(|at| arc >> (7 * at)).filter(|high| *high > 0);
        content.extend(leading.map(|high| high as u8 | 0x80));
        content.push(*arc as u8 & 0x7f);
    }
    value(6, content)
}

/// The start of a year of this century.
pub fn year(year: u32) -> Der {
    value(0x17, format!("{:02}0101000000Z", year - 2000))
}

/// One relative distinguished name.
pub fn attribute(kind: &str, tag: u8, text: &str) -> Der {
    let bytes = match tag {
        BMP => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        _ => text.as_bytes().to_vec(),
    };
    value(0x31, sequence(&[oid(kind), value(tag, bytes)]))
}
