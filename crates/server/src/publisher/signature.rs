//! Signatures for requests to S3-compatible stores: AWS Signature Version 4
//! (<https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html>).

use data_encoding::HEXLOWER;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::keys::Keys;

const ALGORITHM: &str = "AWS4-HMAC-SHA256";

/// Returns the SHA-256 digest in hex.
pub(super) fn digest(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes))
}

/// A request to be signed.
pub(super) struct Unsigned<'a> {
    pub(super) method: &'a str,
    /// Path as it appears in the URL.
    pub(super) path: &'a str,
    /// All headers of the request, with names in lower case, sorted by name.
    pub(super) headers: &'a [(&'a str, &'a str)],
    /// The [`digest`] of the body.
    pub(super) content: &'a str,
    /// Value of the header `x-amz-date`, such as `20260131T235959Z`.
    pub(super) time: &'a str,
}

impl Unsigned<'_> {
    /// Returns the value of the header `Authorization`.
    pub(super) fn sign(&self, keys: &Keys, region: &str) -> String {
        let Self { method, path, headers, content, time } = self;
        let names = headers.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(";");
        let headers: String = headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
        let request = format!("{method}\n{path}\n\n{headers}\n{names}\n{content}");
        let day = time.split('T').next().unwrap_or_default();
        let parts = [day, region, "s3", "aws4_request"];
        let scope = parts.join("/");
        let text = format!("{ALGORITHM}\n{time}\n{scope}\n{}", digest(request.as_bytes()));
        let first = Zeroizing::new(["AWS4", &keys.secret].concat().into_bytes());
        let key = parts.iter().fold(first, |key, part| mac(&key, part));
        let signature = HEXLOWER.encode(&mac(&key, &text));
        format!("{ALGORITHM} Credential={}/{scope},SignedHeaders={names},Signature={signature}", keys.id)
    }
}

fn mac(key: &[u8], text: &str) -> Zeroizing<Vec<u8>> {
    // HMAC takes keys of any length.
    let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(key) else { return Zeroizing::default() };
    mac.update(text.as_bytes());
    Zeroizing::new(mac.finalize().into_bytes().to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples "GET Object" and "PUT Object" of the specification.
    #[test]
    fn requests_are_signed_as_in_the_specification() {
        let keys = Keys {
            id: "AKIAIOSFODNN7EXAMPLE".into(),
            secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".to_owned().into(),
            token: None,
        };
        let time = "20130524T000000Z";
        let (nothing, text) = (digest(b""), digest(b"Welcome to Amazon S3."));
        let get = Unsigned {
            method: "GET",
            path: "/test.txt",
            headers: &[
                ("host", "examplebucket.s3.amazonaws.com"),
                ("range", "bytes=0-9"),
                ("x-amz-content-sha256", &nothing),
                ("x-amz-date", time),
            ],
            content: &nothing,
            time,
        };
        let put = Unsigned {
            method: "PUT",
            path: "/test%24file.text",
            headers: &[
                ("date", "Fri, 24 May 2013 00:00:00 GMT"),
                ("host", "examplebucket.s3.amazonaws.com"),
                ("x-amz-content-sha256", &text),
                ("x-amz-date", time),
                ("x-amz-storage-class", "REDUCED_REDUNDANCY"),
            ],
            content: &text,
            time,
        };
        assert_eq!(
            get.sign(&keys, "us-east-1"),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,\
             SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,\
             Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
        );
        assert!(
            put.sign(&keys, "us-east-1")
                .ends_with("Signature=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd")
        );
    }
}
