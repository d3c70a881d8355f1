//! Receipts that a program has got by other means. They are saved as carefully as those of an [`Attester`](crate::Attester).

pub use crate::{
    place::named::{add_signatures, check_receipt_place, write_receipt},
    standing::public_files_in,
};
