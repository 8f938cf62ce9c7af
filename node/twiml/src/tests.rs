use std::collections::BTreeMap;

use fipple_callflow::schema::check::flow_findings;
use fipple_model::{Fields, Step};
use proptest::prelude::*;
use serde_json::{Value, json};
use url::Url;

use super::*;

fn translated(xml: &str) -> Result<Translation, String> {
    let url = Url::parse("https://app.example/ivr/start?shop=7").unwrap();
    let cookies = &Fields::new();
    let context =
        Context { url: Some(&url), account: "a1", realm: "shop.example", api_key_id: "k", cookies };
    translate(xml, context).map_err(|why| why.value)
}

fn flow(verbs: &str) -> Value {
    let Translation { first, warnings } =
        translated(&format!("<Response>{verbs}</Response>")).unwrap();
    assert_eq!(warnings, []);
    assert_eq!(faults(&first), Vec::<String>::new());
    first.into()
}

/// What the checker finds in the steps. Only TwiML gives a recording's callback a format.
fn faults(first: &Fields) -> Vec<String> {
    let found = if first.is_empty() { Vec::new() } else { flow_findings(first) };
    let real = found.iter().filter(|it| it.rule != "dead_end" && !it.path.ends_with("req_format"));
    real.map(|it| format!("{}: {}", it.path, it.message.value)).collect()
}

fn modules(flow: &Value) -> Vec<&str> {
    std::iter::successors(Some(Step::of(flow)), |step| step.next()).map(Step::module).collect()
}

#[test]
fn a_gather_requests_its_action_and_otherwise_continues() {
    let flow = flow(
        r#"<Say>Hi</Say><Gather numDigits="1" action="../menu" method="GET"><Say>Press 1</Say>
           </Gather><Redirect/><Say>Never</Say>"#,
    );
    assert_eq!(modules(&flow), ["tts", "tts", "collect_dtmf", "pivot"]);
    let (question, digits) = (&flow["children"]["_"], &flow["children"]["_"]["children"]["_"]);
    assert_eq!(
        [&flow["data"]["terminators"], &question["data"]["terminators"]],
        [&json!([]), &Value::Null]
    );
    let [action, again] = ["_", "timeout"].map(|key| &digits["children"][key]);
    assert_eq!(action["data"]["voice_url"], "https://app.example/menu");
    assert_eq!([&action["data"]["method"], &action["data"]["api_key_id"]], ["get", "k"]);
    assert_eq!(again["data"]["voice_url"], "https://app.example/ivr/start?shop=7");
    assert_eq!(again["children"], json!({}));
}

