//! The certificates that are trusted for https.

use std::{path::Path, sync::Arc};

use tokio_rustls::{
    TlsConnector,
    rustls::{
        CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
        client::{
            WebPkiServerVerifier,
            danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
            verify_server_name,
        },
        crypto::{CryptoProvider, ring},
        pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject as _},
        server::ParsedCertificate,
    },
};

use crate::Error;

type TlsError = tokio_rustls::rustls::Error;

/// Returns a connector that trusts the certificates of a file, or else those of the machine.
pub(crate) fn connector(ca_file: Option<&Path>) -> Result<TlsConnector, Error> {
    #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
    let provider = Arc::new(ring::default_provider());
    let config = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(|_| Error::Request("a request over TLS"))?;
    let config = match ca_file {
        Some(path) => {
            let verifier = PinnedVerifier::read(path, provider)?;
            config.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
        }
        None => {
            let mut roots = RootCertStore::empty();
            // Some certificates of a machine are of kinds that rustls does not know; the others are enough.
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            config.with_root_certificates(roots)
        }
    };
    Ok(TlsConnector::from(Arc::new(config.with_no_client_auth())))
}

/// Trusts servers whose certificate is in the file, or is signed by one in it.
///
/// `openssl req -x509` marks each certificate as an authority, and by RFC 5280 such a certificate is no
/// server's. A user who names it in a file means this server all the same; curl and browsers accept it, too.
#[derive(Debug)]
struct PinnedVerifier {
    usual: Arc<WebPkiServerVerifier>,
    certificates: Vec<CertificateDer<'static>>,
}

impl PinnedVerifier {
    fn read(path: &Path, provider: Arc<CryptoProvider>) -> Result<Self, Error> {
        let fail = |reason: String| Error::Certificates { path: path.to_owned(), reason };
        let bytes = std::fs::read(path).map_err(|error| fail(error.to_string()))?;
        // Windows editors put a byte order mark before a text, and PEM allows none in its lines.
        let text = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes);
        let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text).collect();
        let certificates = certificates.map_err(|error| fail(error.to_string()))?;
        if certificates.is_empty() {
            return Err(fail("it contains no certificate".to_owned()));
        }
        let mut roots = RootCertStore::empty();
        for certificate in &certificates {
            roots.add(certificate.clone()).map_err(|error| fail(error.to_string()))?;
        }
        let usual = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build();
        Ok(Self { usual: usual.map_err(|error| fail(error.to_string()))?, certificates })
    }
}

/// Returns whether the only fault of a certificate is that it is an authority's. rustls checks this after the
/// dates of validity, and has no error of its own for it.
fn is_of_an_authority(error: &TlsError) -> bool {
    matches!(error, TlsError::InvalidCertificate(CertificateError::Other(reason))
        if reason.to_string() == "CaUsedAsEndEntity")
}

impl ServerCertVerifier for PinnedVerifier {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, TlsError> {
        let verified = self.usual.verify_server_cert(shown, intermediates, server, ocsp, now);
        match verified {
            Err(error) if is_of_an_authority(&error) && self.certificates.iter().any(|own| own == shown) => {
                verify_server_name(&ParsedCertificate::try_from(shown)?, server)?;
                Ok(ServerCertVerified::assertion())
            }
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        self.usual.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        self.usual.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.usual.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_may_have_passed_through_an_editor_of_windows() {
        let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let text = format!("\u{feff}{}", made.cert.pem().replace('\n', "\r\n"));
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
        let named = PinnedVerifier::read(file.path(), Arc::new(ring::default_provider())).unwrap();
        assert_eq!(named.certificates, [made.cert.der().clone()]);
    }
}
