//! The statements of GQL, for `\h`, completion and the reference.

pub(super) struct Statement {
    pub(super) name: &'static str,
    pub(super) purpose: &'static str,
    /// The page of the manual with its rules, relative to the reference.
    #[cfg_attr(not(test), expect(dead_code, reason = "a test writes the reference"))]
    pub(super) page: &'static str,
    pub(super) syntax: &'static str,
}

pub(super) const STATEMENTS: &[Statement] = &[
    Statement {
        name: "SELECT",
        purpose: "Returns rows. A query may also begin with FROM, VALUES or TABLE.",
        page: "query-language.md#queries",
        syntax: "[WITH name AS (query), …]\n\
                 SELECT [DISTINCT] expression [AS name], …\n\
                 FROM {table | 'file' | (query) | function(…)} [AS name] [JOIN table ON condition] …\n\
                 [WHERE condition] [GROUP BY expression, …] [HAVING condition] [QUALIFY condition]\n\
                 [ORDER BY expression [ASC | DESC], …] [LIMIT n] [OFFSET n]\n\n\
                 A region:      WHERE interval INTERSECTS 'chr1:10,000-20,000'\n\
                 Regions:       WHERE interval INTERSECTS ANY('chr1', 'chr2:1-1000')\n\
                 Flags:         WHERE flags_all(flag, 'proper_pair') AND NOT is_duplicate(flag)\n\
                 A tag:         SELECT tags['NM']",
    },
    Statement {
        name: "PIVOT",
        purpose: "Makes a column for each value of a column.",
        page: "query-language.md#pivot-unpivot-and-summarize",
        syntax: "PIVOT table ON column [IN (value, …)] USING aggregate, … [GROUP BY column, …]",
    },
    Statement {
        name: "UNPIVOT",
        purpose: "Makes a row for each of several columns.",
        page: "query-language.md#pivot-unpivot-and-summarize",
        syntax: "UNPIVOT table ON column, … [INTO NAME name VALUE name]",
    },
    Statement {
        name: "SUMMARIZE",
        purpose: "Returns the statistics of each column.",
        page: "query-language.md#pivot-unpivot-and-summarize",
        syntax: "SUMMARIZE {table | query}",
    },
    Statement {
        name: "AS OF",
        purpose: "Reads a table as it was earlier.",
        page: "../guides/history.md",
        syntax: "SELECT … FROM table AS OF {VERSION n | TIMESTAMP 'time' | SNAPSHOT name}",
    },
    Statement {
        name: "DESCRIBE",
        purpose: "Lists columns and their types.",
        page: "query-language.md#statements",
        syntax: "DESCRIBE {table | 'file' | query}",
    },
    Statement {
        name: "EXPLAIN",
        purpose: "Shows the plan of a statement; with ANALYZE, also runs its query.",
        page: "query-language.md#statements",
        syntax: "EXPLAIN [ANALYZE] [VERBOSE] [FORMAT {text | tree | json | graphviz}] statement",
    },
    Statement {
        name: "SHOW",
        purpose: "Lists objects or settings. A table that is listed with capitals is written in double quotes.",
        page: "query-language.md#statements",
        syntax: "SHOW TABLES [FROM dataset]\n\
                 SHOW {DATASETS | FUNCTIONS | MACROS | QUERIES | REFERENCES | SNAPSHOTS | RETENTION | TTLS | ALL}\n\
                 SHOW {SOURCES | SAMPLES | CONTIGS | HEADER | HISTORY | ARCHIVES | INDEXES} [FROM table]\n\
                 SHOW COLUMNS FROM table\n\
                 SHOW {USERS | GROUPS | TENANTS | GRANTS | QUOTAS | ENCRYPTION KEYS}\n\
                 SHOW … LIKE 'pattern'\n\
                 SHOW CREATE {TABLE | VIEW} name\n\
                 SHOW setting",
    },
    Statement {
        name: "COPY FROM",
        purpose: "Loads files into a table, which is created if it does not exist.",
        page: "../guides/loading.md#copy-and-http",
        syntax: "COPY table FROM 'file', …\n\
                 [(REFERENCE 'file.fa', NAME 'name', SAMPLE 'sample', FORMAT csv, HEADER, DELIMITER ';', NULLSTR 'NA',\n  \
                 SHEET 'name', REPLACE, FORCE, STRICT, ON_BAD_RECORD 'skip', THREADS n)]",
    },
    Statement {
        name: "COPY TO",
        purpose: "Writes a file in the format of its extension.",
        page: "../guides/exporting.md#several-files-and-options",
        syntax: "COPY {table | (query)} TO 'file'\n\
                 [(FORMAT bam, SOURCE 'name', PARTITION_BY column, SAMPLES 'a,b', TAGS 'NM,MD', PROGRAM FALSE, INDEX FALSE,\n  \
                 REFERENCE 'file.fa', VERSION 3.1, HEADER FALSE, DELIMITER ';', NULL 'NA')]",
    },
    Statement {
        name: "CREATE TABLE",
        purpose: "Creates a table with columns of your choice, from a query, or for files of one kind.",
        page: "query-language.md#plain-tables",
        syntax: "CREATE [OR REPLACE] [TEMP] TABLE [IF NOT EXISTS] [dataset.]table\n  \
                 (column type [NOT NULL] [DEFAULT value] [PRIMARY KEY | UNIQUE], … [, {PRIMARY KEY | UNIQUE} (column, …)])\n\
                 CREATE [OR REPLACE] [TEMP] TABLE [IF NOT EXISTS] [dataset.]table AS query\n\
                 CREATE TABLE [IF NOT EXISTS] [dataset.]table TYPE {ALIGNMENTS | VARIANTS | FEATURES} [REFERENCE name]",
    },
    Statement {
        name: "CREATE EXTERNAL TABLE",
        purpose: "Gives a file a name, without loading it.",
        page: "../guides/files.md",
        syntax: "CREATE EXTERNAL TABLE name LOCATION 'file'",
    },
    Statement {
        name: "CREATE VIEW",
        purpose: "Gives a query a name.",
        page: "query-language.md#views",
        syntax: "CREATE [OR REPLACE] [TEMP] VIEW [dataset.]view [(column, …)] AS query",
    },
    Statement {
        name: "CREATE MACRO",
        purpose: "Defines a function in GQL.",
        page: "query-language.md#macros",
        syntax: "CREATE [OR REPLACE] [TEMP] MACRO name(parameter [:= default], …) AS {value | TABLE query}\n\
                 DROP MACRO [IF EXISTS] name",
    },
    Statement {
        name: "CREATE INDEX",
        purpose: "Makes the search for a read name, an ID, a tag or an attribute fast.",
        page: "query-language.md#indexes",
        syntax: "CREATE INDEX [IF NOT EXISTS] [name] ON table ({column | tags.CB | attributes['name']})\n\
                 DROP INDEX [IF EXISTS] name",
    },
    Statement {
        name: "CREATE REFERENCE",
        purpose: "Stores a genome for `sequence`, CRAM files and the genome browser.",
        page: "../guides/references.md",
        syntax: "CREATE REFERENCE name FROM 'file.fa' [(ALIASES 'file')]",
    },
    Statement {
        name: "CREATE DATASET",
        purpose: "Creates a group of tables and views, which other databases call a schema.",
        page: "query-language.md#statements",
        syntax: "CREATE DATASET [IF NOT EXISTS] dataset",
    },
    Statement {
        name: "INSERT",
        purpose: "Adds rows. ON CONFLICT decides about those whose key is taken.",
        page: "query-language.md#plain-tables",
        syntax: "INSERT INTO table [(column, …) | BY NAME] {VALUES ({value | DEFAULT}, …), … | query}\n\
                 [ON CONFLICT [(column, …)] DO {NOTHING | UPDATE SET column = value, … [WHERE condition]}]\n\
                 INSERT OR {REPLACE | IGNORE} INTO table …",
    },
    Statement {
        name: "UPDATE",
        purpose: "Changes rows of a plain table.",
        page: "query-language.md#changing-a-plain-table",
        syntax: "UPDATE table [AS name] SET column = {value | DEFAULT}, … [FROM table, …] [WHERE condition]",
    },
    Statement {
        name: "DELETE",
        purpose: "Removes rows of a plain table.",
        page: "query-language.md#changing-a-plain-table",
        syntax: "DELETE FROM table [WHERE condition]\n\
                 TRUNCATE table",
    },
    Statement {
        name: "ALTER TABLE",
        purpose: "Renames a table or its samples, or changes the columns of a plain table.",
        page: "query-language.md#changing-a-plain-table",
        syntax: "ALTER TABLE table RENAME TO name\n\
                 ALTER TABLE table ADD COLUMN column type [DEFAULT value]\n\
                 ALTER TABLE table {DROP COLUMN column | RENAME COLUMN column TO name}\n\
                 ALTER TABLE table ALTER COLUMN column {TYPE type [USING value] | SET DEFAULT value | DROP DEFAULT}\n\
                 ALTER TABLE table RENAME SAMPLE 'old' TO 'new', …",
    },
    Statement {
        name: "DROP",
        purpose: "Removes an object, a loaded file, or samples of a table.",
        page: "query-language.md#statements",
        syntax: "DROP {TABLE | VIEW | DATASET | REFERENCE} [IF EXISTS] name [CASCADE | RESTRICT]\n\
                 DROP SOURCE 'source' FROM table\n\
                 DROP SAMPLE 'sample', … FROM table [KEEP ALLELES]",
    },
    Statement {
        name: "UNDROP",
        purpose: "Brings back what was dropped within the retention time.",
        page: "../guides/history.md#undoing-a-drop",
        syntax: "UNDROP {TABLE | VIEW} name\n\
                 UNDROP SOURCE 'source' FROM table",
    },
    Statement {
        name: "BEGIN",
        purpose: "Begins a transaction: its statements see one snapshot, and take effect together.",
        page: "../guides/transactions.md",
        syntax: "BEGIN [TRANSACTION]",
    },
    Statement {
        name: "COMMIT",
        purpose: "Makes the changes of the transaction visible.",
        page: "../guides/transactions.md",
        syntax: "COMMIT",
    },
    Statement {
        name: "ROLLBACK",
        purpose: "Discards the changes of the transaction.",
        page: "../guides/transactions.md",
        syntax: "ROLLBACK",
    },
    Statement {
        name: "SET",
        purpose: "Changes a setting or a variable of the session.",
        page: "settings.md#queries",
        syntax: "SET setting = value\n\
                 SET TIME ZONE 'zone'\n\
                 SET VARIABLE name = value",
    },
    Statement {
        name: "RESET",
        purpose: "Returns a setting to its default, or removes a variable.",
        page: "settings.md#queries",
        syntax: "RESET {setting | ALL | VARIABLE name}",
    },
    Statement {
        name: "KILL QUERY",
        purpose: "Stops a query that SHOW QUERIES lists.",
        page: "query-language.md#statements",
        syntax: "KILL QUERY 'id'",
    },
    Statement {
        name: "CREATE SNAPSHOT",
        purpose: "Keeps the present state of all tables under a name.",
        page: "../guides/history.md",
        syntax: "CREATE SNAPSHOT [IF NOT EXISTS] name\n\
                 DROP SNAPSHOT [IF EXISTS] name",
    },
    Statement {
        name: "VACUUM",
        purpose: "Erases the history and all dropped data, and returns their space.",
        page: "../guides/history.md#vacuum",
        syntax: "VACUUM",
    },
    Statement {
        name: "ERASE SAMPLE",
        purpose: "Erases samples from all tables and the history, and reports what may still hold them.",
        page: "../guides/erasure.md",
        syntax: "ERASE SAMPLE 'name', … [DRY RUN]",
    },
    Statement {
        name: "ATTACH",
        purpose: "Makes a publication, or another data directory, a read-only dataset.",
        page: "../guides/shared-storage.md#attach",
        syntax: "ATTACH [IF NOT EXISTS] 'path or URL' AS dataset\nDETACH [IF EXISTS] dataset",
    },
    Statement {
        name: "ARCHIVE",
        purpose: "Moves rows to a directory or an object store, where queries still read them.",
        page: "../guides/backup.md#archives",
        syntax: "ARCHIVE TABLE table TO 'path or URL' [AFTER '30d']\n\
                 ARCHIVE SOURCE 'source' FROM table TO 'path or URL'",
    },
    Statement {
        name: "UNARCHIVE",
        purpose: "Moves archived rows back into the database.",
        page: "../guides/backup.md#archives",
        syntax: "UNARCHIVE {TABLE table | SOURCE 'source' FROM table}",
    },
    Statement {
        name: "ALTER DATABASE",
        purpose: "Changes a setting of the whole database.",
        page: "settings.md#the-database",
        syntax: "ALTER DATABASE SET {retention | audit_retention} = '7d'\n\
                 ALTER DATABASE SET production = {'on' | 'off'}",
    },
    Statement {
        name: "CREATE USER",
        purpose: "Creates a user, who reads only what is granted.",
        page: "../guides/tenants.md",
        syntax: "CREATE USER [IF NOT EXISTS] name [IN TENANT tenant]\n\
                 DROP USER [IF EXISTS] name",
    },
    Statement {
        name: "CREATE GROUP",
        purpose: "Creates a group of users.",
        page: "../guides/tenants.md",
        syntax: "CREATE GROUP [IF NOT EXISTS] name\n\
                 DROP GROUP [IF EXISTS] name",
    },
    Statement {
        name: "CREATE TENANT",
        purpose: "Creates a tenant, whose users share grants and quotas.",
        page: "../guides/tenants.md",
        syntax: "CREATE TENANT [IF NOT EXISTS] name\n\
                 DROP TENANT [IF EXISTS] name",
    },
    Statement {
        name: "ALTER USER",
        purpose: "Changes a user, or sets quotas.",
        page: "../guides/tenants.md#quotas",
        syntax: "ALTER USER name SET tenant = name, login = 'subject', role = 'writer'\n\
                 ALTER {USER | GROUP | TENANT} name SET bytes_stored = '1TB', bytes_scanned = '5TB/day', cpu_time = '2h/day',\n  \
                 requests = '100/s', concurrent_queries = 8",
    },
    Statement {
        name: "ALTER GROUP",
        purpose: "Changes the members of a group, or ties it to a claim of single sign-on.",
        page: "../guides/tenants.md",
        syntax: "ALTER GROUP name {ADD | DROP} USER user, …\n\
                 ALTER GROUP name SET claim = 'value', role = 'writer'",
    },
    Statement {
        name: "GRANT",
        purpose: "Gives a right.",
        page: "../guides/tenants.md#grants",
        syntax: "GRANT {SELECT | WRITE} ON {table | view | DATASET name | KEYS 'prefix'}\n\
                 TO {user | GROUP name | TENANT name | PUBLIC} [UNTIL '2030-01-31' | FOR '30d']",
    },
    Statement {
        name: "REVOKE",
        purpose: "Takes a right away, also from running queries.",
        page: "../guides/tenants.md#grants",
        syntax: "REVOKE {ALL | WRITE} ON {table | view | DATASET name | KEYS 'prefix'}\n\
                 FROM {user | GROUP name | TENANT name | PUBLIC}",
    },
    Statement {
        name: "ALTER KEYS",
        purpose: "Sets the time after which new keys with a prefix expire.",
        page: "../guides/kv.md",
        syntax: "ALTER KEYS 'prefix' SET ttl = {'1h' | NULL}",
    },
];
