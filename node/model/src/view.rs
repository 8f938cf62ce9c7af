//! Declares views, and the types that their accessors return.

use std::marker::PhantomData;
use std::sync::LazyLock;

use serde_json::{Value, map};

use crate::Fields;

/// Declares a view, with an accessor for each line: `name: Type = "path" or default;`.
///
/// The type is anything that implements [`Read`], including other views. A field that is missing,
/// malformed or an empty string reads as the default, or as the type's [`Default`] without `or`.
/// `impl Name { … }` adds accessors to a struct that has `fields`.
///
/// ```
/// fipple_model::view! {
///     /// A door phone.
///     pub struct Door {
///         /// How long it stays unlocked.
///         open_seconds: u64 = "lock.seconds" or 5;
///     }
/// }
/// let door = serde_json::json!({ "lock": { "seconds": "soon" } });
/// assert_eq!(Door::of(&door).open_seconds(), 5);
/// ```
#[macro_export]
macro_rules! view {
    ($($(#[$doc:meta])* $vis:vis struct $view:ident $accessors:tt)+) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug)]
        $vis struct $view<'a>($vis &'a $crate::Fields);

        impl<'a> $view<'a> {
            /// Views a JSON value. Anything but an object has the defaults.
            $vis fn of(value: &'a ::serde_json::Value) -> Self {
                $crate::Read::read(value).unwrap_or_default()
            }
        }

        impl Default for $view<'_> {
            fn default() -> Self {
                Self($crate::no_fields())
            }
        }

        impl<'a> $crate::Read<'a> for $view<'a> {
            fn read(value: &'a ::serde_json::Value) -> Option<Self> {
                value.as_object().map(Self)
            }
        }

        $crate::view!(@accessors $vis $view 0 $accessors);
    )+};
    (impl $view:ident $accessors:tt) => {
        $crate::view!(@accessors pub $view fields $accessors);
    };
    (@accessors $vis:vis $view:ident $fields:tt {
        $($(#[$doc:meta])* $name:ident: $type:ty = $path:literal $(or $default:expr)?;)*
    }) => {
        impl<'a> $view<'a> {
            /// Each accessor's path, and what it reads from a value at that path.
            #[doc(hidden)]
            $vis const ACCESSORS: &'static [$crate::Accessor] = &[$(($path, {
                #[inline]
                fn shown<'a>(value: &'a ::serde_json::Value) -> String {
                    let found = <$type as $crate::Read<'a>>::read(value);
                    format!("{:?}", $crate::view!(@or found $($default)?))
                }
                shown
            })),*];

            $($(#[$doc])* $vis fn $name(self) -> $type {
                let found = $crate::fields::at::<$type>(self.$fields, $path);
                $crate::view!(@or found $($default)?)
            })*
        }
    };
    (@or $found:ident) => { $found.unwrap_or_default() };
    (@or $found:ident $default:expr) => { $found.unwrap_or($default) };
}

/// Declares an enum for a closed set of words. Any other word reads as unset.
#[macro_export]
macro_rules! words {
    ($($(#[$doc:meta])* $vis:vis enum $name:ident {
        $($(#[$variant_doc:meta])* $variant:ident = $word:literal,)+
    })+) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $vis enum $name {
            $($(#[$variant_doc])* #[doc = concat!("`", $word, "`")] $variant,)+
        }

        impl $name {
            /// The stored forms.
            $vis const WORDS: [&'static str; [$($word),+].len()] = [$($word),+];

            /// None if the word is unknown.
            $vis fn of(word: &str) -> Option<Self> {
                match word {
                    $($word => Some(Self::$variant),)+
                    _ => None,
                }
            }

            /// The stored form.
            $vis const fn word(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)+
                }
            }
        }

        impl $crate::Read<'_> for $name {
            fn read(value: &::serde_json::Value) -> Option<Self> {
                Self::of(value.as_str()?)
            }
        }
    )+};
}

/// Lets tests compare a view with the REST schema.
#[doc(hidden)]
pub type Accessor = (&'static str, fn(&Value) -> String);

/// An empty document, to view in place of a missing one.
pub fn no_fields() -> &'static Fields {
    static NONE: LazyLock<Fields> = LazyLock::new(Fields::new);
    &NONE
}

/// What a field can be read as.
pub trait Read<'a>: Sized {
    /// None if the value is unset or malformed.
    fn read(value: &'a Value) -> Option<Self>;

    /// The same for an item of a [`List`].
    fn read_item(value: &'a Value) -> Option<Self> {
        Self::read(value)
    }
}

