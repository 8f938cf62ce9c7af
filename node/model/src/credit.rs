//! Prepaid credit in the log.

use crate::view;

view! {
    /// A charge, or a copy of a switch's balance.
    pub struct CreditEntry {
        /// The charge, as a decimal number.
        amount: Option<&'a str> = "amount";
        /// The balance, in the format of the switch's file.
        balance: Option<&'a str> = "pot";
    }
}
