//! Exports the spans of queries by OTLP over gRPC, if the standard variables name a collector.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use opentelemetry::{KeyValue, global};
use opentelemetry_otlp::{
    ExporterBuildError, SpanExporter, WithTonicConfig as _,
    tonic_types::transport::{Certificate, ClientTlsConfig},
};
use opentelemetry_sdk::{Resource, propagation::TraceContextPropagator, trace::SdkTracerProvider};
use tokio::runtime::Runtime;

/// An error of the settings of traces.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TracesError {
    #[error("cannot export traces to OTEL_EXPORTER_OTLP_ENDPOINT")]
    Exporter(#[from] ExporterBuildError),
    #[error("cannot read the file of OTEL_EXPORTER_OTLP_CERTIFICATE")]
    Certificate(#[source] std::io::Error),
    #[error("traces are exported by gRPC; OTEL_EXPORTER_OTLP_PROTOCOL must be `grpc`")]
    Protocol,
    #[error("cannot start the thread that exports traces")]
    Thread(#[source] std::io::Error),
}

/// Spans are exported until this is dropped, which sends the last ones.
pub(crate) struct Traces {
    provider: SdkTracerProvider,
    _connection: Runtime,
}

fn variable(name: &str) -> Option<String> {
    let of = |signal| {
        std::env::var(format!("OTEL_EXPORTER_OTLP_{signal}{name}")).ok().filter(|value| !value.is_empty())
    };
    of("TRACES_").or_else(|| of(""))
}

/// Returns the certificates that the machine trusts, as PEM.
fn system_roots() -> Vec<u8> {
    let roots = rustls_native_certs::load_native_certs().certs.into_iter();
    let pem = |root| {
        format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", BASE64_STANDARD.encode(root))
    };
    roots.flat_map(|root| pem(root).into_bytes()).collect()
}

pub(crate) fn begin(node: u64) -> Result<Option<Traces>, TracesError> {
    let Some(endpoint) = variable("ENDPOINT") else { return Ok(None) };
    if variable("PROTOCOL").is_some_and(|protocol| protocol != "grpc") {
        return Err(TracesError::Protocol);
    }
    let connection = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("traces")
        .enable_all()
        .build();
    let (connection, mut exporter) =
        (connection.map_err(TracesError::Thread)?, SpanExporter::builder().with_tonic());
    if endpoint.starts_with("https:") {
        let authority = variable("CERTIFICATE")
            .map_or_else(|| Ok(system_roots()), std::fs::read)
            .map_err(TracesError::Certificate)?;
        exporter =
            exporter.with_tls_config(ClientTlsConfig::new().ca_certificate(Certificate::from_pem(authority)));
    }
    let exporter = connection.block_on(async { exporter.build() })?;
    let resource = Resource::builder()
        .with_service_name(std::env::var("OTEL_SERVICE_NAME").unwrap_or_else(|_| "genomdb".to_owned()))
        .with_attribute(KeyValue::new("service.instance.id", node.to_string()));
    let provider =
        SdkTracerProvider::builder().with_batch_exporter(exporter).with_resource(resource.build()).build();
    global::set_tracer_provider(provider.clone());
    global::set_text_map_propagator(TraceContextPropagator::new());
    Ok(Some(Traces { provider, _connection: connection }))
}

impl Drop for Traces {
    fn drop(&mut self) {
        if let Err(error) = self.provider.shutdown() {
            tracing::warn!(%error, "the last spans were not exported");
        }
    }
}
