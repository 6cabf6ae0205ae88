//! The syntax of statements in short, for `\h`; docs/query-language.md has all of it.

use genomdb_engine::grammar::suggest;

/// The statements, each with its syntax.
pub(super) const STATEMENTS: &[(&str, &str)] = &[
    (
        "SELECT",
        "[WITH name AS (query), …]\nSELECT [DISTINCT] expression [AS name], …\nFROM table [AS name] [JOIN table ON condition] …\n\
         [WHERE condition] [GROUP BY expression, …] [HAVING condition]\n[ORDER BY expression [ASC | DESC], …] [LIMIT n] [OFFSET n]\n\n\
         A region:      WHERE interval INTERSECTS 'chr1:10,000-20,000'\n\
         Regions:       WHERE interval INTERSECTS ANY('chr1', 'chr2:1-1000')\n\
         Flags:         WHERE flags_all(flag, 'proper_pair') AND NOT is_duplicate(flag)\n\
         A tag:         SELECT tags['NM']",
    ),
    (
        "COPY",
        "COPY table FROM 'file', …\n[(REFERENCE 'file.fa', NAME 'name', SAMPLE 'sample', FORCE, STRICT,\n  \
         ON_BAD_RECORD 'skip', THREADS n)]",
    ),
    ("CREATE TABLE", "CREATE TABLE [IF NOT EXISTS] [dataset.]table TYPE ALIGNMENTS | FEATURES"),
    ("CREATE VIEW", "CREATE [OR REPLACE] VIEW [dataset.]view [(column, …)] AS query"),
    (
        "CREATE INDEX",
        "CREATE INDEX [IF NOT EXISTS] [name] ON table ({column | tags.CB | attributes['name']})\nDROP INDEX [IF EXISTS] name",
    ),
    ("CREATE DATASET", "CREATE DATASET [IF NOT EXISTS] dataset"),
    (
        "DROP",
        "DROP {TABLE | VIEW | DATASET} [IF EXISTS] name [CASCADE | RESTRICT]\nDROP SOURCE 'source' FROM table\n\
         DROP SAMPLE 'sample', … FROM table [KEEP ALLELES]",
    ),
    ("INSERT", "INSERT INTO table [(column, …)] {VALUES (value, …), … | query}"),
    ("UPDATE", "UPDATE table SET column = value, … [WHERE condition]"),
    ("DELETE", "DELETE FROM table [WHERE condition]"),
    (
        "ALTER TABLE",
        "ALTER TABLE table RENAME TO name\nALTER TABLE table ADD COLUMN column type [DEFAULT value]\n\
         ALTER TABLE table {DROP COLUMN column | RENAME COLUMN column TO name}\n\
         ALTER TABLE table ALTER COLUMN column TYPE type [USING value]\nALTER TABLE table RENAME SAMPLE 'old' TO 'new', …",
    ),
    (
        "CREATE MACRO",
        "CREATE [OR REPLACE] [TEMP] MACRO name(parameter [:= default], …) AS {value | TABLE query}\nDROP MACRO [IF EXISTS] name",
    ),
    ("PIVOT", "PIVOT table ON column [IN (value, …)] USING aggregate, … [GROUP BY column, …]"),
    ("UNPIVOT", "UNPIVOT table ON column, … [INTO NAME name VALUE name]"),
    ("SUMMARIZE", "SUMMARIZE {table | query}"),
    (
        "SHOW",
        "SHOW TABLES [FROM dataset]\nSHOW {DATASETS | FUNCTIONS | MACROS | QUERIES | SNAPSHOTS | RETENTION | ALL}\n\
         SHOW {SOURCES | SAMPLES | CONTIGS | HEADER | COLUMNS | HISTORY | ARCHIVES | INDEXES} [FROM table]\n\
         SHOW {USERS | GROUPS | TENANTS | GRANTS | QUOTAS | ENCRYPTION KEYS}\nSHOW … LIKE 'pattern'\nSHOW setting\n\n\
         A table that is listed with capitals is written in quotes: SELECT * FROM \"WGS\"",
    ),
    ("DESCRIBE", "DESCRIBE {table | query}"),
    ("EXPLAIN", "EXPLAIN [ANALYZE] [VERBOSE] query"),
    ("SET", "SET setting = value\nSET VARIABLE name = value"),
    ("RESET", "RESET {setting | ALL}"),
    (
        "BEGIN",
        "BEGIN [TRANSACTION]\n\nThe following statements see one snapshot, and take effect together at COMMIT.",
    ),
    ("COMMIT", "COMMIT"),
    ("ROLLBACK", "ROLLBACK"),
    ("KILL QUERY", "KILL QUERY 'id'"),
    ("AS OF", "SELECT … FROM table AS OF {VERSION n | TIMESTAMP 'time' | SNAPSHOT name}"),
    ("UNDROP", "UNDROP {TABLE | VIEW} name\nUNDROP SOURCE 'source' FROM table"),
    ("CREATE SNAPSHOT", "CREATE SNAPSHOT [IF NOT EXISTS] name\nDROP SNAPSHOT [IF EXISTS] name"),
    (
        "ALTER DATABASE",
        "ALTER DATABASE SET {retention | audit_retention} = '7d'\nALTER DATABASE SET production = {'on' | 'off'}",
    ),
    (
        "ERASE SAMPLE",
        "ERASE SAMPLE 'name', … [DRY RUN]\n\nErases samples from all tables and the history, and reports what may still hold them.",
    ),
    ("VACUUM", "VACUUM\n\nErases the history and all dropped data, and returns their space."),
    (
        "ARCHIVE",
        "ARCHIVE TABLE table TO 'path or URL' [AFTER '30d']\nARCHIVE SOURCE 'source' FROM table TO 'path or URL'",
    ),
    ("UNARCHIVE", "UNARCHIVE {TABLE table | SOURCE 'source' FROM table}"),
    ("CREATE TENANT", "CREATE TENANT [IF NOT EXISTS] name\nDROP TENANT [IF EXISTS] name"),
    ("CREATE USER", "CREATE USER [IF NOT EXISTS] name [IN TENANT tenant]\nDROP USER [IF EXISTS] name"),
    (
        "GRANT",
        "GRANT {SELECT | WRITE} ON {table | view | DATASET name | KEYS 'prefix'} TO {user | GROUP name | TENANT name | PUBLIC} [UNTIL '2030-01-31' | FOR '30d']",
    ),
    (
        "REVOKE",
        "REVOKE {ALL | WRITE} ON {table | view | DATASET name | KEYS 'prefix'} FROM {user | GROUP name | TENANT name | PUBLIC}",
    ),
    (
        "ALTER USER",
        "ALTER USER name SET tenant = name, login = 'subject', role = 'writer'\nALTER {USER | GROUP | TENANT} name SET bytes_stored = '1TB', bytes_scanned = '5TB/day', cpu_time = '2h/day', requests = '100/s', concurrent_queries = 8",
    ),
    ("CREATE GROUP", "CREATE GROUP [IF NOT EXISTS] name\nDROP GROUP [IF EXISTS] name"),
    (
        "ALTER GROUP",
        "ALTER GROUP name {ADD | DROP} USER user, …\nALTER GROUP name SET claim = 'value', role = 'writer'",
    ),
    ("ALTER KEYS", "ALTER KEYS 'prefix' SET ttl = {'1h' | NULL}"),
];

