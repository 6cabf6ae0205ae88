//! Finds out which names can appear at the cursor. No I/O: the caller looks the names up.

use genomdb_grammar::{Token, TokenKind, tokens};

/// A kind of names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NameKind {
    /// Tables and views.
    Tables,
    /// Columns of these tables.
    Columns(Vec<String>),
    /// Functions.
    Functions,
    /// Words of the language.
    Keywords,
    /// Contigs of these tables; of all tables if none is given.
    Contigs(Vec<String>),
    /// Settings.
    Settings,
    /// These words.
    Words(&'static [&'static str]),
    /// Fields of a column such as `tags` or `info`, in these tables.
    Fields(String, Vec<String>),
    /// Keys of `attributes` in the first rows of these tables.
    Attributes(Vec<String>),
}

/// The name at the cursor, and the kinds of names that can appear there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    /// The offset at which the name begins.
    pub begin: usize,
    /// The part of the name before the cursor.
    pub prefix: String,
    /// The kinds of names that can appear there, the most likely first.
    pub wanted: Vec<NameKind>,
}

/// The words that SHOW takes besides settings.
const SHOWN: &[&str] = &[
    "ALL",
    "COLUMNS",
    "CONTIGS",
    "DATASETS",
    "FUNCTIONS",
    "HEADER",
    "MACROS",
    "QUERIES",
    "SAMPLES",
    "SOURCES",
    "TABLES",
];
/// Words before a region.
const BEFORE_REGIONS: [&str; 5] = ["INTERSECTS", "CONTAINS", "WITHIN", "ANY", "OF"];
/// The most tokens before a string that are read to see whether it is a region.
const LOOK_BACK: usize = 8;

/// Finds out which names can appear at byte `position` of `text`.
pub fn context(text: &str, position: usize) -> Context {
    let typed = text.get(..position).unwrap_or(text);
    let mut words: Vec<Word<'_>> = tokens(typed).iter().map(|token| Word::new(typed, token)).collect();
    // The words before the last `;` belong to another statement.
    if let Some(end) = words.iter().rposition(|word| word.text == ";") {
        words.drain(..=end);
    }
    let nothing = |begin| Context { begin, prefix: String::new(), wanted: Vec::new() };
    let sources = sources(text, typed.len());
    match words.pop() {
        Some(word) if word.kind == TokenKind::Comment && word.end == typed.len() => nothing(typed.len()),
        Some(word) if word.kind == TokenKind::String && !word.is_closed => {
            let tables = sources.iter().map(|source| source.table.clone()).collect();
            let prefix = word.text.get(1..).unwrap_or_default().to_owned();
            let is_region = is_region(&words) && !prefix.contains(':');
            let wanted = match words.as_slice() {
                [.., column, open] if open.text == "[" && column.text.eq_ignore_ascii_case("attributes") => {
                    vec![NameKind::Attributes(tables)]
                }
                [.., column, open] if open.text == "[" => {
                    vec![NameKind::Fields(column.text.to_lowercase(), tables)]
                }
                _ if is_region => vec![NameKind::Contigs(tables)],
                _ => Vec::new(),
            };
            Context { begin: typed.len() - prefix.len(), prefix, wanted }
        }
        Some(word) if word.is_name() && word.end == typed.len() => {
            name(words, Some(word), typed.len(), &sources)
        }
        Some(word) => {
            words.push(word);
            name(words, None, typed.len(), &sources)
        }
        None => name(words, None, typed.len(), &sources),
    }
}

