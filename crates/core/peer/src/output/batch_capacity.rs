//! Hands a batch to another thread, and preallocates the next one.

/// The most that is preallocated for the next batch.
const CAPACITY_MAX_BYTES: usize = 64 << 10;

/// Takes a batch, and leaves capacity for a somewhat larger one: a vector that grows from nothing
/// is allocated and copied again and again.
pub fn take_with_capacity<T>(batch: &mut Vec<T>) -> Vec<T> {
    let capacity = (2 * batch.len()).next_power_of_two().min(CAPACITY_MAX_BYTES / size_of::<T>());
    std::mem::replace(batch, Vec::with_capacity(capacity))
}
