//! Paths and URLs, and their form in messages.

/// Tells whether a file name is a URL.
pub fn is_url(name: &str) -> bool {
    let scheme = name.split_once("://").map(|(scheme, _)| scheme);
    scheme.is_some_and(|scheme| scheme.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// Tells whether the query of a URL chooses a version of its object.
pub(crate) fn names_version(name: &str) -> bool {
    let query = name.rsplit_once('?').filter(|_| is_url(name)).map_or("", |(_, query)| query);
    query
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .any(|(key, _)| key.eq_ignore_ascii_case("versionId"))
}

/// Returns a path or a URL for a message: without credentials and without a signature.
pub fn redacted(name: &str) -> String {
    let Some((scheme, rest)) = name.split_once("://").filter(|_| is_url(name)) else {
        return name.to_owned();
    };
    let is_web = ["http", "https"].iter().any(|web| scheme.eq_ignore_ascii_case(web));
    // In a bucket, `?` may be part of a name.
    let is_secret = |query: &str| is_web || query.contains('=') && !query.starts_with("versionId=");
    let rest = rest.split_once('?').filter(|(_, query)| is_secret(query)).map_or(rest, |(rest, _)| rest);
    let authority = rest.split('/').next().unwrap_or(rest);
    // A password may contain `/`, and then looks like an invalid port. A name before `@` without a password is a container in Azure.
    let after_colon = authority.rsplit_once(':').map(|(_, after)| after);
    let has_password = after_colon
        .is_some_and(|after| !is_web || !after.contains(['@', ']']) && after.parse::<u16>().is_err());
    let credentials = if has_password { rest.rfind('@') } else { authority.rfind('@').filter(|_| is_web) };
    format!("{scheme}://{}", credentials.and_then(|at| rest.get(at + 1..)).unwrap_or(rest))
}

#[cfg(test)]
mod tests {
    use super::redacted;

    #[test]
    fn only_secrets_are_removed() {
        for (name, expected) in [
            ("https://me:p@ss@h.example/a%2Bb/my%20r.bam?sig=1", "https://h.example/a%2Bb/my%20r.bam"),
            ("https://token@h.example:8443/a@b.bam", "https://h.example:8443/a@b.bam"),
            ("s3://key:se/cret@bucket/db", "s3://bucket/db"),
            ("https://me:se/cret@h.example/a.bam", "https://h.example/a.bam"),
            ("az://container/db?sv=1&sig=2", "az://container/db"),
        ] {
            assert_eq!(redacted(name), expected);
        }
        for name in ["abfs://container@account/db", "s3://b/a?.bam", "s3://b/a.bam?versionId=7", "/a:b@c?d=e"]
        {
            assert_eq!(redacted(name), name);
        }
    }
}
