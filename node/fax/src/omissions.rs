//! Finds what the renderer would leave out without failing. A fax that lacks the dose on a
//! prescription is worse than none.

use std::sync::{Arc, OnceLock};

use hayro::hayro_interpret::font::{FontQuery, Glyph, GlyphId, GlyphRun};
use hayro::hayro_interpret::hayro_cmap::BfString;
use hayro::hayro_interpret::kurbo::{Affine, BezPath, Rect};
use hayro::hayro_interpret::{
    BlendMode, ClipPath, Context, Device, DrawMode, DrawProps, Image, ImageDrawProps,
    InterpreterCache, InterpreterSettings, InterpreterWarning, SoftMask, interpret_page,
};
use hayro::hayro_syntax::Pdf;
use hayro::hayro_syntax::object::{Array, Dict, Name, Object, Stream};
use hayro::hayro_syntax::page::Page;

const FIELD: &str = "a form field has a value that is not drawn in the file";
const MARKUP: &str = "a comment or marking is not drawn in the file";
const FONT: &str = "some text needs a font that is not in the file";
const PICTURE: &str = "a picture cannot be read";

/// The flags Hidden and NoView of an annotation.
const INVISIBLE: u32 = 0x22;

/// Annotations that viewers draw on the page by themselves. Links and sticky notes do not print.
const MARKUPS: [&str; 13] = [
    "Circle",
    "FreeText",
    "Highlight",
    "Ink",
    "Line",
    "PolyLine",
    "Polygon",
    "Redact",
    "Square",
    "Squiggly",
    "Stamp",
    "StrikeOut",
    "Underline",
];

/// How many parents of a form field are asked for its value. They can form a loop.
const PARENTS_MAX: usize = 16;

/// Whether objects follow the last trailer. The parser would draw whatever it can still find.
pub(crate) fn is_cut_off(file: &[u8]) -> bool {
    let last = |mark: &[u8]| file.windows(mark.len()).rposition(|bytes| bytes == mark);
    let end = last(b"%%EOF").or_else(|| last(b"trailer"));
    end.is_none_or(|end| contains(&file[end..], b" obj"))
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|bytes| bytes == part)
}

/// Whether it is an XFA form, whose pages only say that Adobe Reader is needed.
pub(crate) fn is_dynamic_form(pdf: &Pdf) -> bool {
    let catalog = pdf.xref().get::<Dict<'_>>(pdf.xref().root_id());
    catalog.and_then(|catalog| catalog.get::<bool>(b"NeedsRendering")).unwrap_or(false)
}

/// Hears from the renderer what it skips.
#[derive(Clone, Default)]
pub(crate) struct Omissions(Arc<OnceLock<&'static str>>);

impl Omissions {
    fn note(&self, what: &'static str) {
        self.0.get_or_init(|| what);
    }

    pub(crate) fn settings(&self) -> InterpreterSettings {
        let usual = InterpreterSettings::default();
        let (fonts, warnings, find_font) =
            (self.clone(), self.clone(), usual.font_resolver.clone());
        InterpreterSettings {
            font_resolver: Arc::new(move |query| {
                // Only composite fonts ask this. Their substitute would draw other letters.
                if matches!(query, FontQuery::Fallback(_)) {
                    fonts.note(FONT);
                }
                find_font(query)
            }),
            warning_sink: Arc::new(move |warning| match warning {
                InterpreterWarning::UnsupportedFont => warnings.note(FONT),
                InterpreterWarning::ImageDecodeFailure => warnings.note(PICTURE),
                // Each check box that is off has no appearance.
                _ => {}
            }),
            ..usual
        }
    }

    /// The first thing that is missing, once a page has been drawn with [`Self::settings`].
    pub(crate) fn of<'a>(&mut self, pdf: &'a Pdf, page: &Page<'a>) -> Option<&'static str> {
        let ((width, height), cache) = (page.render_dimensions(), InterpreterCache::new());
        let area = Rect::new(0.0, 0.0, width.into(), height.into());
        let mut context = Context::new(Affine::IDENTITY, area, &cache, pdf.xref(), self.settings());
        interpret_page(page, &mut context, self);
        let annotations = page.raw().get::<Array<'_>>(b"Annots").unwrap_or_default();
        self.0.get().copied().or_else(|| annotations.iter().find_map(|one| undrawn(&one)))
    }
}

/// Draws nothing, and notes letters that their font lacks.
impl<'a> Device<'a> for Omissions {
    fn draw_glyph_run(&mut self, run: &GlyphRun<'_, 'a>, _: DrawProps<'a>, mode: &DrawMode) {
        let is_missing = |glyph: &Glyph<'_>| {
            matches!(glyph, Glyph::Outline(own) if own.glyph_id() == GlyphId::NOTDEF)
                && matches!(glyph.as_unicode(), Some(BfString::Char(it)) if it.is_alphanumeric())
        };
        // A scan has its recognized text in an invisible layer.
        if !matches!(mode, DrawMode::Invisible) && run.glyphs().iter().any(|it| is_missing(it)) {
            self.note(FONT);
        }
    }

    fn draw_path(&mut self, _: &BezPath, _: DrawProps<'a>, _: &DrawMode) {}
    fn draw_image(&mut self, _: Image<'a, '_>, _: ImageDrawProps<'a>) {}
    fn push_clip_path(&mut self, _: &ClipPath) {}
    fn push_transparency_group(
        &mut self,
        _: f32,
        _: Option<SoftMask<'a>>,
        _: BlendMode,
        _: bool,
        _: bool,
    ) {
    }
    fn pop_clip(&mut self) {}
    fn pop_transparency_group(&mut self) {}
}

fn undrawn(annotation: &Dict<'_>) -> Option<&'static str> {
    if annotation.get::<u32>(b"F").unwrap_or(0) & INVISIBLE != 0 {
        return None;
    }
    let appearance = annotation.get::<Dict<'_>>(b"AP").and_then(|all| all.get(b"N"));
    let kind = annotation.get::<Name<'_>>(b"Subtype")?;
    if kind.as_str() != "Widget" {
        return (appearance.is_none() && MARKUPS.contains(&kind.as_str())).then_some(MARKUP);
    }
    let fields = std::iter::successors(Some(annotation.clone()), |field| field.get(b"Parent"));
    let value = fields.take(PARENTS_MAX).find_map(|field| field.get::<Object<'_>>(b"V"))?;
    let is_lost = match (value, appearance) {
        // A program that fills in a form often leaves the empty field's appearance.
        (Object::String(text), appearance) => {
            text.as_bytes().iter().any(|byte| !b" \0\r\n\xfe\xff".contains(byte))
                && !matches!(appearance, Some(Object::Stream(own)) if has_text(&own))
        }
        (Object::Array(chosen), None) => chosen.raw_iter().next().is_some(),
        (Object::Name(state), None) => !["", "Off"].contains(&state.as_str()),
        // The box is ticked, and shows the picture of another state.
        (Object::Name(state), Some(Object::Dict(states))) => {
            state.as_str() != "Off"
                && states.contains_key(&*state)
                && annotation.get::<Name<'_>>(b"AS").as_ref() != Some(&state)
        }
        _ => false,
    };
    is_lost.then_some(FIELD)
}

fn has_text(appearance: &Stream<'_>) -> bool {
    let Ok(content) = appearance.decoded() else { return false };
    [&b"Tj"[..], b"TJ", b"Do", b"'"].iter().any(|operator| contains(&content, operator))
}
