//! Texts that the program carries compressed, so that it fits on routers. `build.rs` packs them.

/// A compressed text.
#[derive(Clone, Copy)]
pub(crate) struct Packed(pub(crate) &'static [u8]);

impl Packed {
    pub(crate) fn text(self) -> String {
        // The build has packed a text, so neither step can fail.
        let bytes = miniz_oxide::inflate::decompress_to_vec(self.0).unwrap_or_default();
        String::from_utf8(bytes).unwrap_or_default()
    }
}

/// The file with this name, from one of the folders that `build.rs` lists.
macro_rules! packed {
    ($name:literal) => {
        $crate::base::embedded::Packed(include_bytes!(concat!(
            env!("OUT_DIR"),
            "/",
            $name,
            ".deflate"
        )))
    };
}

pub(crate) use packed;

#[cfg(test)]
mod tests {
    #[test]
    fn a_text_comes_back_as_it_is_in_the_repository() {
        let script = include_str!("../../../deploy/freeswitch/scripts/fipple_fence.lua");
        assert_eq!(packed!("fipple_fence.lua").text(), script);
        assert_eq!(packed!("openapi.json").text(), include_str!("../api/openapi.json"));
    }
}
