//! A zxid in JSON is a hex string.

use proto::Zxid;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serializer};

pub fn serialize<S: Serializer>(zxid: &Zxid, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(zxid)
}

pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Zxid, D::Error> {
    Zxid::parse(&String::deserialize(from)?).ok_or_else(|| D::Error::custom("no zxid"))
}
