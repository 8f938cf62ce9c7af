//! Where a call goes after its phones have rung: to the number to which one of them has forwarded
//! it by itself, or to the next gateway.

use std::fmt;

use crate::attempts::Stage;
use crate::dial::Leg;
use crate::engine::{FORWARDINGS_MAX, Turn, Wanted};
use crate::forwarding::Forwarding;
use crate::phones::{Member, Ringing};
use crate::text::{is_plain, number};

/// The channel variable with the [`Trail`].
const TRAIL: &str = "fipple_forwarding";

/// Where a call has been sent after its phones had rung.
///
/// The cursor only has a mark for it, because nodes of earlier releases read the memory of a step
/// that calls phones as a number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Trail {
    /// How often phones have forwarded the call by themselves.
    pub(crate) times: u32,
    /// How many gateways have been tried for the number.
    pub(crate) gateway: usize,
    /// The device that has forwarded the call, and the number. If there are none, the call has gone
    /// where the documents of the called phones say.
    pub(crate) forwarded: Option<(String, String)>,
}

impl Trail {
    /// The name of the variable, and its value.
    pub(crate) fn variable(&self) -> (&'static str, String) {
        (TRAIL, self.to_string())
    }

    /// The trail of the last step, which had one.
    pub(crate) fn of(turn: &Turn<'_>) -> Option<Self> {
        let (text, _) = turn.look(Wanted::Variable(TRAIL.to_owned())).first()?;
        let mut words = text.split(' ');
        let (times, gateway) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        let forwarded = words.next().zip(words.next());
        let forwarded = forwarded.map(|(device, number)| (device.to_owned(), number.to_owned()));
        Some(Self { times, gateway, forwarded })
    }

    /// Where the call goes next because a device has forwarded it by itself; none if that has
    /// happened too often, or if the texts cannot be what they should.
    pub(crate) fn forwarded(&self, turn: &Turn<'_>, device: &str, to: &str) -> Option<Self> {
        let to = number(to);
        let is_plain = is_plain(device, "-_.") && !to.is_empty();
        let times = self.times + 1;
        (is_plain && turn.route.forwardings() + times <= FORWARDINGS_MAX).then(|| Self {
            times,
            gateway: 0,
            forwarded: Some((device.to_owned(), to)),
        })
    }

    /// Who is called now. `members` are those who were called at first.
    pub(crate) fn ringing(&self, turn: &Turn<'_>, members: &[Member], stage: Stage) -> Ringing {
        let gateway = self.gateway;
        let mut ringing = match &self.forwarded {
            Some((device, number)) => forwarded_by(turn, members, device, number, gateway),
            None => stage.ringing(turn, members, gateway),
        };
        // Everybody else has been called before.
        if gateway > 0 {
            ringing.legs.retain(Leg::is_outside);
            ringing.sent_on = None;
        }
        ringing
    }
}

/// Who is called if one of the members, or a phone to which it has forwarded, forwards the call by
/// itself.
fn forwarded_by(
    turn: &Turn<'_>,
    members: &[Member],
    device: &str,
    number: &str,
    gateway: usize,
) -> Ringing {
    let mut ringing = Ringing::default();
    let called = members.iter().find(|member| member.device == device).or(members.first());
    let (Some(called), Some(_)) = (called, turn.document(device)) else { return ringing };
    let member = Member { device: device.to_owned(), delay: 0, ..called.clone() };
    let settings = turn.party(Some(device)).forwarding();
    let forwarding = Forwarding { number, ..Forwarding::new(&member, settings, gateway) };
    forwarding.follow(turn, &mut ringing);
    ringing
}

impl fmt::Display for Trail {
    /// As [`Trail::of`] reads it: `1 0 DEVICE NUMBER`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.times, self.gateway)?;
        match &self.forwarded {
            Some((device, number)) => write!(f, " {device} {number}"),
            None => Ok(()),
        }
    }
}
