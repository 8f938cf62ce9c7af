//! One account's pot, which only the real `fipple_pot.lua` changes.

use std::collections::BTreeMap;
use std::rc::Rc;

use fipple_protocol::pair::Taken;
use mlua::{Function, IntoLuaMulti, Lua, Table};

const RULES: &str = include_str!("../../../deploy/freeswitch/scripts/fipple_pot.lua");

/// `TERM_LIVES` of the script.
const TERM_LIVES: u64 = 1_000_000;

/// The text of a pot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Pot(pub(super) Rc<str>);

/// The numbers of a pot's first line.
pub(super) struct Totals {
    pub(super) version: (u64, u64),
    pub(super) stored: u64,
    pub(super) paid: u64,
    pub(super) spent: u64,
    pub(super) held: u64,
}

pub(super) struct Hold {
    pub(super) leg: String,
    pub(super) seconds: u64,
    pub(super) created_s: u64,
    /// 0 while it rings.
    pub(super) answered_s: u64,
}

pub(super) struct Booking {
    pub(super) leg: String,
    pub(super) term: u64,
    pub(super) at_s: u64,
    pub(super) amount: u64,
}

fn number(words: &[&str], index: usize) -> u64 {
    words.get(index).and_then(|word| word.parse().ok()).unwrap_or(0)
}

impl Default for Pot {
    fn default() -> Self {
        Self("pot 0 0 0 0 0 0 0 0\nend\n".into())
    }
}

impl Pot {
    fn lines(&self, prefix: &str) -> impl Iterator<Item = Vec<&str>> {
        self.0
            .lines()
            .filter_map(move |line| Some(line.strip_prefix(prefix)?.split([' ', '.']).collect()))
    }

    pub(super) fn totals(&self) -> Totals {
        let words = self.lines("pot ").next().unwrap_or_default();
        let [life, serial, stored, paid, spent, _, held] =
            std::array::from_fn(|index| number(&words, index));
        Totals { version: (life, serial), stored, paid, spent, held }
    }

    pub(super) fn holds(&self) -> Vec<Hold> {
        let hold = |words: Vec<&str>| {
            let [seconds, created_s, answered_s] = [2, 3, 4].map(|index| number(&words, index));
            Hold { leg: words[0].to_owned(), seconds, created_s, answered_s }
        };
        self.lines("hold ").map(hold).collect()
    }

    /// The bookings that nodes lack. Each has the term of its tally, or else the pot's.
    pub(super) fn new_bookings(&self) -> Vec<Booking> {
        let Totals { version: (life, _), stored, .. } = self.totals();
        let terms: BTreeMap<_, _> =
            self.lines("taken #leg.").map(|words| (words[2], number(&words, 0))).collect();
        let booking = |words: Vec<&str>| Booking {
            leg: words[0].to_owned(),
            term: terms.get(words[0]).copied().unwrap_or(life / TERM_LIVES),
            at_s: number(&words, 4),
            amount: number(&words, 6),
        };
        self.lines("booked ").filter(|words| number(words, 3) > stored).map(booking).collect()
    }

    /// What a node keeps. The ledger has the bookings.
    pub(super) fn without_bookings(&self) -> Self {
        let lines = self.0.split_inclusive('\n').filter(|line| !line.starts_with("booked "));
        Self(lines.collect::<String>().into())
    }
}

/// The interpreter, with the script loaded.
pub(super) struct Rules {
    lua: Lua,
    change: Function,
}

impl Rules {
    pub(super) fn load() -> mlua::Result<Self> {
        let lua = Lua::new();
        let rules: Table = lua.load(RULES).set_name("fipple_pot.lua").eval()?;
        let change = lua.load(include_str!("pot.lua")).set_name("pot.lua").call(rules)?;
        Ok(Self { lua, change })
    }

    /// `command` is the name of a change in `pot.lua`, and its arguments.
    pub(super) fn change<'a>(
        &self,
        pot: &Pot,
        (term, now_s, is_open): (u64, u64, bool),
        legs: impl Iterator<Item = &'a String>,
        command: impl IntoLuaMulti,
    ) -> mlua::Result<(Pot, Taken)> {
        let legs = self.lua.create_table_from(legs.map(|leg| (leg.as_str(), true)))?;
        let (text, corrections): (String, _) =
            self.change.call((&*pot.0, term, now_s, is_open, legs, command))?;
        Ok((Pot(text.into()), corrections))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_to_one_leg_gives_the_same_text_without_reading_the_others() {
        let lua = Lua::new();
        let rules: Table = lua.load(RULES).eval().unwrap();
        let (partial, whole): (u32, u32) =
            lua.load(include_str!("pot_test.lua")).call(rules).unwrap();
        assert!(partial > 500 && whole > 100, "{partial} and {whole}");
    }

    /// Both machines have a hold for a call. One books its end, and the other one returns later.
    #[test]
    fn a_machine_that_returns_alone_does_not_overrule_the_real_end_of_a_call() {
        let (rules, leg) = (Rules::load().unwrap(), "leg".to_owned());
        let change = |pot: &Pot, term, runs: bool, command: mlua::MultiValue| {
            rules
                .change(pot, (term, 1_000, true), runs.then_some(&leg).into_iter(), command)
                .unwrap()
        };
        macro_rules! command {
            ($($word:expr),*) => { ($($word,)*).into_lua_multi(&rules.lua).unwrap() };
        }
        let mut shared = change(&Pot::default(), 1, false, command!("pay", 500)).0;
        for step in ["admit", "answer"] {
            shared = change(&shared, 1, true, command!(step, "leg")).0;
        }
        for (ended_in, has_swept) in [(1, true), (1, false), (2, true), (2, false)] {
            let ended =
                change(&shared, ended_in, true, command!("settle", "leg", 17, "call", true));
            let sweep = command!("settle", "leg", 60, "lost");
            let stale =
                change(&shared, 5, false, if has_swept { sweep } else { command!("renew") });
            let (merged, counts) = change(&stale.0, 6, false, command!("inherit", &*ended.0.0));
            assert_eq!((merged.totals().spent, merged.totals().held), (17, 0));
            assert_eq!(counts.get("leg"), Some(&ended_in));
            assert!(stale.0.new_bookings().iter().all(|booking| booking.term == 0));
        }
    }
}
