//! Why a valid text cannot work: numbers and patterns that no call matches, and unplayable media.

use fipple_message::{Message, message};
use fipple_model::{is_media_id, name_meant};

use crate::language::{is_prompt, language_tag};
use crate::number::{NATIONAL_MIN, has_possible_length, normalized};
use crate::routing::{NO_MATCH, pattern};
use crate::sound::{is_overlong_tone, is_tone, is_url};
use crate::tone::TONE_MAX_MS;

/// Returns what is wrong with a text, and what to do.
pub type Advice = fn(&str) -> Option<Message>;

/// By ITU-T E.164.
const E164_DIGITS_MAX: usize = 15;

/// For a number that calls are to arrive at. A name is fine: SIP phones and steps can dial one.
pub fn number(text: &str) -> Option<Message> {
    let plain = normalized(text, "");
    let is_made_of =
        |signs: &str| plain.chars().all(|it| it.is_ascii_digit() || signs.contains(it));
    let is_name = plain.chars().all(|it| it.is_alphanumeric() || "_*#".contains(it));
    let has_wildcard = plain.contains(['[', '?', '^', '$', '\\', '%'])
        || plain.contains(['X', 'x']) && is_made_of("+_*XxNZ!")
        || plain.len() > NATIONAL_MIN && plain.ends_with('*');
    Some(if has_wildcard {
        message!("`{0}` matches no call, because numbers have no wildcards: use a pattern", text)
    } else if is_made_of("+") && is_range(text) {
        message!(
            "`{0}` is read as the single number {1}: list each number of a range, or use a pattern",
            text,
            plain
        )
    } else if text != NO_MATCH && name_meant(text, [NO_MATCH]).is_some() {
        message!("must be {0}", NO_MATCH)
    } else if is_name && !plain.is_empty() || has_possible_length(&plain) {
        return None;
    } else {
        message!("`{0}` matches no call: write one whole number, such as +14155550100", text)
    })
}

/// For a caller ID on the PSTN. A word such as `anonymous` is fine.
pub fn caller_id(text: &str) -> Option<Message> {
    let plain = normalized(text, "");
    let is_short = plain.len() < NATIONAL_MIN && plain.bytes().all(|it| it.is_ascii_digit());
    (is_short || plain.starts_with('+') && !has_possible_length(&plain))
        .then(|| message!("{0} is not a phone number: write it like +14155550100", text))
}

/// Whether it ends like `30-49`. Many countries write single numbers with dashes too.
fn is_range(text: &str) -> bool {
    let Some((before, last)) = text.rsplit_once(['-', '\u{2013}']) else {
        return text.contains("..");
    };
    let (before, last) = (before.trim(), last.trim());
    let first = before.rsplit(|it: char| !it.is_ascii_digit()).next().unwrap_or_default();
    let is_block = first.ends_with('0') && last.ends_with('9') && last.len() <= 3;
    let is_alone = before == first && first.get(..1) == last.get(..1);
    let is_long = text.bytes().filter(u8::is_ascii_digit).count() >= E164_DIGITS_MAX - 1;
    (first.len(), first) < (last.len(), last)
        && (is_block || first.len() == last.len() && (is_alone || is_long))
}

/// For a regular expression that numbers are matched against.
pub fn number_pattern(text: &str) -> Option<Message> {
    if pattern(text).is_none() {
        return Some(message!(
            "`{0}` is not a regular expression: write + as [+], close all brackets, and use no \
             lookahead",
            text
        ));
    }
    let needed = literals(text);
    let is_name = needed.contains(|it: char| it.is_alphabetic() && !"XxNZ".contains(it));
    let stray = needed.chars().find(|it| " -/().".contains(*it) || !is_name && "Xx".contains(*it));
    Some(message!(
        "`{0}` matches no call, because numbers contain no `{1}`: leave out separators, and write \
         [0-9] for any digit",
        text,
        stray?
    ))
}

/// Characters that every match contains. Empty for a pattern too intricate to tell.
fn literals(pattern: &str) -> String {
    let mut found = String::new();
    if ["|", "(?", ")?", ")*", "{0", "[["].iter().any(|sign| pattern.contains(sign)) {
        return found;
    }
    let mut rest = pattern.chars().peekable();
    while let Some(sign) = rest.next() {
        let literal = match sign {
            '[' | '{' => {
                rest.find(|it| "]}".contains(*it));
                None
            }
            '\\' => rest.next().filter(|it| !it.is_alphanumeric()),
            _ => Some(sign).filter(|it| !"^$().?*+".contains(*it)),
        };
        found.extend(literal.filter(|_| !matches!(rest.peek(), Some('?' | '*'))));
    }
    found
}

