#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| conformance::fuzz::run("frames", input));
