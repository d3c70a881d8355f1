//! The demonstration's photo: it is published, corrected, and found from an edited crop.
//!
//! The photo is by SpaceX, and in the public domain. The crop has a second rocket.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use axum::{Router, body::Bytes, http::header::CONTENT_TYPE, routing::get};
use tokio::net::TcpListener;

use super::{newsroom, user::User};
use crate::{Failure, node::council::Founded, shared::files};

const PHOTO: &str = "launch.jpg";
const RECEIPT: &str = "launch.jpg.jurat";
pub(super) const CROP: &str = "jurat-demo-crop.jpg";
const CROP_BYTES: &[u8] = include_bytes!("crop.jpg");
const PAGE: &str = "verify.html";
const WRONG_CAPTION: &str = "Falcon 9 at Vandenberg";
const CAPTION: &str = "Falcon 9 at Cape Canaveral";

/// A photo desk and its website. Each step checks its result, and returns a line about it.
pub(super) struct Desk<'a> {
    user: &'a User,
    vkey: String,
    /// The site's socket. It is bound first, because the photo's statement names its address.
    listener: TcpListener,
    site: String,
}

impl<'a> Desk<'a> {
    /// Makes a key, pins the council with all its nodes, and enrols the key with the first member's federation.
    /// The site listens on `port` if that is free, and otherwise on any port.
    pub(super) async fn open(user: &'a User, council: &Founded, port: Option<u16>) -> Result<Self, Failure> {
        files::write_whole(&user.path(PHOTO), include_bytes!("launch.jpg"))?;
        files::write_whole(&user.path(CROP), CROP_BYTES)?;
        let key = user.run(&["keygen", "--name", "paper.example/desk", "-o", "desk.key"]).await?;
        let mut words = vec!["use", "--key", "desk.key"];
        words.extend(council.members.iter().map(|member| member.http.as_str()));
        user.run(&words).await?;
        newsroom::name_members(user, council).await?;
        newsroom::enrol(user, council, 0, "desk").await?;

        let addresses = [port.unwrap_or(0), 0].map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let listener = TcpListener::bind(addresses.as_slice()).await.map_err(Failure::local)?;
        let site = format!("http://{}", listener.local_addr().map_err(Failure::local)?);
        Ok(Self { user, vkey: key["vkey"].as_str().unwrap_or_default().to_owned(), listener, site })
    }

    pub(super) async fn publish(&self) -> Result<String, Failure> {
        let attest = ["attest", "--photo", PHOTO, "--url", &self.site, "--caption", WRONG_CAPTION];
        let logged = self.user.run(&attest).await?;
        self.user.run(&["verify", PHOTO, "--offline"]).await?;
        Ok(format!("a photo attested as \"{WRONG_CAPTION}\": entry {}, trusted offline", logged["index"]))
    }

    pub(super) async fn correct(&self) -> Result<String, Failure> {
        self.user.run(&["attest", PHOTO, "--caption", CAPTION]).await?;
        let verify = ["verify", PHOTO, "--receipt", RECEIPT];
        self.user
            .expect(&verify, |verdict| verdict["account"]["authors"][0]["current"]["caption"] == CAPTION)
            .await?;
        Ok(format!("the caption corrected: a reader with the old receipt sees \"{CAPTION}\""))
    }

    pub(super) async fn find_crop(&self) -> Result<String, Failure> {
        let find = ["find", "--similar", CROP, "--files-from", "."];
        let found = self
            .user
            .expect(&find, |found| found["caption"] == CAPTION && found["comparison"]["marks"][0].is_object())
            .await?;
        let mark = &found["comparison"]["marks"][0];
        Ok(format!(
            "an edited crop leads to the corrected photo, and differs at {}-{} % from the left",
            mark["left"], mark["right"]
        ))
    }

    /// Serves the readers' page and the photo until the program ends. Returns the page's link and the crop's path.
    pub(super) async fn serve(self, council: &Founded) -> Result<(String, PathBuf), Failure> {
        let signer = format!("The Paper, photo desk={}", self.vkey);
        let mut words = vec!["page", "-o", PAGE, "--attestor", &signer];
        words.extend(council.members.iter().flat_map(|member| ["--lookup", &member.http]));
        self.user.run(&words).await?;

        let mut site = Router::new();
        for (name, kind) in
            [(PAGE, "text/html; charset=utf-8"), (PHOTO, "image/jpeg"), (RECEIPT, "text/plain")]
        {
            let body = Bytes::from(std::fs::read(self.user.path(name)).map_err(Failure::local)?);
            site = site.route(&format!("/{name}"), get(([(CONTENT_TYPE, kind)], body)));
        }
        tokio::spawn(axum::serve(self.listener, site).into_future());

        // A confined browser can't read the temporary directory, so that serves only if this one is read-only.
        let here = PathBuf::from(CROP);
        let crop = if files::write_whole(&here, CROP_BYTES).is_ok() { here } else { self.user.path(CROP) };
        Ok((format!("{}/{PAGE}?file={PHOTO}", self.site), crop))
    }
}