/// Returns the text that `\h` prints.
///
/// # Errors
///
/// With a message, if there is no such statement.
pub(super) fn help(topic: &str) -> Result<String, String> {
    let topic = topic.trim_end_matches(';').split_whitespace().collect::<Vec<_>>().join(" ").to_uppercase();
    if topic.is_empty() {
        let names: Vec<&str> = STATEMENTS.iter().map(|(name, _)| *name).collect();
        return Ok(format!("{}\n\\h STATEMENT shows the syntax of a statement", names.join(", ")));
    }
    let found: Vec<&str> =
        STATEMENTS.iter().filter(|(name, _)| name.starts_with(&topic)).map(|(_, usage)| *usage).collect();
    if !found.is_empty() {
        return Ok(found.join("\n\n"));
    }
    Err(match suggest(&topic, STATEMENTS.iter().map(|(name, _)| *name)) {
        Some(near) => format!("there is no statement {topic}; did you mean {near}?"),
        None => format!("there is no statement {topic}; \\h lists them"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_by_the_beginning_of_their_names() {
        assert!(help("").unwrap().contains("CREATE VIEW"));
        assert!(help("select").unwrap().starts_with("[WITH"));
        assert_eq!(help("create").unwrap().matches("CREATE").count(), 9);
        assert!(help(" kill  query;").unwrap().starts_with("KILL"));
        assert!(help("SELCT").unwrap_err().contains("did you mean SELECT?"));
        assert!(help("frobnicate").unwrap_err().contains("\\h lists them"));
    }
}
