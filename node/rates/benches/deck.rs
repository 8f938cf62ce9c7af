//! Measures how long a price list takes to import, to load and to search. Prints a JSON line for
//! each size.
//!
//!     cargo bench --package fipple-rates --features import

#![expect(clippy::disallowed_methods, reason = "a benchmark needs the real clock")]
#![expect(clippy::print_stdout, reason = "what a benchmark is for")]
#![expect(clippy::unwrap_used, reason = "a benchmark that cannot run may say so by ending")]

use std::collections::BTreeSet;
use std::hint::black_box;
use std::time::Instant;

use fipple_rates::Deck;
use fipple_rates::import::{Options, import};

const LOOKUPS: usize = 1_000_000;

/// The same numbers in each run.
fn random(state: &mut u64) -> u64 {
    *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
    *state >> 24
}

fn measure(count: usize) {
    let (mut state, mut prefixes) = (1, BTreeSet::new());
    while prefixes.len() < count {
        let digits = (random(&mut state) % 900_000_000 + 100_000_000).to_string();
        prefixes.insert(digits[..3 + random(&mut state) as usize % 7].to_owned());
    }
    let mut file = "Destination,Prefix,Rate (EUR),Billing,Effective date\r\n".to_owned();
    for prefix in &prefixes {
        let (name, price) = (&prefix[..3], random(&mut state) % 50);
        file += &format!("Zone {name},{prefix},0.{price:04},30/6,2026-12-01\r\n");
    }
    let prefixes = Vec::from_iter(prefixes);
    let number = |_| {
        let prefix = &prefixes[random(&mut state) as usize % count];
        format!("{prefix}{:010}", random(&mut state))[..12].to_owned()
    };
    let numbers: Vec<String> = (0..LOOKUPS).map(number).collect();
    let options = Options { now_s: 1_800_000_000, ..Options::default() };

    let begun = Instant::now();
    let stored = import(file.as_bytes(), &options, &Deck::default()).unwrap().0.to_bytes();
    let import_ms = begun.elapsed().as_millis();
    let begun = Instant::now();
    let deck = Deck::from_bytes(&stored).unwrap();
    let load_ms = begun.elapsed().as_millis();
    let begun = Instant::now();
    for number in &numbers {
        black_box(deck.find(black_box(number), options.now_s.into()).unwrap());
    }
    let lookup_ns = begun.elapsed().as_nanos() / LOOKUPS as u128;
    let (stored_bytes, memory_bytes) = (stored.len(), deck.size_bytes());
    println!(
        "{{\"prefixes\":{count},\"import_ms\":{import_ms},\"load_ms\":{load_ms},\
         \"lookup_ns\":{lookup_ns},\"stored_bytes\":{stored_bytes},\
         \"memory_bytes\":{memory_bytes}}}"
    );
}

fn main() {
    [100_000, 1_000_000].into_iter().for_each(measure);
}
