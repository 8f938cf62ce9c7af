//! Passwords and PINs that fipple chooses, and that people have to type.

use fipple_cluster::net::Random;

use crate::Error;

/// The length of a phone's password: nobody guesses 79 random bits over SIP.
pub const PHONE_PASSWORD_LENGTH: usize = 16;

/// Letters and digits, without those that look alike on a phone's display.
const CHARACTERS: &[u8] = b"abcdefghjkmnpqrstuvwxyz23456789";

pub fn password(random: &dyn Random, length: usize) -> Result<String, Error> {
    drawn(random, CHARACTERS, length)
}

pub fn drawn(random: &dyn Random, from: &[u8], length: usize) -> Result<String, Error> {
    // With two bytes for each, no character is noticeably more likely than another.
    let mut bytes = vec![0; 2 * length];
    random.fill(&mut bytes).map_err(Error::io("generate a random password"))?;
    let numbers = bytes.chunks(2).map(|pair| usize::from(pair[0]) << 8 | usize::from(pair[1]));
    Ok(numbers.map(|number| char::from(from[number % from.len()])).collect())
}
