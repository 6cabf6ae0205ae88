//! Rules about imports: top-level modules use only earlier ones, and the product does not use `compat`.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    paths::{paths, product_code},
    tree::Tree,
};

/// The heading in ARCHITECTURE.md under which a row has a crate and its modules.
const ORDER_HEADING: &str = "### Order of modules";
/// The files that keep a value for released items: a `const fn` returns a reference to it, or a function that is given
/// only the store finds its database by it.
const HOLD_RELEASED_VALUES: [&str; 4] = [
    "engine/src/statement.rs",
    "planner/src/interval_node.rs",
    "loader/src/catalog/database.rs",
    "storage/src/storage.rs",
];
/// The files that need a deprecated item of a dependency.
const USE_DEPRECATED_DEPENDENCIES: [&str; 7] = [
    "client/src/trust.rs",
    "engine/src/files/store.rs",
    "planner/src/bind/twins.rs",
    "server/src/http/activity.rs",
    "server/src/http/oidc/provider.rs",
    "server/src/http/tls.rs",
    "storage/src/network/tls.rs",
];

/// A file of a crate's library.
struct Source<'t> {
    path: &'t str,
    krate: &'t str,
    /// The path of its module.
    module: Vec<&'t str>,
    code: String,
}

impl Source<'_> {
    fn is_compat(&self) -> bool {
        self.module.first() == Some(&"compat")
    }
}

/// Returns the files of the workspace's top-level crates, without those of tests.
fn sources(tree: &Tree) -> impl Iterator<Item = Source<'_>> {
    tree.with_extension(".rs").filter_map(|(path, text)| {
        let (krate, file) =
            path.strip_suffix(".rs")?.split_once("/src/").filter(|(own, _)| !own.contains('/'))?;
        let module = Vec::from_iter(file.split('/').filter(|_| file != "lib"));
        (!module.contains(&"tests")).then(|| Source { path, krate, module, code: product_code(text) })
    })
}

/// Returns the stated order of the modules of each crate.
fn orders(tree: &Tree) -> BTreeMap<&str, Vec<&str>> {
    let section =
        tree.text("ARCHITECTURE.md").and_then(|text| text.split(ORDER_HEADING).nth(1)).unwrap_or_default();
    let rows =
        section.lines().take_while(|line| !line.starts_with('#')).filter(|line| line.starts_with("| `"));
    let row = |line| {
        let mut names = str::split(line, '`').skip(1).step_by(2);
        Some((names.next()?, names.collect()))
    };
    rows.filter_map(row).collect()
}

/// Finds top-level modules that are not listed, or that use a later one, also through the re-exports of `lib.rs`.
pub(crate) fn order(tree: &Tree) -> Vec<String> {
    let (orders, mut violations) = (orders(tree), BTreeSet::new());
    if orders.is_empty() {
        violations.insert(format!("ARCHITECTURE.md: no table under `{ORDER_HEADING}`"));
    }
    for (krate, order) in orders {
        let root = product_code(tree.text(&format!("{krate}/src/lib.rs")).unwrap_or_default());
        let mut owners = BTreeMap::from_iter(order.iter().map(|module| (*module, *module)));
        for path in paths(&root) {
            let module = path.segments.iter().find(|segment| **segment != "crate");
            module
                .filter(|module| order.contains(module))
                .inspect(|module| _ = owners.insert(path.name(), module));
        }
        let rank = |module: &str| order.iter().position(|own| *own == module);
        for source in sources(tree).filter(|own| own.krate == krate && !own.is_compat()) {
            let Some(own) = source.module.first() else { continue };
            if rank(own).is_none() {
                violations.insert(format!("ARCHITECTURE.md: the order of `{krate}` lacks `{own}`"));
                continue;
            }
            for path in paths(&source.code) {
                let supers = path.segments.iter().take_while(|segment| **segment == "super").count();
                let is_from_root = path.segments.first() == Some(&"crate") || supers == source.module.len();
                let used = match path.segments.get(supers.max(1)..).filter(|_| is_from_root) {
                    // A re-exported function may have the name of a module.
                    Some([module, _, ..]) if order.contains(module) => Some(module),
                    Some([name, ..]) if name != own => owners.get(name),
                    _ => None,
                };
                if let Some(used) = used.filter(|used| rank(used) > rank(own)) {
                    violations.insert(format!("{}: `{own}` comes before `{used}`, and uses it", source.path));
                }
            }
        }
    }
    violations.into_iter().collect()
}

