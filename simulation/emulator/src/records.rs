//! mod_json_cdr: a file for each leg that has ended, as `json_cdr.conf.xml` wants it. Nodes fetch
//! the files with `fipple_records.lua`.

use fipple_protocol::esl::encode::write_json_string;

use crate::profile::Profile;
use crate::switch::Switch;

/// The end of each file's name. The leg's UUID comes before it.
const SUFFIX: &str = ".cdr.json";

/// Where records go while they are held. No script looks there.
const HELD_FOLDER: &str = "/held_records";

/// Text as JSON.
fn json(text: &str) -> String {
    let mut bytes = Vec::with_capacity(text.len() + 2);
    write_json_string(&mut bytes, text);
    String::from_utf8_lossy(&bytes).into_owned()
}

/// An object of texts.
fn object<'a>(fields: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let fields = fields.map(|(name, value)| format!("{}:{}", json(name), json(value)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}

fn profile_of(profile: &Profile) -> [(&'static str, &str); 8] {
    [
        ("username", &profile.username),
        ("caller_id_name", &profile.caller_id_name),
        ("caller_id_number", &profile.caller_id_number),
        ("network_addr", &profile.network_address),
        ("rdnis", &profile.rdnis),
        ("destination_number", &profile.destination_number),
        ("uuid", &profile.unique_id),
        ("context", &profile.context),
    ]
}

impl Switch {
    pub(crate) fn records_folder(&self) -> String {
        format!("{}/fipple_records", self.config.global("log_dir"))
    }

    /// Makes the folder for records.
    pub(crate) fn prepare_records(&mut self) {
        if self.config.mod_json_cdr {
            let folder = self.records_folder();
            self.disk.make_folder(&folder);
        }
    }

    /// Hides new CDRs from the nodes, until [`Switch::take_held_records`].
    pub fn hold_records(&mut self) {
        self.holds_records = true;
    }

    /// Removes the held records, and returns each with its leg's UUID. Later ones are not held.
    pub fn take_held_records(&mut self) -> Vec<(String, String)> {
        self.holds_records = false;
        let files = self.disk.files(HELD_FOLDER, "");
        let held = Vec::from_iter(files.map(|(uuid, text)| (uuid.to_owned(), text.to_owned())));
        for (uuid, _) in &held {
            self.disk.remove(&format!("{HELD_FOLDER}/{uuid}"));
        }
        held
    }

    /// Leaves a leg's record for the nodes to collect; `false` if the disk is full.
    pub fn add_record(&mut self, uuid: &str, record: String) -> bool {
        let path = format!("{}/{uuid}{SUFFIX}", self.records_folder());
        self.disk.write(&path, record)
    }

    /// How many records no node has collected yet.
    pub fn uncollected_records(&self) -> usize {
        self.disk.files(&self.records_folder(), "").count()
    }

    /// Writes the record of a leg that has reported. Of its caller profiles there is only the last.
    /// If the disk is full, there is none.
    pub(crate) fn write_record(&mut self, uuid: &str) {
        let Some(channel) = self.channels.get(uuid).filter(|_| self.config.mod_json_cdr) else {
            return;
        };
        let variables = channel.variables.headers();
        let variables = object(
            variables.filter_map(|(name, value)| Some((name.strip_prefix("variable_")?, value))),
        );
        let profile = channel.profile.as_ref().map(profile_of);
        let profile = object(profile.into_iter().flatten());
        let applications = channel.applications.iter().map(|(action, micros)| {
            let (name, data, stamp) = (&action.application, &action.argument, micros.to_string());
            object([("app_name", &**name), ("app_data", data), ("app_stamp", &stamp)].into_iter())
        });
        let applications = applications.collect::<Vec<_>>().join(",");
        let (core, switch) = (json(&self.core_uuid), json(&self.config.switch_name));
        let record = format!(
            "{{\"core-uuid\":{core},\"switchname\":{switch},\"variables\":{variables},\
             \"app_log\":{{\"applications\":[{applications}]}},\
             \"callflow\":[{{\"caller_profile\":{profile}}}]}}\n"
        );
        if self.holds_records {
            self.disk.write(&format!("{HELD_FOLDER}/{uuid}"), record);
        } else {
            self.add_record(uuid, record);
        }
    }
}
