//! Outside services that keep failing on this node.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::outages::{Kind, Outages, Service};

use crate::runtime::health::{HealthCheck, Notice};

impl HealthCheck for Outages {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        self.lasting().into_iter().map(notice).collect()
    }
}

fn notice((Service { kind, account, name }, problem): (Service, Message)) -> Notice {
    let key = |prefix: &str| format!("{prefix}/{:x}", md5::compute(format!("{account} {name}")));
    let notice = match kind {
        Kind::Store => Notice::new(
            "audio_store",
            message!("The S3 store for recordings fails: {0}", problem),
            "New audio stays on the nodes' disks. What has moved to the store may not play.",
            "Check the bucket and its settings: `fipple docs get cluster recordings`.",
        ),
        Kind::Program => Notice::new(
            key("stream"),
            message!("The application at {0} fails: {1}", name, problem),
            "Its callers take the branch `failed`, and nothing is transcribed.",
            "Start the application, or correct its URL.",
        ),
        Kind::Pivot => Notice::new(
            key("pivot"),
            message!("The pivot server at {0} fails: {1}", name, problem),
            "Its calls go on without its answer.",
            "Repair the server, or correct its URL in the callflow.",
        ),
        Kind::LeftOut => Notice::new(
            key("left_out"),
            message!("An application lacks a feature: {0}", problem),
            "Its calls continue without it, if they can.",
            "Provide what is missing, or change the application. This clears after an hour.",
        ),
        Kind::Speech => Notice::new(
            key("speech"),
            match name.as_str() {
                "" => message!("Texts cannot be rendered: {0}", problem),
                name => message!("The speech engine {0} fails: {1}", name, problem),
            },
            "Rendered texts still play. For others, callers hear the local engine, English prompts \
             or an apology.",
            "Start the speech service, or correct its settings on the Speech page.",
        ),
        Kind::Transcription if name.is_empty() => Notice::new(
            key("transcription"),
            message!("Voicemail is not transcribed: {0}", problem),
            "Voicemail is emailed without its text. Each message is tried again for a day.",
            "Ask your provider for a larger allowance, or name your own transcription service.",
        ),
        Kind::Transcription => Notice::new(
            key("transcription"),
            message!("The transcription service {0} fails: {1}", name, problem),
            "Voicemail is emailed without its text. Each message is tried again for a day.",
            "Start the speech service, or correct its settings on the Speech page.",
        ),
        Kind::Audio => Notice::new(
            key("audio_url"),
            message!("The audio at {0} cannot be played: {1}", name, problem),
            "Its callers take the branch `failed`, or hear an apology.",
            "Repair the server, or correct its URL in the callflow.",
        ),
        Kind::Smsc => Notice::new(
            key("smsc_refusing"),
            message!("The SMSC of {0} refuses messages: {1}", name, problem),
            "They use another carrier, wait for up to a day, or fail.",
            "Check your balance and your sender numbers with the carrier.",
        ),
        Kind::Pdu => Notice::new(
            key("smsc_pdu"),
            message!("An SMSC sends what fipple cannot take: {0}", problem),
            "A message or a receipt may be lost.",
            "Give each of your numbers a callflow. For other causes, ask the carrier.",
        ),
        Kind::Sink => Notice::new(
            key("sink"),
            message!("The export to {0} fails: {1}", name, problem),
            "It gets nothing new. Call records wait on the nodes.",
            "Check that server, and the output of the command that feeds it.",
        ),
    };
    notice.of_account(&account)
}
