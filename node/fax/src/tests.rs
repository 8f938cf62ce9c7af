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

/// A page that writes `text` in `font`, with one annotation. Object 7 is an empty appearance, and 8
/// one with text.
fn page_with(font: &str, text: &str, annotation: &str) -> Vec<u8> {
    let stream = |content: &str| {
        format!("<</BBox[0 0 99 20]/Length {}>>stream\n{content}\nendstream", content.len())
    };
    let objects = [
        "<</Type/Catalog/Pages 2 0 R>>".to_owned(),
        "<</Type/Pages/Kids[3 0 R]/Count 1>>".to_owned(),
        "<</Type/Page/Parent 2 0 R/MediaBox[0 0 99 99]/Contents 4 0 R/Annots[6 0 R]\
         /Resources<</Font<</F 5 0 R>>>>>>"
            .to_owned(),
        stream(&format!("BT /F 9 Tf {text} Tj ET")),
        format!("<</Type/Font{font}>>"),
        format!("<</Type/Annot/Rect[0 0 99 20]{annotation}>>"),
        stream("/Tx BMC EMC"),
        stream("BT /F 9 Tf (20 mg) Tj ET"),
    ];
    let objects = objects.iter().zip(1..).map(|(it, id)| format!("{id} 0 obj\n{it}\nendobj\n"));
    format!("%PDF-1.4\n{}trailer<</Root 1 0 R>>\n%%EOF", objects.collect::<String>()).into()
}

const HELVETICA: &str = "/Subtype/Type1/BaseFont/Helvetica";

#[test]
fn what_a_viewer_would_have_to_draw_is_refused() {
    for (annotation, why) in [
        ("/Subtype/Widget/FT/Tx/V(20 mg)", "form field"),
        ("/Subtype/Widget/FT/Tx/V(20 mg)/AP<</N 7 0 R>>", "form field"),
        ("/Subtype/Widget/Parent<</FT/Tx/V(20 mg)>>", "form field"),
        ("/Subtype/Widget/FT/Btn/V/Yes/AS/Off/AP<</N<</Yes 8 0 R>>>>", "form field"),
        ("/Subtype/FreeText/Contents(urgent)", "comment"),
        ("/Subtype/Widget/FT/Tx/V(20 mg)/AP<</N 8 0 R>>", ""),
        ("/Subtype/Widget/FT/Tx/V(20 mg)/F 2", ""),
        ("/Subtype/Widget/FT/Tx/V()", ""),
        ("/Subtype/Widget/FT/Btn/V/Off/AS/Off/AP<</N<</Yes 8 0 R>>>>", ""),
        ("/Subtype/Widget/Parent<</FT/Btn/V/Other>>/AS/Off/AP<</N<</This 8 0 R>>>>", ""),
        ("/Subtype/Link", ""),
    ] {
        let said = to_tiff(page_with(HELVETICA, "(Dose)", annotation)).err().unwrap_or_default();
        assert!(said.contains(why) && said.is_empty() == why.is_empty(), "{annotation}: {said}");
    }
}

#[test]
fn a_missing_font_or_end_is_refused() {
    let japanese = "/Subtype/Type0/BaseFont/MS-Mincho/Encoding/UniJIS-UCS2-H/DescendantFonts[\
                    <</Subtype/CIDFontType2/BaseFont/MS-Mincho/FontDescriptor<</Flags 4>>>>]";
    let said = to_tiff(page_with(japanese, "<65E5672C>", "")).unwrap_err();
    assert!(said.starts_with("page 1 would be incomplete: some text needs a font"), "{said}");
    let whole = page_with(HELVETICA, "(Dose)", "");
    let cut = [&whole[..], b"\n9 0 obj\n<</Length 99>>stream"].concat();
    assert!(to_tiff(cut).unwrap_err().contains("cut off"));
    assert!(to_tiff([&whole[..], &[0; 2_000]].concat()).is_ok(), "scanners pad their files");
}
