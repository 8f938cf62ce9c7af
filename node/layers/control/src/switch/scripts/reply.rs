//! What a script replies.

#[derive(Clone, Copy, Debug)]
pub struct Reply<'a>(pub &'a str);

impl<'a> Reply<'a> {
    /// How a successful reply begins.
    pub const OK: &'static str = "+OK";

    /// Everything after `+OK`.
    pub fn body(self) -> Option<&'a str> {
        self.0.strip_prefix(Self::OK)
    }

    /// The body without the whitespace around it.
    pub fn text(self) -> Option<&'a str> {
        self.body().map(str::trim)
    }

    /// The non-empty lines below a bare `+OK`.
    pub fn lines(self) -> Option<impl Iterator<Item = &'a str>> {
        let mut lines = self.0.lines();
        (lines.next()? == Self::OK).then(|| lines.filter(|line| !line.is_empty()))
    }

    /// The reason after `-ERR`.
    pub fn error(self) -> Option<&'a str> {
        self.0.strip_prefix("-ERR").map(str::trim)
    }

    pub fn is_ok(self) -> bool {
        self.body().is_some()
    }

    /// Whether a file had this text already.
    pub fn is_unchanged(self) -> bool {
        self.text() == Some("unchanged")
    }

    /// Whether the script is too old for the verb or its arguments.
    pub fn is_usage(self) -> bool {
        self.0.starts_with("-USAGE")
    }

    /// Whether the script is not installed, or has crashed.
    pub fn is_missing(self) -> bool {
        self.error().is_some_and(|reason| reason.starts_with("Cannot execute script"))
    }
}