/// Finds product code that uses `compat`.
///
/// The compiler refuses the items of a deprecated module. This rule finds what would escape it: a module that is not
/// deprecated, an exemption from that lint, and an alias by `pub use`, which cannot be deprecated.
pub(crate) fn compat(tree: &Tree) -> Vec<String> {
    let (mut aliases, mut violations) = (BTreeSet::new(), Vec::new());
    for source in sources(tree).filter(Source::is_compat) {
        let exports = source.code.split("pub use ").skip(1).filter_map(|rest| rest.split(';').next());
        aliases
            .extend(exports.flat_map(paths).filter_map(|path| Some((source.krate, path.alias?.to_owned()))));
    }
    let is_checked =
        |source: &Source<'_>| !source.is_compat() && !HOLD_RELEASED_VALUES.contains(&source.path);
    for Source { path, krate, code, .. } in sources(tree).filter(is_checked) {
        for item in code.split(';') {
            let is_export = item.contains("pub use ") && item.contains("compat::");
            if item.ends_with("mod compat") && !item.contains("#[deprecated") {
                violations.push(format!("{path}: `compat` is not deprecated"));
            }
            let is_exempt = ["allow(deprecated", "expect(deprecated"].iter().any(|mark| item.contains(mark));
            if is_exempt && !is_export && !USE_DEPRECATED_DEPENDENCIES.contains(&path) {
                violations.push(format!("{path}: allows deprecated items"));
            }
            for used in paths(item).into_iter().filter(|_| !is_export) {
                let owner = match used.segments.first().copied().unwrap_or_default() {
                    "crate" | "super" => krate,
                    first => first.strip_prefix("genomdb_").unwrap_or_default(),
                };
                let is_compat =
                    |name: &&&str| **name == "compat" || aliases.contains(&(owner, (**name).to_owned()));
                violations.extend(
                    used.segments.iter().find(is_compat).map(|name| format!("{path}: uses `{name}`")),
                );
            }
        }
    }
    violations
}

mod broken {
    use super::*;
    use crate::check_breaks;

    #[test]
    fn a_module_that_uses_a_later_one() {
        check_breaks(
            order,
            &[
                ("ARCHITECTURE.md", "### Order of modules\n\n| `a` | `low`, `high` |\n"),
                ("a/src/lib.rs", "mod high;\nmod low;\npub use high::{Top as Peak};\n"),
                ("a/src/high.rs", "use crate::low::Base;\n"),
                ("a/src/low.rs", "use super::high;\n"),
                (
                    "a/src/low/fine.rs",
                    "use super::high;\n// crate::Peak\nmod tests {\n    use crate::Peak;\n}\n",
                ),
                ("a/src/low/hidden.rs", "use crate::{low::{self, Base}, Peak};\n"),
                ("a/src/other.rs", ""),
            ],
            &[
                "ARCHITECTURE.md: the order of `a` lacks `other`",
                "a/src/low.rs: `low` comes before `high`, and uses it",
                "a/src/low/hidden.rs: `low` comes before `high`, and uses it",
            ],
        );
    }

    #[test]
    fn product_code_that_uses_compat() {
        check_breaks(
            compat,
            &[
                ("a/src/lib.rs", "mod compat;\n#[expect(deprecated)]\npub use compat::{Old, old};\n"),
                ("a/src/compat.rs", "pub use crate::New as Old;\n#[allow(deprecated)]\nfn old() {}\n"),
                ("a/src/own.rs", "#[allow(deprecated)]\nfn f() { crate::compat::old(); }\n"),
                ("b/src/lib.rs", "use genomdb_a::{New, Old};\nuse other::Old;\n"),
            ],
            &[
                "a/src/lib.rs: `compat` is not deprecated",
                "a/src/own.rs: allows deprecated items",
                "a/src/own.rs: uses `compat`",
                "b/src/lib.rs: uses `Old`",
            ],
        );
    }
}
