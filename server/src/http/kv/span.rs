//! The keys of a scan or a watch.

use genomdb_engine::kv::Span;

use crate::http::{parameters::Parameters, problem::Problem};

/// Returns the keys that `prefix`, or `from` and `to`, name; each parameter may also be in Base64.
pub(super) fn choose(parameters: &mut Parameters) -> Result<Span, Problem> {
    let mut bytes = |name: &str| match (parameters.bytes(name), parameters.base64(&format!("{name}_base64"))?)
    {
        (Some(_), Some(_)) => Err(Problem::bad_request(format!("use either `{name}` or `{name}_base64`"))),
        (plain, encoded) => Ok(plain.or(encoded)),
    };
    match (bytes("prefix")?, bytes("from")?, bytes("to")?) {
        (Some(prefix), None, None) => Ok(Span::Prefix(prefix)),
        (None, None, None) => Ok(Span::Prefix(Vec::new())),
        (None, from, to) => Ok(Span::Between { from: from.unwrap_or_default(), to }),
        (Some(_), _, _) => Err(Problem::bad_request("use either `prefix`, or `from` and `to`")),
    }
}