/// Forms send an empty string for a field that was left blank.
impl<'a> Read<'a> for &'a str {
    fn read(value: &'a Value) -> Option<Self> {
        value.as_str().filter(|text| !text.is_empty())
    }

    /// An empty item counts: as a pattern, it matches every number.
    fn read_item(value: &'a Value) -> Option<Self> {
        value.as_str()
    }
}

impl Read<'_> for bool {
    fn read(value: &Value) -> Option<Self> {
        value.as_bool().or_else(|| value.as_str()?.trim().to_ascii_lowercase().parse().ok())
    }
}

impl Read<'_> for u64 {
    fn read(value: &Value) -> Option<Self> {
        value.as_u64().or_else(|| i64::read(value)?.try_into().ok())
    }
}

impl Read<'_> for i64 {
    fn read(value: &Value) -> Option<Self> {
        let whole = || value.as_f64().filter(|number| number.fract() == 0.0).map(|it| it as i64);
        value.as_i64().or_else(whole).or_else(|| value.as_str()?.trim().parse().ok())
    }
}

impl Read<'_> for u16 {
    fn read(value: &Value) -> Option<Self> {
        u64::read(value)?.try_into().ok()
    }
}

impl Read<'_> for f64 {
    fn read(value: &Value) -> Option<Self> {
        value.as_f64().or_else(|| value.as_str()?.trim().parse().ok()).filter(|it| it.is_finite())
    }
}

/// For digits that clients send as a number or as text.
impl Read<'_> for String {
    fn read(value: &Value) -> Option<Self> {
        match value {
            Value::Number(number) => Some(number.to_string()),
            other => other.as_str().map(str::to_owned),
        }
    }
}

/// For a field with several forms, such as a secret that may be sealed.
impl<'a> Read<'a> for &'a Value {
    fn read(value: &'a Value) -> Option<Self> {
        Some(value).filter(|value| !value.is_null() && *value != "")
    }
}

impl<'a> Read<'a> for &'a Fields {
    fn read(value: &'a Value) -> Option<Self> {
        value.as_object()
    }
}

impl<'a, T: Read<'a>> Read<'a> for Option<T> {
    fn read(value: &'a Value) -> Option<Self> {
        Some(T::read(value))
    }
}

/// The well-formed items of an array.
#[derive(Clone, Debug)]
pub struct List<'a, T>(std::slice::Iter<'a, Value>, PhantomData<T>);

impl<T> List<'_, T> {
    /// Whether it has no items, not even malformed ones. A list that restricts something must not
    /// stop doing so because of a typo.
    pub fn is_blank(&self) -> bool {
        self.0.as_slice().is_empty()
    }
}

impl<T> Default for List<'_, T> {
    fn default() -> Self {
        Self([].iter(), PhantomData)
    }
}

impl<'a, T> Read<'a> for List<'a, T> {
    fn read(value: &'a Value) -> Option<Self> {
        Some(Self(value.as_array()?.iter(), PhantomData))
    }
}

impl<'a, T: Read<'a>> Iterator for List<'a, T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        self.0.find_map(T::read_item)
    }
}

/// The well-formed entries of an object whose keys the client chooses.
#[derive(Clone, Debug)]
pub struct Entries<'a, T>(map::Iter<'a>, PhantomData<T>);

impl<T> Default for Entries<'_, T> {
    fn default() -> Self {
        Self(no_fields().iter(), PhantomData)
    }
}

impl<'a, T> Read<'a> for Entries<'a, T> {
    fn read(value: &'a Value) -> Option<Self> {
        Some(Self(value.as_object()?.iter(), PhantomData))
    }
}

impl<'a, T: Read<'a>> Entries<'a, T> {
    /// The value under a key.
    pub fn get(mut self, key: &str) -> Option<T> {
        T::read(self.0.find(|(own, _)| *own == key)?.1)
    }

    /// All keys, whatever their values.
    pub fn keys(self) -> impl Iterator<Item = &'a str> {
        self.0.map(|(key, _)| key.as_str())
    }
}

impl<'a, T: Read<'a>> Iterator for Entries<'a, T> {
    type Item = (&'a str, T);

    fn next(&mut self) -> Option<Self::Item> {
        self.0.find_map(|(key, value)| Some((key.as_str(), T::read(value)?)))
    }
}
