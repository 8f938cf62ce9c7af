//! The options that choose a scenario, which several subcommands share.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::RangedU64ValueParser;
use fipple_simulation::{Error, NODES_MAX, PlantedBug, SWITCHES_MAX, Scenario};

/// The options that choose a scenario.
#[derive(Args, Clone)]
pub(crate) struct PlayArguments {
    /// Number of nodes [default: drawn by the seed]
    #[arg(long, value_parser = up_to(NODES_MAX))]
    nodes: Option<usize>,
    /// Number of switches [default: drawn by the seed]
    #[arg(long, value_parser = up_to(SWITCHES_MAX))]
    switches: Option<usize>,
    /// TOML file with a scenario [default: drawn by the seed]. `run --print-scenario` prints one to
    /// start from
    #[arg(long, value_name = "FILE")]
    scenario: Option<PathBuf>,
    /// Give each switch a keeper, as `fipple up` does, and add faults of the keepers
    #[arg(long)]
    managed: bool,
    /// Plant a bug, to test that the checkers find it
    #[arg(long, value_name = "BUG")]
    plant: Option<PlantedBug>,
}

/// The seed if neither the command line nor the scenario has one.
const DEFAULT_SEED: u64 = 1;

/// A number from 1 to a limit.
pub(crate) fn up_to(limit: usize) -> RangedU64ValueParser<usize> {
    RangedU64ValueParser::new().range(1..=limit as u64)
}

impl PlayArguments {
    /// Plays the scenario in a file as it is.
    pub(crate) fn of_file(path: &Path) -> Self {
        Self {
            nodes: None,
            switches: None,
            scenario: Some(path.to_owned()),
            managed: false,
            plant: None,
        }
    }

    /// The scenario of a seed.
    pub(crate) fn scenario(&self, seed: u64) -> Result<Scenario, Error> {
        let scenario = match &self.scenario {
            Some(path) => Scenario::from_file(path)?,
            None => Scenario::random(seed),
        };
        let scenario = scenario.with_counts(self.nodes, self.switches);
        let mut scenario =
            if self.managed { scenario.with_keepers(seed) } else { scenario.drawn(seed) };
        scenario.planted = self.plant.or(scenario.planted);
        scenario.check()?;
        Ok(scenario)
    }

    /// The seed to play, and its scenario.
    pub(crate) fn seeded(&self, given: Option<u64>) -> Result<(u64, Scenario), Error> {
        let file = self.scenario.as_deref().map(Scenario::from_file).transpose()?;
        let seed = given.or(file.and_then(|file| file.seed)).unwrap_or(DEFAULT_SEED);
        Ok((seed, Scenario { seed: Some(seed), ..self.scenario(seed)? }))
    }

    /// What the scenario is called in reports, and in the names of files.
    pub(crate) fn name(&self) -> String {
        let generated = if self.managed { "managed" } else { "random" };
        let stem = self.scenario.as_deref().and_then(Path::file_stem);
        stem.map_or(generated.into(), |stem| stem.to_string_lossy().into_owned())
    }

    /// The same options, for another process of this program.
    pub(crate) fn as_arguments(&self) -> Vec<OsString> {
        let mut arguments = Vec::new();
        let mut add = |name: &str, value: OsString| arguments.extend([name.into(), value]);
        if let Some(nodes) = self.nodes {
            add("--nodes", nodes.to_string().into());
        }
        if let Some(switches) = self.switches {
            add("--switches", switches.to_string().into());
        }
        if let Some(scenario) = &self.scenario {
            add("--scenario", scenario.into());
        }
        if let Some(bug) = self.plant.and_then(|bug| clap::ValueEnum::to_possible_value(&bug)) {
            add("--plant", bug.get_name().into());
        }
        arguments.extend(self.managed.then(|| "--managed".into()));
        arguments
    }

    /// The command line that repeats a seed with a subcommand, such as `run`.
    pub(crate) fn replay_command(&self, subcommand: &str, seed: u64) -> String {
        let mut command = format!("fipple-sim {subcommand} --seed {seed}");
        for argument in self.as_arguments() {
            let argument = argument.to_string_lossy();
            let is_plain =
                argument.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c));
            // In single quotes, a shell needs '\'' for a single quote.
            let quoted = format!("'{}'", argument.replace('\'', "'\\''"));
            command.push(' ');
            command.push_str(if is_plain { &argument } else { &quoted });
        }
        command
    }
}
