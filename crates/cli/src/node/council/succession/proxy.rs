//! The nginx configuration that a successor inherits.

use std::fs;

use jurat_config::{Restored, layout};
use jurat_text::names;

use crate::{
    Failure,
    node::council::new,
    shared::{
        files,
        node_dir::{NodeDir, Settings, local_address},
        output::Output,
    },
};

/// Points the inherited configuration at the successor, if it leads to the former node.
pub(super) fn redirect(former: &NodeDir, successor: &NodeDir, output: Output) -> Result<(), Failure> {
    let path = successor.path.join(layout::PROXY);
    let text = fs::read_to_string(&path).unwrap_or_default();
    let old = format!("{};", local_address(&former.config));
    if !text.contains(&old) {
        return Ok(());
    }

    let mut config = successor.config.clone();
    // Every node behind a proxy gets the same port, but these two run side by side until the change.
    if config.http.listen == former.config.http.listen && Restored::of(&former.config).is_none() {
        config.http.listen = new::ports(1, None)?[0].0;
        let mut settings = Settings::read(&successor.path)?;
        settings.set("http.listen", config.http.listen.to_string())?;
        settings.write(&successor.path)?;
    }
    files::write_whole(&path, text.replace(&old, &format!("{};", local_address(&config))).as_bytes())?;
    output.say(&format!(
        "note: after the change, copy {} over the old node's file in /etc/nginx/conf.d, and reload nginx",
        names::shown(&path)
    ));
    Ok(())
}
