//! Wraps the pages of a fax in a PDF. Both formats have the same compression, so no pixel is
//! decoded.

use std::io::Cursor;

use pdf_writer::{Content, Filter, Finish, Name, Pdf, Rect, Ref};
use tiff::decoder::Decoder;
use tiff::decoder::ifd::Value;
use tiff::tags::Tag;

use crate::POINTS_PER_INCH;

/// The most pages of a file. Its directories can form a circle.
const PAGES_MAX: usize = 1_000;

/// TIFF's numbers for the compressions of ITU-T T.4 and T.6, and the tag with the options of T.4.
const T4: u16 = 3;
const T6: u16 = 4;
const T4_OPTIONS: Tag = Tag::Unknown(292);

struct Page {
    pixels: [u32; 2],
    per_inch: [f32; 2],
    /// How PDF names the compression: below 0 for T.6, 0 for T.4, above for T.4 in two dimensions.
    k: i32,
    is_inverted: bool,
    /// Each with its number of rows.
    strips: Vec<(u32, Vec<u8>)>,
}

/// None if it is not the page of a fax.
fn page_of(decoder: &mut Decoder<Cursor<&[u8]>>, file: &[u8]) -> Option<Page> {
    let (width, height) = decoder.dimensions().ok()?;
    let mut number = |tag| decoder.find_tag_unsigned::<u32>(tag).ok().flatten();
    let k = match u16::try_from(number(Tag::Compression)?).ok()? {
        T6 => -1,
        T4 => (number(T4_OPTIONS).unwrap_or(0) & 1) as i32 * 4,
        _ => return None,
    };
    let is_reversed = number(Tag::FillOrder) == Some(2);
    let is_inverted = number(Tag::PhotometricInterpretation) == Some(1);
    let unit = if number(Tag::ResolutionUnit) == Some(3) { 2.54 } else { 1.0 };
    let rows = number(Tag::RowsPerStrip).unwrap_or(height).max(1);
    let per_inch = [Tag::XResolution, Tag::YResolution].map(|tag| match decoder.find_tag(tag) {
        Ok(Some(Value::Rational(above @ 1.., below @ 1..))) => unit * above as f32 / below as f32,
        _ => 200.0,
    });
    let [starts, lengths] = [Tag::StripOffsets, Tag::StripByteCounts]
        .map(|tag| decoder.find_tag_unsigned_vec::<usize>(tag).ok().flatten());
    let places = starts?.into_iter().zip(lengths?).zip((0..height).step_by(rows as usize));
    let strips = places.map(|((start, length), top)| {
        let bytes = file.get(start..start.checked_add(length)?)?.iter();
        let bytes = bytes.map(|byte| if is_reversed { byte.reverse_bits() } else { *byte });
        Some((rows.min(height - top), bytes.collect()))
    });
    let mut room = file.len();
    // Strips that overlap would make a huge file of a small one.
    let strips = strips.map(|strip: Option<(u32, Vec<u8>)>| {
        room = room.checked_sub(strip.as_ref()?.1.len())?;
        strip
    });
    Some(Page {
        pixels: [width, height],
        per_inch,
        k,
        is_inverted,
        strips: strips.collect::<Option<_>>()?,
    })
}

fn pages_of(file: &[u8]) -> Option<Vec<Page>> {
    let mut decoder = Decoder::new(Cursor::new(file)).ok()?;
    let mut pages = vec![page_of(&mut decoder, file)?];
    let mut bytes = 0;
    // A fax that was cut off can end with half a page.
    while decoder.more_images() && pages.len() < PAGES_MAX && decoder.next_image().is_ok() {
        let Some(page) = page_of(&mut decoder, file) else { break };
        bytes += page.strips.iter().map(|(_, strip)| strip.len()).sum::<usize>();
        pages.extend((bytes <= file.len()).then_some(page));
    }
    Some(pages)
}

/// A PDF with the pages of a fax. None if the file is not one.
pub fn to_pdf(tiff: &[u8]) -> Option<Vec<u8>> {
    let (mut pdf, mut next) = (Pdf::new(), Ref::new(1));
    let [catalog, tree] = [(); 2].map(|()| next.bump());
    let mut kids = Vec::new();
    for Page { pixels, per_inch, k, is_inverted, strips } in pages_of(tiff)? {
        let [per_column, per_row] = per_inch.map(|dots| POINTS_PER_INCH / dots);
        let [width, height] = [pixels[0] as f32 * per_column, pixels[1] as f32 * per_row];
        let (mut content, mut images, mut bottom) = (Content::new(), Vec::new(), height);
        for (rows, bytes) in strips {
            let (id, name) = (next.bump(), format!("I{}", images.len()));
            let mut image = pdf.image_xobject(id, &bytes);
            image.filter(Filter::CcittFaxDecode);
            image.width(pixels[0] as i32).height(rows as i32).bits_per_component(1);
            image.color_space().device_gray();
            let mut parameters = image.insert(Name(b"DecodeParms")).dict();
            parameters.pair(Name(b"K"), k).pair(Name(b"Columns"), pixels[0] as i32);
            parameters.pair(Name(b"Rows"), rows as i32).pair(Name(b"BlackIs1"), is_inverted);
            parameters.pair(Name(b"EndOfLine"), k >= 0);
            parameters.finish();
            image.finish();
            bottom -= rows as f32 * per_row;
            content.save_state().transform([width, 0.0, 0.0, rows as f32 * per_row, 0.0, bottom]);
            content.x_object(Name(name.as_bytes())).restore_state();
            images.push((name, id));
        }
        let [id, drawing] = [(); 2].map(|()| next.bump());
        pdf.stream(drawing, &content.finish());
        let mut page = pdf.page(id);
        page.parent(tree).media_box(Rect::new(0.0, 0.0, width, height)).contents(drawing);
        page.resources()
            .x_objects()
            .pairs(images.iter().map(|(name, id)| (Name(name.as_bytes()), *id)));
        kids.push(id);
    }
    pdf.catalog(catalog).pages(tree);
    pdf.pages(tree).count(kids.len() as i32).kids(kids);
    Some(pdf.finish())
}
