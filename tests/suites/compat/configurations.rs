//! Every key that a release's `node.toml` could have.

use jurat_config::Config;

#[test]
fn configurations_are_read() {
    let dir = tempfile::tempdir().unwrap();
    for text in [
        include_str!("../../compat/8fca680/member.toml"),
        include_str!("../../compat/8fca680/follower.toml"),
        include_str!("../../compat/4c134ca/member.toml"),
        include_str!("../../compat/9a29121/guest.toml"),
        include_str!("../../compat/eb3a74d/member.toml"),
        include_str!("../../compat/2453f7d/member.toml"),
        include_str!("../../compat/9474618/member.toml"),
        include_str!("../../compat/7de4f6f/member.toml"),
    ] {
        std::fs::write(dir.path().join("node.toml"), text).unwrap();
        Config::read(dir.path()).unwrap();
    }
}
