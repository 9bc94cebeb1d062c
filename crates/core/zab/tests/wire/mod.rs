//! The bytes between servers: what Java 3.9.5 writes, and malformed input.

mod garbage;
mod golden;