#[test]
fn a_last_gather_without_input_ends_the_call_unless_it_wants_the_action() {
    assert_eq!(flow("<Gather/>")["children"]["timeout"]["module"], "noop");
    let always = flow(r#"<Gather actionOnEmptyResult="true" finishOnKey=""/><Say>Never</Say>"#);
    assert_eq!(
        [&always["children"]["timeout"], &always["data"]["any_digit"]],
        [&Value::Null, &json!(true)]
    );
}

#[test]
fn every_verb_has_steps() {
    for (verbs, expected) in [
        ("", ""),
        (r#"<Pause length="2"/><Play loop="0">/a.mp3</Play><Hangup/>"#, "sleep play hangup"),
        ("<Hangup/>", "answer hangup"),
        (r#"<Reject reason="busy"/><Say>Never</Say>"#, "response"),
        (r#"<Record maxLength="20" finishOnKey="*" transcribe="false"/>"#, "record_caller pivot"),
        ("<Dial>+14155550123</Dial><Say>Bye</Say>", "answer dial tts"),
        (r#"<Dial answerOnBridge="true" action="/a"><Number>101</Number></Dial>"#, "dial pivot"),
        ("<Dial><Sip>sip:ann@shop.example;transport=tls</Sip></Dial>", "answer dial"),
        (r#"<Dial><Conference waitUrl="">Room</Conference></Dial>"#, "answer conference"),
        (r#"<Start><Stream url="wss://a.example"/></Start><Pause/>"#, "listen answer sleep"),
        (r#"<Gather><Pause/></Gather>"#, "answer sleep collect_dtmf pivot"),
        (r#"<Gather input="dtmf speech" hints="a" language="de-DE"/>"#, "collect_dtmf pivot"),
        (r#"<Play digits="1w2"/>"#, "send_dtmf"),
        (r#"<Dial record="record-from-answer">1</Dial>"#, "answer record_call dial record_call"),
        (r#"<Dial timeLimit="9"><Conference>A</Conference></Dial>"#, "answer conference"),
        (r#"<Record transcribe="true" transcribeCallback="/t"/>"#, "record_caller pivot"),
        (
            r#"<Connect><Stream url="wss://a"><Parameter name="a" value="b"/></Stream></Connect>"#,
            "stream",
        ),
    ] {
        assert_eq!(modules(&flow(verbs)).join(" "), expected, "{verbs}");
    }
}

#[test]
fn what_fipple_cannot_do_is_named() {
    for (verbs, why) in [
        ("<Enqueue>q</Enqueue>", "<Enqueue> in <Response> is not supported"),
        ("<Dial><Client>ann</Client></Dial>", "<Client> in <Dial> is not supported"),
        ("<Gather><Dial>1</Dial></Gather>", "<Dial> in <Gather> is not supported"),
        ("<Dial><Sip>sip:1@elsewhere.example</Sip></Dial>", "sip:USER@shop.example"),
        ("<Dial><Sip>sip:1@shop.example.evil.example</Sip></Dial>", "sip:USER@shop.example"),
        ("<Play>file:///etc/passwd</Play>", "<Play> needs an HTTP or HTTPS URL"),
        ("<Dial/>", "<Dial> needs one to ten numbers"),
        ("<Say>A & B</Say>", "not TwiML"),
        (&"<Pause/>".repeat(201), "more than 200 steps"),
        (&"<Say>".repeat(20_000), "more than 200 steps"),
        (&"<Say>".repeat(499), "not TwiML"),
    ] {
        let error = translated(&format!("<Response>{verbs}</Response>")).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
    assert!(translated("<html/>").unwrap_err().contains("<html>"));
    assert!(translated(r#"<!DOCTYPE r [<!ENTITY a "b">]><Response/>"#).is_err());
}

#[test]
fn a_side_feature_is_left_out_and_its_verb_runs() {
    for (verbs, why) in [
        (r#"<Dial><Number machineDetection="Enable">1</Number></Dial>"#, "machineDetection"),
        ("<Dial><Number>1</Number><Client>ann</Client></Dial>", "<Client>"),
        (r#"<Gather input="speech" partialResultCallback="/p"/>"#, "partialResultCallback"),
        ("<Start><Transcription/></Start><Pause/>", "<Transcription>"),
        ("<Sms>Hi</Sms><Say>Bye</Say>", "<Sms>"),
    ] {
        let Translation { first, warnings } =
            translated(&format!("<Response>{verbs}</Response>")).unwrap();
        let [(place, warning)] = &warnings[..] else { panic!("{verbs}: {warnings:?}") };
        assert!(!first.is_empty() && place.is_empty() && warning.value.contains(why), "{verbs}");
    }
}

#[test]
fn a_long_number_needs_no_plus() {
    let numbers = ["447400123456", "4155550123", "00447400123456", "101"];
    assert_eq!(numbers.map(e164), ["+447400123456", numbers[1], numbers[2], numbers[3]]);
}

#[test]
fn a_text_gets_replies_in_their_order() {
    let url = Url::parse("https://app.example/sms").unwrap();
    let cookies = &Fields::new();
    let context = Context { url: Some(&url), account: "a", realm: "", api_key_id: "", cookies };
    let xml = r#"<Response><Message>One</Message><Message to="+1" action="state"><Body>Two</Body>
                 <Media>https://a/b.png</Media></Message><Redirect>next</Redirect></Response>"#;
    let response = messaging::read(xml, context).unwrap();
    assert_eq!(Vec::from_iter(response.replies.iter().map(|it| &*it.body)), ["One", "Two"]);
    assert_eq!(response.replies[1].status_url.as_deref(), Some("https://app.example/state"));
    assert_eq!(response.redirect, Some(("https://app.example/next".into(), "post")));
    assert_eq!(response.warnings.len(), 1);
}

#[test]
fn what_has_no_effect_is_a_warning() {
    let xml = r#"<Response><Gather timeout="soon" numdigits="1" numDigits="500"/></Response>"#;
    let warnings = translated(xml).unwrap().warnings;
    let all = Vec::from_iter(warnings.iter().map(|(at, why)| format!("{at} {}", why.value)));
    let expected = [
        "<Gather> `timeout` cannot be soon, so its default applies",
        "<Gather> `numDigits` is out of range, so 127 applies",
        "<Gather> `numdigits` is unknown here, and has no effect",
    ];
    assert_eq!(all, expected);
}

#[test]
fn a_text_is_said_whole() {
    let ssml = r#"Code <say-as interpret-as="digits">47</say-as><break/>Bye"#;
    let said = flow(&format!(r#"<Say voice="Polly.Joey-Neural">{ssml}</Say>"#));
    assert_eq!([&said["data"]["text"], &said["data"]["voice"]], ["Code 4 7 . Bye", "male"]);
    let long = "Ünë phräse. ".repeat(300);
    let flow = flow(&format!("<Say>{long}</Say>"));
    let steps = std::iter::successors(Some(&flow), |step| step["children"].get("_"));
    let parts = Vec::from_iter(steps.map(|step| step["data"]["text"].as_str().unwrap()));
    assert_eq!((parts.len(), parts.join(" ")), (4, long.trim().to_owned()));
}

fn texts(flow: &Value) -> Vec<&str> {
    let steps = std::iter::successors(Some(flow), |step| step["children"].get("_"));
    steps.filter_map(|step| step["data"]["text"].as_str()).collect()
}

#[test]
fn a_text_of_several_steps_repeats_whole() {
    let text = "We are open from nine. ".repeat(48);
    let said = |loops: u32| flow(&format!(r#"<Say loop="{loops}">{text}</Say><Say>Bye</Say>"#));
    assert_eq!(texts(&said(3)).join(" "), text.repeat(3) + "Bye");
    assert_eq!(texts(&said(0)).join(" "), text.repeat(60) + "Bye");
    let question = flow(&format!(r#"<Gather><Say loop="0">{text}</Say></Gather>"#));
    assert_eq!(texts(&question).join(" "), text.repeat(11).trim());
    let two = flow(&format!(r#"<Say loop="0">{text}</Say>"#).repeat(2));
    assert_eq!(texts(&two).join(" "), text.repeat(60).trim());
}

#[test]
fn what_would_expand_beyond_the_limits_is_refused() {
    let long = format!(r#"<Say loop="99">{}</Say>"#, "word ".repeat(250));
    let namespaces: String = (0..600).map(|at| format!(r#" xmlns:n{at}="u""#)).collect();
    let attributes: String = (0..6_000).map(|at| format!(r#" a{at}="1""#)).collect();
    for (verbs, why) in [
        (long.repeat(2), "more than 200 steps"),
        (format!("<Gather>{}</Gather>", long.repeat(40)), "more than 200 steps"),
        (format!("<Say{namespaces}/>"), "too many attributes"),
        (format!("<Say{attributes}/>"), "too many attributes"),
    ] {
        assert!(translated(&format!("<Response>{verbs}</Response>")).unwrap_err().contains(why));
    }
    let entities = r#"<!DOCTYPE r [<!ENTITY a "ha"><!ENTITY b "&a;&a;">]><Response>&b;</Response>"#;
    assert!(translated(entities).unwrap_err().contains("not TwiML"));
}

#[test]
fn a_recording_of_the_account_plays_without_a_download() {
    let id = |account| {
        let url = format!("https://pbx.example{}.mp3", recording_path(account, "recording-5f"));
        flow(&format!("<Play>{url}</Play>"))["data"]["id"].as_str().unwrap().to_owned()
    };
    assert_eq!(id("a1"), "recording-5f");
    assert!(id("other").starts_with("https://"));
}

#[test]
fn cookies_return_to_their_host_until_they_are_deleted() {
    let mut jar = Fields::new();
    for header in ["session=a=b; HttpOnly; Path=/", "step=1", "step=2; Max-Age=60", "old=1"] {
        assert!(cookies::set(&mut jar, "a.example", header, 5_000));
    }
    cookies::set(
        &mut jar,
        "a.example",
        "old=deleted; expires=Thu, 01-Jan-1970 00:00:01 GMT",
        5_000,
    );
    assert!(!cookies::set(&mut jar, "a.example", &format!("big={}", "x".repeat(5_000)), 0));
    assert_eq!(cookies::header(&jar, "a.example").as_deref(), Some("session=a=b; step=2"));
    assert_eq!(cookies::header(&jar, "b.example"), None);
}

#[test]
fn a_signature_covers_the_url_and_the_sorted_form() {
    let form = BTreeMap::from([("To".into(), "2".into()), ("From".into(), "1".into())]);
    // printf 'https://a.example/?x=1From1To2' | openssl sha1 -hmac key -binary | base64
    assert_eq!(signature("key", "https://a.example/?x=1", &form), "OtNn/IlxniV1OKu9Y5ZG6Tsx8AQ=");
}

/// Elements and attributes that exist, in any nesting and with any values.
fn markup() -> impl Strategy<Value = String> {
    let name = "Say|Play|Pause|Gather|Record|Dial|Number|Sip|Conference|Redirect|Reject|Hangup|\
                Connect|Start|Stream|Parameter|break|say-as|Recording|Message|Body";
    let attribute = "(action|method|timeout|numDigits|finishOnKey|loop|length|url|waitUrl|voice|\
                     maxLength|callerId|timeLimit|track|reason|input|hints|speechTimeout|digits|\
                     sendDigits|record|transcribe|transcribeCallback|hangupOnStar)";
    let value = "[0-9]{0,22}|true|speech|wss://a|/[a-zé%]{0,5}|sip:1@shop.example|[^<&\"]{0,8}";
    let attributes = prop::collection::btree_map(attribute, value, 0..3);
    value.prop_recursive(3, 24, 4, move |inner| {
        (name, attributes.clone(), prop::collection::vec(inner, 0..4)).prop_map(
            |(name, all, inner)| {
                let all: String = all.iter().map(|(key, it)| format!(" {key}=\"{it}\"")).collect();
                format!("<{name}{all}>{}</{name}>", inner.concat())
            },
        )
    })
}

proptest! {
    #[test]
    fn any_markup_gives_an_error_or_steps_that_exist(
        verbs in prop::collection::vec(markup(), 0..4),
    ) {
        let text = format!("<Response>{}</Response>", verbs.concat());
        if let Ok(Translation { first, .. }) = translated(&text) {
            let is_structural = |it: &&String| !it.contains("data.") || it.contains("unknown");
            prop_assert_eq!(faults(&first).iter().find(is_structural).cloned(), None);
        }
    }

    #[test]
    fn damaged_or_repeated_markup_is_read_without_a_panic(
        verbs in prop::collection::vec(markup(), 1..4),
        times in 1..300_usize,
        damage in prop::collection::vec(
            (any::<prop::sample::Index>(), "[<>&;\"'=/!?#\\[\\]a]{0,3}"),
            0..3,
        ),
    ) {
        let mut letters = Vec::from_iter(verbs.concat().repeat(times).chars().take(64 * 1024));
        for (place, text) in damage {
            let place = place.index(letters.len() + 1);
            letters.splice(place..(place + 1).min(letters.len()), text.chars());
        }
        let text = format!("<Response>{}</Response>", String::from_iter(letters));
        let cookies = &Fields::new();
        let context = Context { url: None, account: "a", realm: "", api_key_id: "", cookies };
        let replies = messaging::read(&text, context).map_or(0, |response| response.replies.len());
        let steps = translated(&text).map_or(0, |it| Value::from(it.first).to_string().len());
        prop_assert!(replies <= 10 && steps < 4 << 20);
    }
}
