//! Texts that the binary carries in deflate format. The `build.rs` of `control` and `api` pack
//! them.

/// A compressed text.
#[derive(Clone, Copy)]
pub struct Packed {
    pub name: &'static str,
    pub bytes: &'static [u8],
}

impl Packed {
    pub fn text(self) -> String {
        if fipple_checkout::is_live()
            && let Ok(text) = fipple_checkout::text(self.name)
        {
            return text;
        }
        self.unpacked()
    }

    fn unpacked(self) -> String {
        // The build has packed a text, so neither step can fail.
        let bytes = miniz_oxide::inflate::decompress_to_vec(self.bytes).unwrap_or_default();
        String::from_utf8(bytes).unwrap_or_default()
    }
}

/// The file with this name, from one of the folders in [`fipple_checkout::TEXTS`].
#[macro_export]
macro_rules! packed {
    ($name:literal) => {
        $crate::embedded::Packed {
            name: $name,
            bytes: include_bytes!(concat!(env!("OUT_DIR"), "/", $name, ".deflate")),
        }
    };
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_text_comes_back_as_it_is_in_the_repository() {
        let text = fipple_checkout::text("openapi.json").unwrap();
        let bytes = fipple_checkout::deflate(&text).leak();
        assert_eq!(super::Packed { name: "openapi.json", bytes }.unpacked(), text);
    }

    #[test]
    fn only_a_debug_build_reads_the_repository() {
        let outdated = super::Packed { name: "fipple_fence.lua", bytes: &[] };
        assert_eq!(outdated.text().contains("local VERSION"), cfg!(debug_assertions));
    }
}
