//! The files of settings on the pages: the programs know every field in them.

use super::{page::Page, session::Session};

#[test]
fn settings_of_a_server() {
    let mut session = Session::start();
    session.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -keyout key.pem -out cert.pem");
    for page in ["docs/guides/cluster.md", "docs/reference/http.md", "docs/guides/security.md"] {
        let page_read = Page::read(page);
        let mut count = 0;
        for block in page_read.blocks("yaml") {
            session.run(&format!("cat >server.yaml <<'END'\n{}END", block.text));
            // The wrong label ends the program after all other settings were read, and before anything is
            // opened.
            let ran = session.run("genomdb serve --config server.yaml --label none");
            assert!(ran.code == 2 && ran.printed.contains("label `none`"), "{page}: {}", ran.printed);
            count += 1;
        }
        assert!(count > 0, "{page} has no settings");
    }
}

#[test]
fn settings_of_the_shell() {
    let mut session = Session::start();
    for block in Page::read("docs/guides/shell.md").blocks("toml") {
        session.run(&format!("cat >gql.toml <<'END'\n{}END", block.text));
        let ran = session.run("gql --config gql.toml --data nowhere -c '\\pset'");
        assert!(ran.code == 0 && ran.printed.contains("maxrows   40"), "{}", ran.printed);
    }
}
