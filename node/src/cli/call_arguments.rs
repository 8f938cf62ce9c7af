//! The arguments of `fipple call` and `fipple originate`.

use clap::{Args, Subcommand};
use fipple_protocol::peer::IdempotencyKey;

#[derive(Subcommand)]
pub(super) enum Action {
    #[command(flatten)]
    Plain(PlainAction),
    /// Let the caller talk to a program. The call waits for commands when that has closed
    #[cfg(feature = "server")]
    Stream {
        /// The program's WebSocket
        url: String,
    },
    /// Let a program hear the call
    #[cfg(feature = "server")]
    Listen {
        /// The program's WebSocket
        url: String,
        /// What the party on this channel says (inbound), hears (outbound), or both
        #[arg(long, default_value = "both", value_parser = ["inbound", "outbound", "both"])]
        track: String,
    },
}

#[derive(Subcommand)]
pub(super) enum PlainAction {
    /// Answer the channel
    Answer,
    /// Hang up
    Hangup {
        /// The hangup cause, as FreeSWITCH names it [default: NORMAL_CLEARING]
        cause: Option<String>,
    },
    /// Stop what the channel is doing, and let it wait for commands
    Park,
    /// Play a file or a tone to the caller
    Play {
        /// A path on the switch, or any stream that it supports: tone_stream://%(500,0,440)
        file: String,
    },
    /// Transfer the channel to an extension of the dialplan
    Transfer {
        /// The extension
        extension: String,
        /// The dialplan [default: XML]
        #[arg(long)]
        dialplan: Option<String>,
        /// The context [default: default]
        #[arg(long)]
        context: Option<String>,
    },
    /// Connect the channel to another one, or dial a phone and connect it
    Bridge {
        /// The UUID of a channel on the same switch, or a dial string such as user/1001
        to: String,
    },
    /// Take another channel out of its conversation, and connect this one to it
    Intercept {
        /// The other channel's UUID, on the same switch
        of: String,
    },
    /// Set a channel variable
    Set {
        /// The variable's name
        name: String,
        /// Its value. An empty value removes the variable
        #[arg(allow_hyphen_values = true)]
        value: String,
    },
    /// Run a dialplan application that the switch has
    Execute {
        /// The application's name
        application: String,
        /// Its argument
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        argument: Vec<String>,
    },
    /// Stop what is playing
    Break,
    /// Put the party on hold, with music
    Hold,
    /// Let both parties talk again
    Unhold,
    /// Mute the party
    Mute,
    /// Unmute the party
    Unmute,
    /// Send digits to the party on the channel, as if somebody pressed keys
    Dtmf {
        /// The keys: 0 to 9, *, #, A to D, and W for a pause of one second
        digits: String,
    },
    /// Record both parties until `stop-recording` or the end of the call
    Record {
        /// An absolute path on the switch. Its ending chooses the format, such as .wav
        file: String,
        /// The longest recording, in seconds [default: no limit]
        #[arg(long, value_name = "SECONDS")]
        limit_seconds: Option<u32>,
    },
    /// Stop recording
    StopRecording {
        /// The path of the recording [default: all recordings of the channel]
        file: Option<String>,
    },
    /// Play a prompt, wait for the digits that the caller presses, and print them
    CollectDigits {
        /// What to play: a path on the switch, or any stream that it supports
        prompt: String,
        /// The fewest digits that are valid
        #[arg(long, default_value_t = 1)]
        min: u32,
        /// The most digits. With the last one the command ends
        #[arg(long)]
        max: u32,
        /// How often to ask
        #[arg(long, default_value_t = 1)]
        tries: u32,
        /// How long to wait for the next digit, in milliseconds
        #[arg(long, default_value_t = 5_000)]
        timeout_ms: u32,
        /// The keys that end the input early
        #[arg(long, value_name = "KEYS", default_value = "#")]
        terminators: String,
        /// What to play after a wrong input [default: a short silence]
        #[arg(long, value_name = "FILE")]
        invalid_prompt: Option<String>,
        /// A regular expression that the digits have to match [default: any digits]
        #[arg(long, value_name = "REGEX")]
        pattern: Option<String>,
    },
}

#[derive(Args)]
pub(super) struct Originate {
    /// The dial string: user/1001, sofia/gateway/carrier/4930...
    pub(super) endpoint: String,
    /// The switch to call from [default: any attached switch]
    #[arg(long)]
    pub(super) switch: Option<String>,
    /// The flow that runs once the call is answered [default: park]
    #[arg(long)]
    pub(super) flow: Option<String>,
    /// The caller name that the called party sees
    #[arg(long)]
    pub(super) caller_id_name: Option<String>,
    /// The caller number that the called party sees
    #[arg(long)]
    pub(super) caller_id_number: Option<String>,
    /// How long the phone may ring, in seconds [default: 60]
    #[arg(long, value_name = "SECONDS")]
    pub(super) timeout_seconds: Option<u32>,
    /// A key that you choose for this call. If you repeat the command with the same key while the
    /// call is up, on any node, it does not start a second call
    #[arg(long)]
    pub(super) key: Option<IdempotencyKey>,
}
