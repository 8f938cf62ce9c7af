//! A Lua error in one of fipple's scripts fails the test, wherever the script runs.

use std::panic::catch_unwind;

use crate::common::{Bench, FIRST};
use fipple_emulator::Config;

/// Whether a test fails that runs this script as a command, in a thread, and in a channel.
fn fails(script: &str) -> [bool; 3] {
    let application = "sendmsg u\ncall-command: execute\nexecute-app-name: lua\nexecute-app-arg:";
    ["api lua", "api luarun", application].map(|command| {
        let test = || {
            let mut config = Config::default();
            config.lua_scripts.insert("fipple_new.lua".into(), script.into());
            let mut bench = Bench::connected(config);
            bench.say(FIRST, "auth ClueCon");
            bench.park("u");
            bench.say(FIRST, &format!("{command} fipple_new.lua"));
            bench.wait_ms(100);
        };
        catch_unwind(test).is_err()
    })
}

#[test]
fn an_error_fails_the_test_even_if_the_script_catches_it() {
    for script in [
        "local =",
        "freeswitch.msleep(10) os.nothing()",
        "dofile('fipple_common.lua').try(function() return nil + 1 end)",
        "dofile('fipple_common.lua').try(dofile, 'fipple_missing.lua')",
    ] {
        assert_eq!(fails(script), [true; 3], "{script}");
    }
}

#[test]
fn a_planted_error_and_an_ordinary_log_line_do_not() {
    for script in [
        "error('broken by the test')",
        "freeswitch.consoleLog('ERR', 'fipple_new.lua: cannot read a: no permission')",
    ] {
        assert_eq!(fails(script), [false; 3], "{script}");
    }
}