/// Completes a name in a statement; without `typed`, one that has yet to begin.
fn name(words: Vec<Word<'_>>, typed: Option<Word<'_>>, end: usize, sources: &[Source]) -> Context {
    let prefix = typed.as_ref().map_or("", |word| word.text).to_owned();
    let begin = end - prefix.len();
    let found = |wanted| Context { begin, prefix: prefix.clone(), wanted };
    let upper = |word: &Word<'_>| word.text.to_uppercase();
    let first = words.first().map(upper).unwrap_or_default();
    // Names of settings have dots.
    let is_setting = ["SET", "RESET", "SHOW"].contains(&first.as_str());
    if is_setting {
        let dotted = words.iter().skip(1).all(|word| word.is_name() || word.text == ".");
        let joined: String = words.iter().skip(1).map(|word| word.text).chain([prefix.as_str()]).collect();
        let is_one = words.len() == 1 || words.last().is_some_and(|word| word.text == ".");
        if dotted && is_one {
            let mut wanted = vec![NameKind::Settings];
            if first == "SHOW" && words.len() == 1 {
                wanted.insert(0, NameKind::Words(SHOWN));
            }
            return Context { begin: end - joined.len(), prefix: joined, wanted };
        }
    }
    let mut last = words.iter().rev();
    let previous = last.next();
    if previous.is_some_and(|word| word.text == ".") {
        let qualifier = last.next().map(|word| word.text).unwrap_or_default();
        let table = sources.iter().find(|source| source.alias.eq_ignore_ascii_case(qualifier));
        let all = || sources.iter().map(|source| source.table.clone()).collect();
        return found(vec![match table {
            Some(source) => NameKind::Columns(vec![source.table.clone()]),
            None => NameKind::Fields(qualifier.to_lowercase(), all()),
        }]);
    }
    let keyword = previous.map(upper).unwrap_or_default();
    if [
        "FROM",
        "JOIN",
        "TABLE",
        "DESCRIBE",
        "DESC",
        "INTO",
        "COPY",
        "VIEW",
        "UPDATE",
        "SUMMARIZE",
        "PIVOT",
        "UNPIVOT",
    ]
    .contains(&keyword.as_str())
    {
        return found(vec![NameKind::Tables]);
    }
    if keyword == "," && is_in_from(&words) {
        return found(vec![NameKind::Tables]);
    }
    if words.is_empty() {
        return found(vec![NameKind::Keywords]);
    }
    let mut wanted = Vec::new();
    if !sources.is_empty() {
        wanted.push(NameKind::Columns(sources.iter().map(|source| source.table.clone()).collect()));
    }
    wanted.extend([NameKind::Keywords, NameKind::Functions]);
    found(wanted)
}

/// Returns whether the last clause that began is FROM.
fn is_in_from(words: &[Word<'_>]) -> bool {
    const CLAUSES: [&str; 8] = ["SELECT", "FROM", "WHERE", "GROUP", "HAVING", "ORDER", "LIMIT", "ON"];
    let last = words.iter().rev().map(|word| word.text.to_uppercase());
    let mut clauses = last.filter(|word| CLAUSES.contains(&word.as_str()));
    clauses.next().is_some_and(|clause| clause == "FROM")
}

/// Returns whether a string after these words is a region, or the name of a contig.
fn is_region(words: &[Word<'_>]) -> bool {
    let last = words.iter().rev().take(LOOK_BACK).take_while(|word| {
        // The search skips earlier strings of `ANY('chr1', '…`, and the tokens between them.
        word.kind == TokenKind::String || [",", "(", "="].contains(&word.text) || word.is_name()
    });
    let mut names = last.filter(|word| word.is_name()).map(|word| word.text.to_uppercase());
    names.next().is_some_and(|name| BEFORE_REGIONS.contains(&name.as_str()) || name.ends_with("CHROM"))
}

/// A table of FROM, with the alias that its columns are qualified by.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Source {
    alias: String,
    table: String,
}

/// Returns the tables of the statement at an offset of a text.
fn sources(text: &str, position: usize) -> Vec<Source> {
    let words: Vec<Word<'_>> = tokens(text).iter().map(|token| Word::new(text, token)).collect();
    let begin =
        words.iter().rposition(|word| word.text == ";" && word.end <= position).map_or(0, |end| end + 1);
    let rest = words.get(begin..).unwrap_or_default();
    let end = rest.iter().position(|word| word.text == ";").unwrap_or(rest.len());
    let words = rest.get(..end).unwrap_or_default();
    let mut sources = Vec::new();
    let mut expects = false;
    let mut rest = words.iter().peekable();
    while let Some(word) = rest.next() {
        let upper = word.text.to_uppercase();
        match upper.as_str() {
            "FROM" | "JOIN" | "UPDATE" => expects = true,
            "," => {}
            _ if !expects => {}
            "(" | "LATERAL" => expects = false,
            _ if word.is_name() => {
                let mut table = word.text.to_owned();
                while rest.next_if(|next| next.text == ".").is_some() {
                    if let Some(part) = rest.next() {
                        table = format!("{table}.{}", part.text);
                    }
                }
                let _as = rest.next_if(|next| next.text.eq_ignore_ascii_case("as"));
                let named = rest
                    .next_if(|next| matches!(next.kind, TokenKind::Identifier | TokenKind::QuotedIdentifier));
                let own = table.rsplit('.').next().unwrap_or(&table).to_owned();
                let alias = named.map_or(own, |name| name.text.trim_matches('"').to_owned());
                sources.push(Source { alias, table });
                // A comma announces another table.
                expects = rest.peek().is_some_and(|next| next.text == ",");
            }
            _ => expects = false,
        }
    }
    sources
}

/// A token with its text.
#[derive(Clone, Copy, Debug)]
struct Word<'t> {
    text: &'t str,
    kind: TokenKind,
    end: usize,
    is_closed: bool,
}

