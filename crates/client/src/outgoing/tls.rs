//! TLS connections to servers: the trusted roots, and errors that explain why a server is not trusted.
//!
//! A log's content is checked against its policy, whatever the transport. TLS hides what is read from
//! eavesdroppers, and detects a server other than the requested one.

use std::{
    env, fmt,
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use rustls::{
    AlertDescription, CertificateError, ClientConfig, Error, RootCertStore,
    crypto::ring,
    pki_types::{
        CertificateDer, ServerName,
        pem::{self, PemObject},
    },
};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::{TlsConnector, client::TlsStream};

/// Maximum number of certificates in a file of roots.
const MAX_ROOTS: usize = 4096;
/// Maximum size of a file of roots in bytes.
const MAX_ROOTS_BYTES: u64 = 8 << 20;

const UNUSUAL_CERTIFICATE: &str =
    "it or its chain breaks a rule for servers' certificates; 'openssl s_client' shows them";

/// An error establishing a TLS connection. Servers are named as in the URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// The server's certificate is not accepted.
    #[error("the certificate of {host} {fault}")]
    Certificate {
        /// The server.
        host: String,
        /// The fault of its certificate.
        fault: CertificateFault,
    },
    /// The server does not speak TLS, speaks only an old version, or broke off the handshake.
    #[error("can't establish TLS with {host}: {reason}")]
    Handshake {
        /// The server.
        host: String,
        /// The reason.
        reason: String,
    },
    /// The host in the URL is not a name for which a certificate can be issued.
    #[error("{0:?} is not a name that a certificate can be issued for")]
    Name(String),
    /// A file of root certificates can't be read.
    #[error("can't read root certificates from {path}: {reason}", path = path.display())]
    Roots {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// A file contains no root certificates, or too many.
    #[error("{} holds no root certificates, or more than {MAX_ROOTS}", .0.display())]
    RootCount(PathBuf),
    /// This machine has no trusted root certificates.
    #[error(
        "this machine has no root certificates for https: install ca-certificates, or set outgoing.roots or SSL_CERT_FILE"
    )]
    NoRoots,
    /// The TLS library offers no cipher on this machine.
    #[error("the TLS library offers no cipher on this machine")]
    Processor,
}

/// The fault of a rejected certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum CertificateFault {
    /// The certificate has expired.
    Expired,
    /// The certificate is not valid yet.
    NotYetValid,
    /// The certificate is for another name.
    OtherName,
    /// The certificate was not issued by a trusted authority.
    UnknownIssuer,
    /// Any other fault.
    Other(String),
}

impl fmt::Display for CertificateFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Expired => f.write_str("has expired"),
            Self::NotYetValid => f.write_str("is not valid yet: is this machine's clock right?"),
            Self::OtherName => f.write_str("is for another name"),
            Self::UnknownIssuer => f.write_str(
                "is not signed by a trusted authority: add a private root to outgoing.roots or SSL_CERT_FILE",
            ),
            Self::Other(reason) => write!(f, "is refused: {reason}"),
        }
    }
}

/// TLS settings. The machine's roots are read when they are first needed.
#[derive(Debug)]
pub(super) struct Tls {
    own_roots: Vec<CertificateDer<'static>>,
    connector: OnceLock<Result<TlsConnectorShown, TlsError>>,
}

/// A connector with a `Debug` implementation.
struct TlsConnectorShown(TlsConnector);

impl fmt::Debug for TlsConnectorShown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TlsConnector")
    }
}

impl Tls {
    /// Creates settings that trust the machine's roots and those in a PEM file.
    pub(super) fn new(roots: Option<&Path>) -> Result<Self, TlsError> {
        let own_roots = roots.map(read_roots).transpose()?.unwrap_or_default();
        Ok(Self { own_roots, connector: OnceLock::new() })
    }

    /// Performs a TLS handshake with a server and checks that its certificate is for `host`.
    pub(super) async fn connect<T: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        stream: T,
    ) -> Result<TlsStream<T>, TlsError> {
        let connector = self.connector.get_or_init(|| self.connector().map(TlsConnectorShown));
        let connector = connector.as_ref().map_err(Clone::clone)?;
        // In a URL, an IPv6 address is in brackets.
        let bare = host.trim_start_matches('[').trim_end_matches(']');
        let name = ServerName::try_from(bare.to_owned()).map_err(|_| TlsError::Name(host.into()))?;
        connector.0.connect(name, stream).await.map_err(|error| TlsError::of(host, &error))
    }

    fn connector(&self) -> Result<TlsConnector, TlsError> {
        let mut roots = RootCertStore::empty();
        // Unreadable certificates are skipped, as if they were absent.
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        roots.add_parsable_certificates(self.own_roots.iter().cloned());
        if roots.is_empty() {
            // That variable replaces the machine's roots, so its file is to blame.
            return Err(fault_of_named_roots().unwrap_or(TlsError::NoRoots));
        }
        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but deny.toml says why it stays"
        )]
        let provider = Arc::new(ring::default_provider());
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.map_err(|_| TlsError::Processor)?;
        let mut config = config.with_root_certificates(roots).with_no_client_auth();
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(TlsConnector::from(Arc::new(config)))
    }
}

