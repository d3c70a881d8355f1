//! A node's directory: the table of its files, and the small ones that the node keeps beside its data.

pub(crate) mod admin_keys;
pub mod council_files;
pub(crate) mod data_watch;
pub(crate) mod enrolment;
pub(crate) mod error;
pub(crate) mod last_backup;
pub mod last_run;
pub mod last_stop;
pub mod layout;
pub mod mail_files;
pub(crate) mod new_copy;
pub(crate) mod recovery_mark;
pub mod replacement;
pub(crate) mod restore_date;
pub(crate) mod restored;
pub mod run_mark;
pub(crate) mod service;
pub(crate) mod setting;
