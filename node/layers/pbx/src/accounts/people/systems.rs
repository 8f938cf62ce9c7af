//! The headings in lists of people: those of other systems' exports, and those that people write.
//!
//! Headings are compared without capitals, spaces and signs.

/// What a column can be. In lower case and with underscores, most are fields of `PersonChange`.
pub const MEANINGS: [&str; 21] = [
    UNUSED,
    "name",
    "first name",
    "last name",
    "extension",
    "extension alias",
    "email",
    "numbers",
    "MAC address",
    "voicemail",
    "PIN",
    "may call",
    "username",
    "password",
    "is admin",
    "phone",
    "SIP username",
    "SIP password",
    "enabled",
    "disabled",
    "source row",
];

pub(super) const UNUSED: &str = "not used";

/// A kind of list.
pub(super) struct System {
    pub(super) name: &'static str,
    /// Headings that only it has.
    marks: &'static str,
    /// Each meaning with its headings. Of several columns, the first one with a value counts.
    columns: &'static [(&'static str, &'static str)],
}

/// A list that somebody has written. Each of `MEANINGS` is a heading too.
static OWN: System = System {
    name: "",
    marks: "",
    columns: &[
        ("name", "fullname displayname"),
        ("first name", "givenname vorname"),
        ("last name", "surname familyname nachname"),
        ("extension", "ext exten extn extensionnumber durchwahl nebenstelle"),
        ("email", "emailaddress workemail businessemail mail emailadresse"),
        ("numbers", "number phonenumber outsidenumber did ddi directdial directline rufnummer"),
        ("MAC address", "mac macadresse"),
        ("voicemail", "mailbox voicemailenabled"),
        ("PIN", "voicemailpin voicemailpassword"),
        ("username", "login benutzername"),
        ("password", "passwort"),
        ("is admin", "admin"),
        ("SIP password", "secret sipsecret sippasswort"),
    ],
};

static OTHERS: [System; 5] = [
    System {
        name: "FreePBX",
        marks: "ringtimer voicemailvmpwd outboundcid",
        columns: &[
            ("extension", "extension"),
            ("name", "name description"),
            ("SIP password", "secret"),
            ("voicemail", "voicemailenable voicemail"),
            ("PIN", "voicemailvmpwd"),
            ("email", "voicemailemail email"),
        ],
    },
    System {
        name: "FusionPBX",
        marks: "extensionuuid numberalias effectivecalleridname directoryfirstname usercontext",
        columns: &[
            ("extension", "extension"),
            ("extension alias", "numberalias"),
            ("first name", "directoryfirstname"),
            ("last name", "directorylastname"),
            ("name", "effectivecalleridname description"),
            ("SIP password", "password"),
            ("voicemail", "voicemailenabled"),
            ("PIN", "voicemailpassword"),
            ("email", "voicemailmailto email"),
            ("enabled", "enabled"),
        ],
    },
    System {
        name: "3CX",
        marks: "authid authpassword vmpin vmenable webmeetingfriendlyname",
        columns: &[
            ("extension", "number"),
            ("first name", "firstname"),
            ("last name", "lastname"),
            ("email", "emailaddress"),
            ("SIP username", "authid"),
            ("SIP password", "authpassword"),
            ("voicemail", "enablevoicemail vmenable"),
            ("PIN", "pin vmpin"),
            ("MAC address", "mac0 mac"),
            ("disabled", "disabled"),
        ],
    },
    System {
        name: "Wazo",
        marks: "lineprotocol incallexten",
        columns: &[
            ("extension", "exten"),
            ("first name", "firstname"),
            ("last name", "lastname"),
            ("email", "email voicemailemail"),
            ("SIP username", "sipusername"),
            ("SIP password", "sipsecret"),
            ("PIN", "voicemailpassword"),
        ],
    },
    // Its phone numbers are contact details, and need not arrive on the account's trunks.
    System {
        name: "Microsoft 365",
        marks: "userprincipalname blockcredential alternateemailaddress",
        columns: &[
            ("first name", "firstname givenname"),
            ("last name", "lastname surname"),
            ("name", "displayname"),
            ("email", "mail userprincipalname username"),
            ("extension", "extension"),
            ("enabled", "accountenabled"),
            ("disabled", "blockcredential"),
        ],
    },
];

impl System {
    /// The system that has exported a list with these headings.
    pub(super) fn of(headings: &[String]) -> &'static Self {
        let has = |mark: &str| headings.iter().any(|heading| heading == mark);
        OTHERS.iter().find(|system| system.marks.split(' ').any(has)).unwrap_or(&OWN)
    }

    pub(super) fn is_foreign(&self) -> bool {
        !self.name.is_empty()
    }

    /// What a heading means, and its rank among those that mean the same.
    pub(super) fn meaning(&self, heading: &str) -> (&'static str, usize) {
        let listed = self.columns.iter().find_map(|(meaning, headings)| {
            Some((*meaning, headings.split(' ').position(|own| own == heading)?))
        });
        let named = MEANINGS.into_iter().find(|it| fipple_sheet::plain(it) == heading);
        listed.or(named.filter(|_| !self.is_foreign()).zip(Some(0))).unwrap_or((UNUSED, 0))
    }
}