impl TlsError {
    fn of(host: &str, error: &io::Error) -> Self {
        let host = host.to_owned();
        let known = error.get_ref().and_then(|error| error.downcast_ref::<Error>());
        let fault = match known {
            Some(Error::InvalidCertificate(fault)) => CertificateFault::of(fault),
            Some(error) => return Self::Handshake { host, reason: handshake_in_words(error).into() },
            None => return Self::Handshake { host, reason: error.to_string() },
        };
        if matches!(fault, CertificateFault::UnknownIssuer)
            && let Some(cause) = fault_of_named_roots()
        {
            return cause;
        }
        Self::Certificate { host, fault }
    }
}

/// Returns the reason why the file in `SSL_CERT_FILE` adds no roots. A pipe can't be read again.
fn fault_of_named_roots() -> Option<TlsError> {
    let file = PathBuf::from(env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty())?);
    let is_stream = file.metadata().is_ok_and(|there| !there.is_file() && !there.is_dir());
    if is_stream { None } else { read_roots(&file).err() }
}

impl CertificateFault {
    fn of(error: &CertificateError) -> Self {
        use CertificateError as E;
        match error {
            E::Expired | E::ExpiredContext { .. } => Self::Expired,
            E::NotValidYet | E::NotValidYetContext { .. } => Self::NotYetValid,
            E::NotValidForName | E::NotValidForNameContext { .. } => Self::OtherName,
            E::UnknownIssuer => Self::UnknownIssuer,
            other => Self::Other(certificate_in_words(other).into()),
        }
    }
}

/// The library prints these errors by their names in its source.
fn certificate_in_words(error: &CertificateError) -> &'static str {
    use CertificateError as E;
    match error {
        E::BadEncoding => "it is malformed",
        E::BadSignature => "its signature is not that of the trusted authority with its issuer's name",
        E::Revoked => "it was revoked",
        E::InvalidPurpose | E::InvalidPurposeContext { .. } => "it is not meant for servers",
        E::UnsupportedSignatureAlgorithmContext { .. }
        | E::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "it is signed with an unsupported algorithm, such as SHA-1"
        }
        E::Other(other) => match other.0.downcast_ref() {
            Some(webpki::Error::CaUsedAsEndEntity) => {
                "it is marked as an authority, as self-signed certificates often are, so it can't be a server's own. Make it with \
                 'openssl req -x509 -addext basicConstraints=critical,CA:FALSE'"
            }
            Some(webpki::Error::EndEntityUsedAsCa) => "its issuer is not marked as an authority",
            Some(webpki::Error::UnsupportedCertVersion) => "it is not of X.509 version 3",
            Some(webpki::Error::NameConstraintViolation) => {
                "its authority may not issue certificates for this name"
            }
            _ => UNUSUAL_CERTIFICATE,
        },
        _ => UNUSUAL_CERTIFICATE,
    }
}

fn handshake_in_words(error: &Error) -> &'static str {
    use AlertDescription as Alert;
    match error {
        Error::InvalidMessage(_) => "the server speaks something else, perhaps http://",
        Error::PeerIncompatible(_)
        | Error::AlertReceived(
            Alert::ProtocolVersion | Alert::HandshakeFailure | Alert::InsufficientSecurity,
        ) => "the server agrees to no cipher of TLS 1.2 or 1.3, or has no certificate for this name",
        Error::AlertReceived(Alert::UnrecognisedName) => "the server doesn't serve this name",
        Error::AlertReceived(Alert::CertificateRequired) => "the server demands a client certificate",
        Error::NoApplicationProtocol | Error::AlertReceived(Alert::NoApplicationProtocol) => {
            "the server doesn't speak HTTP/1.1"
        }
        Error::AlertReceived(_) => "the server has broken off the handshake",
        Error::NoCertificatesPresented => "the server shows no certificate",
        _ => "the server doesn't follow the protocol",
    }
}

fn read_roots(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let refused =
        |reason: &dyn fmt::Display| TlsError::Roots { path: path.into(), reason: reason.to_string() };
    let mut text = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_ROOTS_BYTES + 1).read_to_end(&mut text));
    if read.map_err(|error| refused(&error))? as u64 > MAX_ROOTS_BYTES {
        return Err(refused(&format!("it has more than {MAX_ROOTS_BYTES} bytes")));
    }

    let roots = CertificateDer::pem_slice_iter(&text).take(MAX_ROOTS + 1);
    let roots = roots.collect::<Result<Vec<_>, _>>().map_err(|error| match error {
        pem::Error::MissingSectionEnd { .. } => refused(&"it is cut off in the middle of a certificate"),
        _ => refused(&"it is not valid PEM"),
    })?;
    let (usable, _) = RootCertStore::empty().add_parsable_certificates(roots.iter().cloned());
    if usable == 0 || usable > MAX_ROOTS { Err(TlsError::RootCount(path.into())) } else { Ok(roots) }
}
