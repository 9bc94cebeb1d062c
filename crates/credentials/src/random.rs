use sasl::Error;

/// Random bytes for one login with SASL, on either side. They are never to be used again.
///
/// # Errors
/// [`Error::NoRandomness`]
pub fn login_random<const BYTES: usize>() -> Result<[u8; BYTES], Error> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(|_| Error::NoRandomness)?;
    Ok(bytes)
}
