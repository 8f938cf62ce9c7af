//! Draws the pages of a PDF in black and white, in the size of a fax.

use std::io::Cursor;

use fax::encoder::Encoder;
use fax::{Color, VecWriter};
use fipple_message::{Message, message};
use hayro::hayro_interpret::InterpreterSettings;
use hayro::hayro_syntax::Pdf;
use hayro::hayro_syntax::page::Page;
use hayro::vello_cpu::color::palette::css::WHITE;
use hayro::{PixmapSettings, RenderCache, RenderSettings, render};
use tiff::TiffResult;
use tiff::encoder::{Rational, TiffEncoder};
use tiff::tags::Tag;

use crate::POINTS_PER_INCH;
use crate::omissions::{Omissions, is_cut_off, is_dynamic_form};

/// The most pages of a fax. They take about an hour.
pub const PAGES_MAX: usize = 100;

/// The width that every fax machine takes, in pixels, and the resolution "fine".
const WIDTH: u32 = 1_728;
const PER_INCH: [u32; 2] = [204, 196];

/// Longer pages are made smaller: the length of US Legal.
const LENGTH_MAX_INCHES: f32 = 14.0;

/// Greys outside this range become black or white. The dots of a tinted background take minutes to
/// send, and hide the text.
const GREYS: std::ops::Range<u32> = 96..208;

/// In which order the pixels of a square turn white as a grey gets lighter.
const DITHER: [[u32; 4]; 4] = [[0, 8, 2, 10], [12, 4, 14, 6], [3, 11, 1, 9], [15, 7, 13, 5]];

/// The rows of a page, and their number. A wide page is turned on its side.
fn draw<'a>(
    page: &'a Page<'a>,
    cache: &RenderCache<'a>,
    settings: &InterpreterSettings,
) -> (Vec<u8>, u32) {
    let (width, height) = page.render_dimensions();
    let is_turned = width > height;
    let [across, along] =
        [width.min(height), width.max(height)].map(|it| it.max(1.0) / POINTS_PER_INCH);
    let scale =
        (WIDTH as f32 / PER_INCH[0] as f32 / across).min(LENGTH_MAX_INCHES / along).min(1.0);
    let [x_scale, y_scale] = PER_INCH.map(|dots| scale * dots as f32 / POINTS_PER_INCH);
    let (x_scale, y_scale) = if is_turned { (y_scale, x_scale) } else { (x_scale, y_scale) };
    let crisp = RenderSettings { aliasing_threshold: Some(110), ..RenderSettings::default() };
    let paper = PixmapSettings { x_scale, y_scale, bg_color: WHITE };
    let picture = render(page, cache, settings, &crisp, &paper);
    let size = [picture.width(), picture.height()].map(u32::from);
    let [columns, rows] = if is_turned { [size[1], size[0]] } else { size };
    let margin = WIDTH.saturating_sub(columns) / 2;
    let color = |x: u32, y: u32| {
        let Some(x) = x.checked_sub(margin).filter(|x| *x < columns) else { return Color::White };
        let at = if is_turned { (columns - 1 - x) * size[0] + y } else { y * size[0] + x };
        let Some(pixel) = picture.data().get(at as usize) else { return Color::White };
        let grey = (3 * u32::from(pixel.r) + 6 * u32::from(pixel.g) + u32::from(pixel.b)) / 10;
        let step = DITHER[y as usize % 4][x as usize % 4];
        let limit = GREYS.start + (GREYS.end - GREYS.start) * step / 15;
        if grey < limit { Color::Black } else { Color::White }
    };
    let mut encoder = Encoder::new(VecWriter::new());
    for y in 0..rows.max(1) {
        let Ok(()) = encoder.encode_line((0..WIDTH).map(|x| color(x, y)), WIDTH);
    }
    let Ok(writer) = encoder.finish();
    (writer.finish(), rows.max(1))
}

fn write(pages: &[(Vec<u8>, u32)]) -> TiffResult<Vec<u8>> {
    let mut file = Cursor::new(Vec::new());
    let mut tiff = TiffEncoder::new(&mut file)?;
    for (bytes, rows) in pages {
        let mut page = tiff.image_directory()?;
        let start = page.write_data(&bytes[..])?;
        for (tag, number) in [
            (Tag::ImageWidth, WIDTH),
            (Tag::ImageLength, *rows),
            (Tag::RowsPerStrip, *rows),
            (Tag::StripOffsets, start as u32),
            (Tag::StripByteCounts, bytes.len() as u32),
        ] {
            page.write_tag(tag, number)?;
        }
        // One bit for each pixel, T.6, white is 0, inches.
        for (tag, number) in [
            (Tag::BitsPerSample, 1_u16),
            (Tag::SamplesPerPixel, 1),
            (Tag::Compression, 4),
            (Tag::PhotometricInterpretation, 0),
            (Tag::ResolutionUnit, 2),
        ] {
            page.write_tag(tag, number)?;
        }
        page.write_tag(Tag::XResolution, Rational { n: PER_INCH[0], d: 1 })?;
        page.write_tag(Tag::YResolution, Rational { n: PER_INCH[1], d: 1 })?;
        page.finish()?;
    }
    Ok(file.into_inner())
}

/// The TIFF file that FreeSWITCH sends, and its number of pages. A hostile PDF can take any amount
/// of time, memory and stack, so call this in a process of its own.
///
/// # Errors
/// Why the file cannot be sent.
pub fn to_tiff(pdf: Vec<u8>) -> Result<(Vec<u8>, usize), String> {
    to_tiff_coded(pdf).map_err(|why| why.value)
}

/// The same, with errors that can be translated.
///
/// # Errors
/// As for [`to_tiff`].
pub fn to_tiff_coded(pdf: Vec<u8>) -> Result<(Vec<u8>, usize), Message> {
    let unreadable = "the file is not a PDF, is damaged, or needs a password";
    let remedy = "Print it to a new PDF, and send that";
    let is_cut_off = is_cut_off(&pdf);
    let pdf = Pdf::new(pdf).map_err(|_| unreadable)?;
    if is_cut_off {
        return Err("the PDF is cut off: save or download it again".into());
    } else if is_dynamic_form(&pdf) {
        return Err(message!(
            "the PDF is a form that only Adobe Reader can draw. {0}",
            Message::from(remedy)
        ));
    }
    let count = pdf.pages().len();
    if !(1..=PAGES_MAX).contains(&count) {
        return Err(message!(
            "the PDF has {0} pages, and a fax may have 1 to {1}",
            count,
            PAGES_MAX
        ));
    }
    let (cache, mut omissions, mut pages) = (RenderCache::new(), Omissions::default(), Vec::new());
    for (page, number) in pdf.pages().iter().zip(1..) {
        pages.push(draw(page, &cache, &omissions.settings()));
        if let Some(what) = omissions.of(&pdf, page) {
            return Err(message!(
                "page {0} would be incomplete: {1}. {2}",
                number,
                Message::from(what),
                Message::from(remedy)
            ));
        }
    }
    Ok((write(&pages).map_err(|error| error.to_string())?, count))
}
