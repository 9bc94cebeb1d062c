/// No more is set aside for a batch that may never come.
const ROOM_MAX_BYTES: usize = 64 << 10;

/// Takes a batch, and leaves room for a somewhat larger one: a vector that grows from nothing is
/// allocated and copied again and again.
pub fn take_leaving_room<T>(batch: &mut Vec<T>) -> Vec<T> {
    let room = (2 * batch.len()).next_power_of_two().min(ROOM_MAX_BYTES / size_of::<T>());
    std::mem::replace(batch, Vec::with_capacity(room))
}
