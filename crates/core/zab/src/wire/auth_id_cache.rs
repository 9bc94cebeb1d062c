//! Avoids decoding the same client identities for every forwarded request.

use std::sync::Arc;

use proto::Id;
use proto::jute::Reader;

use super::Error;

/// Longer lists of identities are not cached.
const CACHED_MAX_BYTES: usize = 256;

/// Caches the identities of the last request on a connection. Most requests of a learner
/// come from clients with the same identities, which are then decoded once.
#[derive(Debug, Clone, Default)]
pub struct AuthIdCache {
    bytes: Vec<u8>,
    ids: Option<Arc<[Id]>>,
}

impl AuthIdCache {
    /// Reads a vector of identities.
    pub(super) fn read(&mut self, r: &mut Reader<'_>) -> Result<Option<Arc<[Id]>>, Error> {
        let rest = r.remaining();
        // A vector ends where its bytes say, so equal bytes are an equal vector.
        if self.ids.is_some() && rest.starts_with(&self.bytes) {
            r.slice(self.bytes.len())?;
            return Ok(self.ids.clone());
        }
        let ids: Option<Arc<[Id]>> = r.vector(Id::decode)?.map(Arc::from);
        let bytes = &rest[..rest.len() - r.remaining().len()];
        if ids.is_some() && bytes.len() <= CACHED_MAX_BYTES {
            self.bytes = bytes.to_vec();
            self.ids.clone_from(&ids);
        }
        Ok(ids)
    }
}

#[cfg(test)]
mod tests {
    use proto::jute::Put;

    use super::*;

    fn encoded(ids: &[Id]) -> Vec<u8> {
        let mut out = Vec::new();
        out.put_count(Some(ids.len()));
        ids.iter().for_each(|id| id.encode(&mut out));
        out
    }

    #[test]
    fn cached_ids_never_stand_in_for_other_ids() {
        let mut known = AuthIdCache::default();
        let (one, two) = (Id::new("ip", "10.0.0.1"), Id::new("digest", "bob:x"));
        let long = Id::new("x509", &"n".repeat(300));
        let asked = [vec![one.clone()], vec![one.clone()], vec![one, two], vec![], vec![long]];
        for ids in asked.iter().chain(asked.iter().rev()) {
            let mut bytes = encoded(ids);
            bytes.extend([7; 3]);
            let mut reader = Reader::new(&bytes);
            let read = known.read(&mut reader).unwrap();
            assert_eq!(read.as_deref(), Some(&ids[..]));
            assert_eq!(reader.remaining(), [7; 3]);
        }
        assert_eq!(known.read(&mut Reader::new(&(-1i32).to_be_bytes())), Ok(None));
    }
}
