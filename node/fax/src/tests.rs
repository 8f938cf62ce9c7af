use hayro::hayro_syntax::Pdf as Parsed;
use hayro::vello_cpu::color::palette::css::WHITE;
use hayro::{PixmapSettings, RenderCache, render};
use pdf_writer::{Content, Pdf, Rect, Ref};

use super::*;

/// Pages of these sizes, each with a black square in its top left corner.
fn pdf(sizes: &[[f32; 2]]) -> Vec<u8> {
    let (mut pdf, mut next) = (Pdf::new(), Ref::new(3));
    let mut kids = Vec::new();
    for [width, height] in sizes {
        let (page, drawing, mut content) = (next.bump(), next.bump(), Content::new());
        content.rect(0.0, height - 200.0, 200.0, 200.0).fill_nonzero();
        pdf.stream(drawing, &content.finish());
        let paper = Rect::new(0.0, 0.0, *width, *height);
        pdf.page(page).parent(Ref::new(2)).media_box(paper).contents(drawing);
        kids.push(page);
    }
    pdf.catalog(Ref::new(1)).pages(Ref::new(2));
    pdf.pages(Ref::new(2)).count(kids.len() as i32).kids(kids);
    pdf.finish()
}

/// The size of each page in points, and whether it is black near its top left and top right corner.
fn seen(pdf: Vec<u8>) -> Vec<([u16; 2], [bool; 2])> {
    let (pdf, cache) = (Parsed::new(pdf).unwrap(), RenderCache::new());
    let paper = PixmapSettings { x_scale: 1.0, y_scale: 1.0, bg_color: WHITE };
    let pages = pdf.pages().iter().map(|page| {
        let picture = render(page, &cache, &Default::default(), &Default::default(), &paper);
        let corners = [50, picture.width() - 50].map(|x| picture.sample(x, 50).r < 128);
        ([picture.width(), picture.height()], corners)
    });
    pages.collect()
}

#[test]
fn pages_come_back_as_they_were_and_wide_ones_on_their_side() {
    let (tiff, count) = to_tiff(pdf(&[[595.0, 842.0], [842.0, 595.0], [842.0, 1191.0]])).unwrap();
    assert_eq!(count, 3);
    let pages =
        [([609, 841], [true, false]), ([609, 841], [false, true]), ([609, 862], [true, false])];
    assert_eq!(seen(to_pdf(&tiff).unwrap()), pages);
}

#[test]
fn other_files_are_refused() {
    assert!(to_tiff(b"Dear Sir".to_vec()).unwrap_err().contains("not a PDF"));
    assert!(to_tiff(pdf(&[[300.0, 300.0]; PAGES_MAX + 1])).unwrap_err().contains("101 pages"));
    let (tiff, _) = to_tiff(pdf(&[[300.0, 300.0]])).unwrap();
    assert_eq!((to_pdf(b"RIFF"), to_pdf(&tiff[..tiff.len() / 2])), (None, None));
}
