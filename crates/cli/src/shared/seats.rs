//! The consequences of losing a seat on the council, for the commands that lead to it.

use jurat_text::Command;

/// Returns the warning that readers stop trusting a federation, which is named by `description` and `id`.
pub(crate) fn lost_seat_warning(description: &str, id: &str) -> String {
    let admission = Command::new("jurat proposal create").option("--admit", id, "FEDERATION");
    format!(
        "warning: without a seat, {description} needs an admission. Otherwise its findings stop counting, and nodes' \
         pages show its files as signed by an unknown key, even the earlier ones. Unless it is admitted already, first \
         pass this proposal:{}",
        admission.flag("--description admission --key MEMBER_DIR").line()
    )
}