/// For a callflow's pattern in the national format: calls are matched in E.164.
pub fn national_pattern(text: &str, country: &str) -> Option<Message> {
    let rest = text.strip_prefix('^')?.trim_start_matches('(');
    let prefix: String = rest.chars().take_while(char::is_ascii_digit).collect();
    // A shorter one is an access code, after which anything can follow.
    if prefix.len() < 4 || text.contains(['|', '?']) {
        return None;
    }
    let (regex, prefix) = (pattern(text)?, &prefix);
    let padded = |length| (0..10).map(move |it| prefix.clone() + &it.to_string().repeat(length));
    let samples = (0..E164_DIGITS_MAX.saturating_sub(prefix.len())).flat_map(padded);
    let arriving: Vec<_> =
        samples.filter(|it| regex.is_match(it)).map(|it| normalized(&it, country)).collect();
    let example = arriving.first().filter(|_| !arriving.iter().any(|it| regex.is_match(it)))?;
    Some(message!("`{0}` matches no call, because such numbers arrive as {1}", text, example))
}

/// For what is to be played.
pub fn media(text: &str) -> Option<Message> {
    if is_overlong_tone(text) {
        let seconds = TONE_MAX_MS / 1_000;
        return Some(message!(
            "a tone must be valid and last at most {0} seconds: repeat it with `;loops=`",
            seconds
        ));
    }
    (!is_media_id(text) && !is_tone(text))
        .then(|| message!("a URL or file cannot be played: upload it as media, and use its ID"))
}

/// For `play`, which also takes a URL.
pub fn media_or_url(text: &str) -> Option<Message> {
    if is_overlong_tone(text) {
        return media(text);
    }
    (!is_url(text) && media(text).is_some())
        .then(|| message!("a file cannot be played: upload it as media, or use an HTTP URL"))
}

/// ISO 639-1.
const LANGUAGE_CODES: &str = "\
    aa,ab,ae,af,ak,am,an,ar,as,av,ay,az,ba,be,bg,bi,bm,bn,bo,br,bs,ca,ce,ch,co,cr,cs,cu,cv,cy,\
    da,de,dv,dz,ee,el,en,eo,es,et,eu,fa,ff,fi,fj,fo,fr,fy,ga,gd,gl,gn,gu,gv,ha,he,hi,ho,hr,ht,\
    hu,hy,hz,ia,id,ie,ig,ii,ik,io,is,it,iu,ja,jv,ka,kg,ki,kj,kk,kl,km,kn,ko,kr,ks,ku,kv,kw,ky,\
    la,lb,lg,li,ln,lo,lt,lu,lv,mg,mh,mi,mk,ml,mn,mr,ms,mt,my,na,nb,nd,ne,ng,nl,nn,no,nr,nv,ny,\
    oc,oj,om,or,os,pa,pi,pl,ps,pt,qu,rm,rn,ro,ru,rw,sa,sc,sd,se,sg,si,sk,sl,sm,sn,so,sq,sr,ss,\
    st,su,sv,sw,ta,te,tg,th,ti,tk,tl,tn,to,tr,ts,tt,tw,ty,ug,uk,ur,uz,ve,vi,vo,wa,wo,xh,yi,yo,\
    za,zh,zu";

/// For a language.
pub fn language(text: &str) -> Option<Message> {
    let is_known = |tag: String| {
        let code = tag.split('-').next().unwrap_or_default();
        code.len() > 2 || LANGUAGE_CODES.split(',').any(|known| known == code)
    };
    (text != "inherit" && !language_tag(text).is_some_and(is_known))
        .then(|| message!("{0} is not a language code: write it like de-de", text))
}

/// For the URL of a speech service, which everybody who reads the document sees.
pub fn service_url(text: &str) -> Option<Message> {
    let server = text.split('/').nth(2).unwrap_or_default();
    server.contains('@').then(|| message!("a login in the URL is not sent: use `api_key`"))
}

/// For the prompt that a media replaces.
pub fn prompt(text: &str) -> Option<Message> {
    (!is_prompt(text)).then(|| message!("fipple has no prompt {0}, so this replaces none", text))
}

/// For music on hold, which cannot be a tone either.
pub fn music(text: &str) -> Option<Message> {
    let tone = || message!("{0} is not a document of the type {1}", text, "media");
    media(text).or_else(|| is_tone(text).then(tone))
}

/// For a text of which only these words have an effect.
pub fn one_of(text: &str, words: &[&str]) -> Option<Message> {
    (!words.contains(&text)).then(|| message!("must be one of {0}", words.join(", ")))
}
