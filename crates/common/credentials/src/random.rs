use sasl::Error;

/// Random bytes for one SASL exchange, on either side. They must not be reused.
///
/// # Errors
/// [`Error::NoRandomness`]
pub fn login_random<const BYTES: usize>() -> Result<[u8; BYTES], Error> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(|_| Error::NoRandomness)?;
    Ok(bytes)
}
