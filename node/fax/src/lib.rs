//! Turns a PDF into the pages of a fax, and back. FreeSWITCH sends and receives faxes as TIFF
//! files.

mod omissions;
mod received;
mod rendering;

pub use received::to_pdf;
pub use rendering::{PAGES_MAX, to_tiff, to_tiff_coded};

/// The unit of lengths in a PDF.
const POINTS_PER_INCH: f32 = 72.0;

#[cfg(test)]
mod tests;
