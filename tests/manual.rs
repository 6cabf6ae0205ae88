//! The manual is true: the statements and commands on its pages run, and give the results that the pages
//! show.
//!
//! A page is run from top to bottom, as a reader would type it, in a directory of its own (for its files see
//! [`folder`]). To have a page run, add its name to `pages!`. On a page,
//!
//! - a block ```` ```sql ```` is statements of GQL: each of them must succeed;
//! - `-- → 3` after a statement, on its last line, is its rows: cells with a blank, rows with `; ` between;
//! - `-- → error: no field` says instead that the statement is refused, and what the refusal says;
//! - a block ```` ```sh ```` is commands of a shell: each of them must succeed;
//! - a block ```` ```text ```` right after one of these is what it prints: of statements the last result, of
//!   commands everything. How columns are aligned and drawn does not matter;
//! - `…` stands for anything, in what is shown and in what a refusal says;
//! - a block below the comment `<!-- not run: why -->` needs what no test has: five machines, a
//!   browser.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod commands;
mod directory;
mod functions;
mod page;
mod settings;
mod shown;
mod statements;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use genomdb_test_support::run_in_child;

use self::{commands::Commands, directory::PageDirectory, page::Language, statements::Statements};

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

/// Runs the program without environment variables, and returns its output.
fn genomdb(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_genomdb")).env_clear().args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Set in the process that runs a page.
const IS_CHILD: &str = "GENOMDB_TEST_PAGE";

/// Runs a page in a process of its own: statements name files relative to the working directory.
fn check_page(test: &str, path: &str) {
    if env::var_os(IS_CHILD).is_none() {
        run_in_child(module_path!(), test, |child| child.env(IS_CHILD, path));
        return;
    }
    let (text, folder) = (fs::read_to_string(repository().join(path)).unwrap(), PageDirectory::new());
    env::set_current_dir(folder.path()).unwrap();
    let wrong = check(&text, &folder);
    assert!(wrong.is_empty(), "{path} is wrong at these lines:\n\n{}", wrong.join("\n\n"));
}

macro_rules! pages {
    ($($test:ident: $path:literal,)*) => {
        $(#[test]
        fn $test() {
            check_page(stringify!($test), $path);
        })*
    };
}

pages! {
    readme: "README.md",
    backup: "docs/guides/backup.md",
    coming_from: "docs/guides/coming-from.md",
    encryption: "docs/guides/encryption.md",
    erasure: "docs/guides/erasure.md",
    exporting: "docs/guides/exporting.md",
    files: "docs/guides/files.md",
    history: "docs/guides/history.md",
    loading: "docs/guides/loading.md",
    references: "docs/guides/references.md",
    sequencing: "docs/guides/sequencing.md",
    shared_storage: "docs/guides/shared-storage.md",
    sharing: "docs/guides/sharing.md",
    tenants: "docs/guides/tenants.md",
    transactions: "docs/guides/transactions.md",
    variants: "docs/guides/variants.md",
    rules_of_cohorts: "docs/reference/cohorts.md",
    columns: "docs/reference/columns.md",
    errors: "docs/reference/errors.md",
    expressions: "docs/reference/expressions.md",
    macros: "docs/reference/macros.md",
    queries: "docs/reference/queries.md",
    query_language: "docs/reference/query-language.md",
    regions: "docs/reference/regions.md",
    table_functions: "docs/reference/table-functions/index.md",
    table_functions_for_files: "docs/reference/table-functions/files.md",
    table_functions_for_intervals: "docs/reference/table-functions/intervals.md",
    table_functions_for_reads: "docs/reference/table-functions/reads.md",
    table_functions_for_variants: "docs/reference/table-functions/variants.md",
    tables: "docs/reference/tables.md",
    types: "docs/reference/types.md",
    samples_and_alleles: "docs/reference/variants.md",
    warnings: "docs/reference/warnings.md",
    alignments: "docs/tutorials/alignments.md",
    cohorts: "docs/tutorials/cohorts.md",
    count_matrix: "docs/tutorials/count-matrix.md",
    recipes: "docs/tutorials/recipes.md",
    sample_sheets: "docs/tutorials/sample-sheets.md",
}

/// Runs a page, and returns its differences, each with its line.
fn check(text: &str, folder: &PageDirectory) -> Vec<String> {
    let (mut statements, mut commands) = (Statements::new(folder), Commands::new(folder));
    let mut wrong = Vec::new();
    for block in page::blocks(text) {
        match block.language {
            Language::Statements => wrong.extend(statements.run(&block)),
            Language::Commands => {
                // A data directory is open in one process at a time.
                statements.close();
                // The rest of the page may need what its commands do.
                let Some(differences) = commands.run(&block) else { break };
                wrong.extend(differences);
            }
        }
    }
    statements.close();
    wrong
}

/// The messages for a page that is wrong in every way that there is.
#[test]
fn a_page_that_is_wrong() {
    let page = "\
```sql
SELECT 1;                -- → 1
SELECT 1;                -- → 2
SELECT nothing;
SELECT nothing;          -- → error: nothing
SELECT 1;                -- → error: nothing
SELECT nothing;          -- → error: everything
```

```sql
SELECT 1 AS a; SELECT 2 AS b;
```

```text
b
…
(2 rows)
```

<!-- not run: it would fail -->
```sql
SELECT nothing;
```
";
    let wrong = check(page, &PageDirectory::new());
    let lines: Vec<_> = wrong.iter().map(|mistake| mistake.split(':').next().unwrap()).collect();
    assert_eq!(lines, ["3", "4", "6", "7", "11"], "{}", wrong.join("\n"));
}
