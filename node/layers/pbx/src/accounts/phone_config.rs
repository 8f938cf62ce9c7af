//! Refuses lines and admin passwords that a desk phone would not get, or could not use.

use fipple_base::hex::mac;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_model::{Account, Device, Fields, List};
use fipple_store::documents::HIDDEN;
use serde_json::Value;

use super::types::ACCOUNT;
use super::{Accounts, Problems, Rejection};
use crate::desk_phones::{Brand, FORMAT, Line};

fn invalid(field: &str, why: Message) -> Rejection {
    Rejection::Invalid(Problems::coded(field, "invalid", why))
}

impl Accounts {
    pub(super) fn check_phone_config(
        &self,
        kind: &str,
        before: &Fields,
        after: &Fields,
    ) -> Result<(), Rejection> {
        match kind {
            ACCOUNT => self.check_brands(Account::new("", before), Account::new("", after)),
            "device" => self.check_desk_phone(Device::new("", before), Device::new("", after)),
            _ => Ok(()),
        }
    }

    fn check_brands(&self, before: Account<'_>, after: Account<'_>) -> Result<(), Rejection> {
        for (name, lines) in after.phone_lines() {
            if lines.clone().eq(before.phone_lines().get(name).unwrap_or_default()) {
                continue;
            }
            let field = format!("provision.lines.{name}");
            let brand = Brand::ALL.into_iter().find(|brand| brand.name() == name);
            if brand.is_none() {
                let names = Brand::ALL.map(Brand::name).join(", ");
                return Err(invalid(&field, message!("must be one of {0}", names)));
            }
            self.check_lines(&field, lines, brand)?;
        }
        Ok(())
    }

    fn check_desk_phone(&self, before: Device<'_>, after: Device<'_>) -> Result<(), Rejection> {
        let address = after.mac_address().and_then(mac).unwrap_or_default();
        let brand = Brand::of(after.fields, &address, "");
        if after.own_lines().ne(before.own_lines()) {
            self.check_lines("provision.lines", after.own_lines(), brand)?;
        }
        let password = after.admin_password().and_then(Value::as_str).filter(|it| *it != HIDDEN);
        let Some(password) = password else { return Ok(()) };
        let field = "provision.password";
        // Yealink writes `admin:PASSWORD`.
        if !password.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':') {
            return Err(invalid(field, "must be ASCII, without spaces or colons".into()));
        }
        if brand == Some(Brand::Snom) && !password.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(invalid(field, "must have only digits on a Snom phone".into()));
        }
        self.check_provisioned(field)
    }

    fn check_lines<'a>(
        &self,
        field: &str,
        lines: List<'a, &'a str>,
        brand: Option<Brand>,
    ) -> Result<(), Rejection> {
        let count = lines.clone().count();
        if count > Line::MAX {
            return Err(invalid(field, message!("must have at most {0} lines", Line::MAX)));
        }
        for (number, line) in (1_usize..).zip(lines) {
            if !Line::is_remark(line) && Line::parse(line, brand).is_none() {
                let example = Line::example(brand);
                let why = message!("line {0} must be a setting, such as {1}", number, example);
                return Err(invalid(field, why));
            }
        }
        if count == 0 { Ok(()) } else { self.check_provisioned(field) }
    }

    fn check_provisioned(&self, field: &str) -> Result<(), Rejection> {
        let behind = self.documents().members_behind(FORMAT);
        let Some(node) = behind.first() else { return Ok(()) };
        let why = message!("start or upgrade node {0} first: it would not provision this", node);
        Err(invalid(field, why))
    }
}
