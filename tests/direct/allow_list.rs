//! A server's clients reach only the allowed directories and URLs, whatever names a file: a query, an option, a header
//! or a redirect.

use std::{fs, path::PathBuf, sync::Arc};

use genomdb_engine::{CancelToken, FileLoad, Observer, Principal, Silent};

use super::{
    Lab,
    mock_server::{MockServer, Response},
};

impl Lab {
    /// Continues as a client of a server.
    fn into_client(self) -> Self {
        Self { session: self.node.session_of_client(Principal::local()), ..self }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redirect_stays_within_the_list() {
    let server = MockServer::start(|request| match request.path.as_str() {
        "/open/in.bed" => Response::new(302, "").with("Location", "/open/a.bed"),
        "/open/out.bed" => Response::new(302, "").with("Location", "/private/a.bed"),
        "/open/a.bed" | "/private/a.bed" => Response::range(request, b"chr1\t1\t5\n").with("ETag", "\"a\""),
        _ => Response::new(404, ""),
    });
    let query = |name: &str| format!("SELECT start FROM '{}/open/{name}'", server.url);
    let lab = Lab::allowing(|_| vec![format!("{}/open", server.url).into()]);
    assert_eq!(lab.ask(&query("out.bed")).await, ["1"]);
    server.take_log();
    let lab = lab.into_client();
    assert_eq!(lab.ask(&query("in.bed")).await, ["1"]);
    let error = lab.try_ask(&query("out.bed")).await.unwrap_err().to_string();
    assert!(error.ends_with("/private/a.bed: queries may not read that URL"), "{error}");
    assert!(server.take_log().iter().all(|(request, _)| request.path.starts_with("/open/")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reference_must_be_in_the_list() {
    const BASES: &str = "ACGTTGCAAGGCTTAACCGGATCGATTACAGGCATGCAAT";
    let lab = Lab::allowing(|directory| vec![directory.join("open")]);
    let open = lab.path("open");
    fs::create_dir(&open).unwrap();
    for (name, fasta) in [("inside", open.join("genome.fa")), ("outside", lab.path("genome.fa"))] {
        fs::write(&fasta, format!(">c\n{BASES}\n")).unwrap();
        let sam = format!(
            "@SQ\tSN:c\tLN:40\tUR:{}\nr\t0\tc\t1\t9\t8M\t*\t0\t0\t{}\t*\n",
            fasta.display(),
            &BASES[..8]
        );
        let source = open.join(format!("{name}.sam"));
        fs::write(&source, sam).unwrap();
        let (source, cram) = (source.display(), open.join(format!("{name}.cram")));
        let reference = format!("(REFERENCE '{}')", fasta.display());
        lab.ask(&format!("COPY (SELECT * FROM '{source}') TO '{}' {reference}", cram.display())).await;
    }
    let query =
        |name: &str, filter: &str| format!("SELECT seq FROM '{}/{name}.cram' {filter}", open.display());
    let filters = ["", "WHERE interval INTERSECTS 'c:1-5'"];
    for filter in filters {
        assert_eq!(lab.ask(&query("outside", filter)).await, [&BASES[..8]]);
    }
    let lab = lab.into_client();
    for filter in filters {
        assert_eq!(lab.ask(&query("inside", filter)).await, [&BASES[..8]]);
        let error = lab.try_ask(&query("outside", filter)).await.unwrap_err().to_string();
        assert!(error.contains("only in a directory that queries may read"), "{error}");
    }
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    for (name, is_loaded) in [("outside.cram", false), ("inside.cram", true)] {
        let check = Some(lab.node.client_path_check());
        let request = FileLoad { path: Some(open.join(name)), check, ..FileLoad::default() };
        let loaded = lab.node.load_file(&request, None, &observer, &CancelToken::new()).await;
        assert_eq!(loaded.is_ok(), is_loaded, "{name}: {loaded:?}");
    }
    let send =
        |fasta: PathBuf| format!("COPY reads TO STDOUT (FORMAT cram, REFERENCE '{}')", fasta.display());
    assert!(!lab.ask(&send(open.join("genome.fa"))).await.is_empty());
    let error = lab.try_ask(&send(lab.path("genome.fa"))).await.unwrap_err().to_string();
    assert!(error.ends_with("is not a file in a directory that queries may read"), "{error}");
}
