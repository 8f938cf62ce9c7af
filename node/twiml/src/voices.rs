//! What the name of a voice says about its language and sex. The account's engine does the rest.

/// Amazon Polly's voices by language: the female ones, and the male ones. Each English voice takes
/// the language of the text.
const POLLY: [(&str, &str, &str); 25] = [
    ("", "", "man Arthur Brian Geraint Gregory Joey Justin Kevin Matthew Russell Stephen"),
    ("ar", "Hala Zeina", "Zayd"),
    ("ca-ES", "Arlet", ""),
    ("da-DK", "Naja Sofie", "Mads"),
    ("de-AT", "Hannah", ""),
    ("de-DE", "Marlene Vicki", "Daniel Hans"),
    ("es-ES", "Conchita Lucia", "Enrique Sergio"),
    ("es-MX", "Mia", "Andres"),
    ("es-US", "Lupe Penelope", "Miguel Pedro"),
    ("fi-FI", "Suvi", ""),
    ("fr-BE", "Isabelle", ""),
    ("fr-CA", "Chantal Gabrielle", "Liam"),
    ("fr-FR", "Celine Lea", "Mathieu Remi"),
    ("it-IT", "Bianca Carla", "Adriano Giorgio"),
    ("ja-JP", "Kazuha Mizuki Tomoko", "Takumi"),
    ("ko-KR", "Seoyeon", ""),
    ("nb-NO", "Ida Liv", ""),
    ("nl-NL", "Laura Lisa Lotte", "Ruben"),
    ("pl-PL", "Ewa Maja Ola", "Jacek Jan"),
    ("pt-BR", "Camila Vitoria", "Ricardo Thiago"),
    ("pt-PT", "Ines", "Cristiano"),
    ("ru-RU", "Tatyana", "Maxim"),
    ("sv-SE", "Astrid Elin", ""),
    ("tr-TR", "Burcu Filiz", ""),
    ("zh-CN", "Zhiyu", ""),
];

/// A `voice` of `<Say>`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Voice<'a> {
    pub(crate) language: Option<&'a str>,
    pub(crate) is_male: bool,
}

impl<'a> Voice<'a> {
    /// Any unknown name is a female voice.
    pub(crate) fn named(name: &'a str) -> Self {
        // Such as Google.de-DE-Wavenet-A.
        if let Some(rest) = name.strip_prefix("Google.") {
            let end = rest.match_indices('-').nth(1).map(|(end, _)| end);
            return Self { language: end.map(|end| &rest[..end]), is_male: false };
        }
        let name = name.trim_start_matches("Polly.").split('-').next().unwrap_or_default();
        let is_among = |names: &str| names.split_whitespace().any(|known| known == name);
        let found = POLLY.iter().find(|(_, female, male)| is_among(female) || is_among(male));
        found.map_or_else(Self::default, |(language, _, male)| Self {
            language: Some(*language).filter(|language| !language.is_empty()),
            is_male: is_among(male),
        })
    }
}