impl<'t> Word<'t> {
    fn new(text: &'t str, token: &Token) -> Self {
        let end = token.span.range().end;
        Self { text: token.span.text(text), kind: token.kind, end, is_closed: token.is_closed }
    }

    fn is_name(&self) -> bool {
        matches!(self.kind, TokenKind::Keyword | TokenKind::Identifier | TokenKind::QuotedIdentifier)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cursor is at `|`.
    fn check(text: &str, prefix: &str, wanted: &[NameKind]) {
        let position = text.find('|').unwrap();
        let context = context(&text.replacen('|', "", 1), position);
        assert_eq!((context.prefix.as_str(), context.wanted.as_slice()), (prefix, wanted), "{text}");
        assert_eq!(context.begin, position - prefix.len(), "{text}");
    }

    fn columns(tables: &[&str]) -> NameKind {
        NameKind::Columns(tables.iter().map(|table| (*table).to_owned()).collect())
    }

    fn contigs(tables: &[&str]) -> NameKind {
        NameKind::Contigs(tables.iter().map(|table| (*table).to_owned()).collect())
    }

    #[test]
    fn names_of_statements() {
        use NameKind::{Functions, Keywords, Tables};
        check("|", "", &[Keywords]);
        check("sel|", "sel", &[Keywords]);
        check("SELECT ma|", "ma", &[Keywords, Functions]);
        check("SELECT ma| FROM reads", "ma", &[columns(&["reads"]), Keywords, Functions]);
        check("SELECT a FROM |", "", &[Tables]);
        check("SELECT a FROM rea|", "rea", &[Tables]);
        check("SELECT a FROM reads r, oth|", "oth", &[Tables]);
        check("SELECT a FROM reads JOIN x| ", "x", &[Tables]);
        check("SELECT a FROM reads WHERE |", "", &[columns(&["reads"]), Keywords, Functions]);
        check("SELECT r.m| FROM d.reads AS r, other o", "m", &[columns(&["d.reads"])]);
        check("SELECT o.| FROM d.reads AS r, other o", "", &[columns(&["other"])]);
        let fields = |column: &str| [NameKind::Fields(column.to_owned(), vec!["t".to_owned()])];
        check("SELECT tags.| FROM t", "", &fields("tags"));
        check("SELECT t.INFO.A| FROM t", "A", &fields("info"));
        check("FROM t WHERE info['A|", "A", &fields("info"));
        check("FROM t WHERE attributes['ge|", "ge", &[NameKind::Attributes(vec!["t".to_owned()])]);
        check(
            "SELECT 1 FROM a; SELECT | FROM b; SELECT 1 FROM c",
            "",
            &[columns(&["b"]), Keywords, Functions],
        );
        check("DESCRIBE r|", "r", &[Tables]);
        check("SELECT 1 -- no|", "", &[]);
        check("SELECT 'no|", "no", &[]);
    }

    #[test]
    fn contigs_stand_in_regions() {
        check("SELECT 1 FROM reads WHERE interval INTERSECTS 'chr|", "chr", &[contigs(&["reads"])]);
        check("SELECT 1 FROM reads WHERE interval INTERSECTS '|' AND mapq > 3", "", &[contigs(&["reads"])]);
        check("SELECT 1 FROM reads WHERE interval INTERSECTS ANY('chr1', 'c|", "c", &[contigs(&["reads"])]);
        check("SELECT 1 FROM reads WHERE chrom = 'c|", "c", &[contigs(&["reads"])]);
        check("SELECT 1 FROM reads WHERE interval INTERSECTS 'chr1:1|", "chr1:1", &[]);
        check("SELECT 1 FROM reads WHERE qname = 'c|", "c", &[]);
    }

    #[test]
    fn settings_have_dots() {
        check("SET |", "", &[NameKind::Settings]);
        check("SET query.ti|", "query.ti", &[NameKind::Settings]);
        check("SHOW query.|", "query.", &[NameKind::Settings]);
        check("SHOW ta|", "ta", &[NameKind::Words(SHOWN), NameKind::Settings]);
        check("SHOW CONTIGS FROM r|", "r", &[NameKind::Tables]);
    }
}
