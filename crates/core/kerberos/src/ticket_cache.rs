//! Ticket caches: the files in which `kinit` leaves a ticket (MIT's file format, versions 3
//! and 4; the `kinit` of the JDK writes 3).

use der::Decode;

use crate::fields::Fields;
use crate::kdc::Credential;
use crate::messages::{Tagged, Ticket};
use crate::{Error, Key, Principal};

/// Finds the ticket-granting ticket in a ticket cache.
///
/// # Errors
/// [`Error::Cache`] when there is none.
pub fn tgt_from_cache(bytes: &[u8]) -> Result<Credential, Error> {
    let [5, version @ (3 | 4), bytes @ ..] = bytes else {
        return Err(Error::Cache("unknown file format"));
    };
    let mut fields = Fields(bytes);
    let truncated = |()| Error::Cache("it is truncated");
    if *version == 4 {
        let _header = fields.counted::<2>().map_err(truncated)?;
    }
    let owner = principal(&mut fields).map_err(truncated)?;
    while !fields.0.is_empty() {
        if let Some(ticket) = entry(&mut fields, &owner, *version).map_err(truncated)? {
            return Ok(ticket);
        }
    }
    Err(Error::Cache("it has no ticket-granting ticket; get one with kinit"))
}

fn principal(fields: &mut Fields<'_>) -> Result<Principal, ()> {
    let (_kind, count) = (fields.number::<4>()?, fields.number::<4>()?);
    let realm = fields.text::<4>()?;
    let parts = (0..count).map(|_| fields.text::<4>()).collect::<Result<_, _>>()?;
    Ok(Principal::new(parts, realm))
}

/// `None` for service tickets and configuration entries.
fn entry(
    fields: &mut Fields<'_>,
    owner: &Principal,
    version: u8,
) -> Result<Option<Credential>, ()> {
    let (client, service) = (principal(fields)?, principal(fields)?);
    let cipher = fields.number::<2>()?;
    if version == 3 {
        let _cipher_again = fields.number::<2>()?;
    }
    let key = fields.counted::<4>()?;
    let (_logged_in, _starts) = (fields.number::<4>()?, fields.number::<4>()?);
    let (ends, _renewable_until) = (fields.number::<4>()?, fields.number::<4>()?);
    let (_is_session_key, _flags) = (fields.number::<1>()?, fields.number::<4>()?);
    for _addresses_and_rights in 0..2 {
        for _ in 0..fields.number::<4>()? {
            fields.number::<2>()?;
            fields.counted::<4>()?;
        }
    }
    let ticket = fields.counted::<4>()?;
    fields.counted::<4>()?;
    let is_it =
        client == *owner && service.matches(&Principal::krbtgt(owner.realm(), owner.realm()));
    let parsed = (Key::new(cipher as i32, key), Tagged::<1, Ticket>::from_der(ticket));
    let (true, (Ok(key), Ok(ticket))) = (is_it, parsed) else { return Ok(None) };
    Ok(Some(Credential { client, ticket, key, ends: u64::from(ends) }))
}
