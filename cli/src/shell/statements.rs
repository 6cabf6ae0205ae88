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
        purpose: "Returns the rows of a query. A query can also begin with FROM, VALUES or TABLE.",
        page: "queries.md",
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
        purpose: "Turns rows into columns, with one column for each distinct value.",
        page: "queries.md#pivot",
        syntax: "PIVOT table ON column [IN (value, …)] USING aggregate, … [GROUP BY column, …]",
    },
    Statement {
        name: "UNPIVOT",
        purpose: "Turns columns into rows, with one row for each listed column.",
        page: "queries.md#unpivot",
        syntax: "UNPIVOT table ON column, … [INTO NAME name VALUE name]",
    },
    Statement {
        name: "SUMMARIZE",
        purpose: "Returns summary statistics for each column of a table or a query.",
        page: "queries.md#summarize",
        syntax: "SUMMARIZE {table | query}",
    },
    Statement {
        name: "AS OF",
        purpose: "Reads an earlier version of a table or a view.",
        page: "../guides/history.md#querying-an-earlier-version",
        syntax: "SELECT … FROM table AS OF {VERSION n | TIMESTAMP 'time' | SNAPSHOT name}",
    },
    Statement {
        name: "DESCRIBE",
        purpose: "Lists the columns of a table, a file or a query, with their types.",
        page: "tables.md#describe",
        syntax: "DESCRIBE {table | 'file' | query}",
    },
    Statement {
        name: "EXPLAIN",
        purpose: "Shows the plan of a statement. EXPLAIN ANALYZE also runs the query and measures it.",
        page: "tables.md#explain",
        syntax: "EXPLAIN [ANALYZE] [VERBOSE] [FORMAT {text | tree | json | graphviz}] statement",
    },
    Statement {
        name: "SHOW",
        purpose: "Lists tables, samples, users or other objects, or shows the value of a setting.",
        page: "tables.md#show",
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
        purpose: "Loads files into a table, and creates the table if it does not exist.",
        page: "../guides/loading.md#options",
        syntax: "COPY table FROM 'file', …\n\
                 [(REFERENCE 'file.fa', NAME 'name', SAMPLE 'sample', FORMAT csv, HEADER, DELIMITER ';', NULLSTR 'NA',\n  \
                 SHEET 'name', REPLACE, FORCE, STRICT, ON_BAD_RECORD 'skip', THREADS n)]",
    },
    Statement {
        name: "COPY TO",
        purpose: "Writes a table or a query result to a file. The file extension selects the format.",
        page: "../guides/exporting.md#options",
        syntax: "COPY {table | (query)} TO 'file'\n\
                 [(FORMAT bam, SOURCE 'name', PARTITION_BY column, SAMPLES 'a,b', TAGS 'NM,MD', PROGRAM FALSE, INDEX FALSE,\n  \
                 REFERENCE 'file.fa', VERSION 3.1, HEADER FALSE, DELIMITER ';', NULL 'NA')]",
    },
    Statement {
        name: "CREATE TABLE",
        purpose: "Creates a table. You give its columns, a query that fills it, or a TYPE such as VARIANTS.",
        page: "tables.md#creating-a-table",
        syntax: "CREATE [OR REPLACE] [TEMP] TABLE [IF NOT EXISTS] [dataset.]table\n  \
                 (column type [NOT NULL] [DEFAULT value] [PRIMARY KEY | UNIQUE], … [, {PRIMARY KEY | UNIQUE} (column, …)])\n\
                 CREATE [OR REPLACE] [TEMP] TABLE [IF NOT EXISTS] [dataset.]table AS query\n\
                 CREATE TABLE [IF NOT EXISTS] [dataset.]table TYPE {ALIGNMENTS | VARIANTS | FEATURES} [REFERENCE name]",
    },
    Statement {
        name: "CREATE EXTERNAL TABLE",
        purpose: "Defines a table that reads a file directly, without loading the file.",
        page: "../guides/files.md#giving-a-file-a-name",
        syntax: "CREATE EXTERNAL TABLE name LOCATION 'file'",
    },
    Statement {
        name: "CREATE VIEW",
        purpose: "Stores a query under a name, so that you can read it like a table.",
        page: "tables.md#views",
        syntax: "CREATE [OR REPLACE] [TEMP] VIEW [dataset.]view [(column, …)] AS query",
    },
    Statement {
        name: "CREATE MACRO",
        purpose: "Defines a function that is written in GQL.",
        page: "macros.md#macros",
        syntax: "CREATE [OR REPLACE] [TEMP] MACRO name(parameter [:= default], …) AS {value | TABLE query}\n\
                 DROP MACRO [IF EXISTS] name",
    },
    Statement {
        name: "CREATE INDEX",
        purpose: "Speeds up the search for a read name, a variant ID, a tag, an INFO field or an attribute.",
        page: "tables.md#indexes",
        syntax: "CREATE INDEX [IF NOT EXISTS] [name] ON table ({column | tags.CB | attributes['name']})\n\
                 DROP INDEX [IF EXISTS] name",
    },
    Statement {
        name: "CREATE REFERENCE",
        purpose: "Stores a reference genome, so that queries, CRAM files and the genome browser can use it.",
        page: "../guides/references.md#stored-references",
        syntax: "CREATE REFERENCE name FROM 'file.fa' [(ALIASES 'file')]",
    },
    Statement {
        name: "CREATE DATASET",
        purpose: "Creates a group of tables and views, which other databases call a schema.",
        page: "tables.md#datasets",
        syntax: "CREATE DATASET [IF NOT EXISTS] dataset",
    },
    Statement {
        name: "INSERT",
        purpose: "Adds rows to a table. ON CONFLICT handles duplicates in a primary or unique key.",
        page: "tables.md#inserting-rows",
        syntax: "INSERT INTO table [(column, …) | BY NAME] {VALUES ({value | DEFAULT}, …), … | query}\n\
                 [ON CONFLICT [(column, …)] DO {NOTHING | UPDATE SET column = value, … [WHERE condition]}]\n\
                 INSERT OR {REPLACE | IGNORE} INTO table …",
    },
    Statement {
        name: "UPDATE",
        purpose: "Changes rows of a plain table, which is an ordinary SQL table such as a sample sheet.",
        page: "tables.md#changing-a-plain-table",
        syntax: "UPDATE table [AS name] SET column = {value | DEFAULT}, … [FROM table, …] [WHERE condition]",
    },
    Statement {
        name: "DELETE",
        purpose: "Removes rows from a plain table, such as a sample sheet.",
        page: "tables.md#update-and-delete",
        syntax: "DELETE FROM table [WHERE condition]\n\
                 TRUNCATE table",
    },
    Statement {
        name: "ALTER TABLE",
        purpose: "Renames a table or its samples, or changes the columns of a plain table.",
        page: "tables.md#alter-table",
        syntax: "ALTER TABLE table RENAME TO name\n\
                 ALTER TABLE table ADD COLUMN column type [DEFAULT value]\n\
                 ALTER TABLE table {DROP COLUMN column | RENAME COLUMN column TO name}\n\
                 ALTER TABLE table ALTER COLUMN column {TYPE type [USING value] | SET DEFAULT value | DROP DEFAULT}\n\
                 ALTER TABLE table RENAME SAMPLE 'old' TO 'new', …",
    },
    Statement {
        name: "DROP",
        purpose: "Removes a table or another object. It can also remove samples, or the rows of one loaded file (SOURCE).",
        page: "tables.md#dropping-objects",
        syntax: "DROP {TABLE | VIEW | DATASET | REFERENCE} [IF EXISTS] name [CASCADE | RESTRICT]\n\
                 DROP SOURCE 'source' FROM table\n\
                 DROP SAMPLE 'sample', … FROM table [KEEP ALLELES]",
    },
    Statement {
        name: "UNDROP",
        purpose: "Undoes DROP TABLE, DROP VIEW or DROP SOURCE. By default, this is possible for one day.",
        page: "../guides/history.md#undoing-a-drop",
        syntax: "UNDROP {TABLE | VIEW} name\n\
                 UNDROP SOURCE 'source' FROM table",
    },
    Statement {
        name: "BEGIN",
        purpose: "Begins a transaction: a group of statements whose changes take effect together at COMMIT.",
        page: "../guides/transactions.md",
        syntax: "BEGIN [TRANSACTION]",
    },
    Statement {
        name: "COMMIT",
        purpose: "Ends the transaction, and makes its changes visible to other sessions.",
        page: "../guides/transactions.md",
        syntax: "COMMIT",
    },
    Statement {
        name: "ROLLBACK",
        purpose: "Ends the transaction, and discards its changes.",
        page: "../guides/transactions.md",
        syntax: "ROLLBACK",
    },
    Statement {
        name: "SET",
        purpose: "Changes a setting or a variable for the current session.",
        page: "query-language.md#changing-a-setting",
        syntax: "SET setting = value\n\
                 SET TIME ZONE 'zone'\n\
                 SET VARIABLE name = value",
    },
    Statement {
        name: "RESET",
        purpose: "Restores the default value of a setting, or removes a variable.",
        page: "query-language.md#changing-a-setting",
        syntax: "RESET {setting | ALL | VARIABLE name}",
    },
    Statement {
        name: "KILL QUERY",
        purpose: "Stops a running query. SHOW QUERIES lists the ids of the running queries.",
        page: "errors.md#stopping-a-query",
        syntax: "KILL QUERY 'id'",
    },
    Statement {
        name: "CREATE SNAPSHOT",
        purpose: "Saves the current version of all tables and views under a name.",
        page: "../guides/history.md#creating-a-snapshot",
        syntax: "CREATE SNAPSHOT [IF NOT EXISTS] name\n\
                 DROP SNAPSHOT [IF EXISTS] name",
    },
    Statement {
        name: "VACUUM",
        purpose: "Permanently deletes dropped data and earlier versions of tables, but keeps snapshots.",
        page: "../guides/history.md#vacuum",
        syntax: "VACUUM",
    },
    Statement {
        name: "ANALYZE",
        purpose: "Does nothing, because the statistics of a table are always current. Clients such as dbplyr send it.",
        page: "flight.md#r-java-and-others",
        syntax: "ANALYZE [[TABLE] table]",
    },
    Statement {
        name: "ERASE SAMPLE",
        purpose: "Erases samples from all tables and their earlier versions. The result lists the places where copies may remain.",
        page: "../guides/erasure.md",
        syntax: "ERASE SAMPLE 'name', … [DRY RUN]",
    },
    Statement {
        name: "ATTACH",
        purpose: "Adds another data directory, or the output of `genomdb publish`, as a read-only dataset.",
        page: "../guides/shared-storage.md#attach",
        syntax: "ATTACH [IF NOT EXISTS] 'path or URL' AS dataset\nDETACH [IF EXISTS] dataset",
    },
    Statement {
        name: "ARCHIVE",
        purpose: "Moves rows to a directory or an object store. Queries can still read the rows there.",
        page: "../guides/backup.md#archives",
        syntax: "ARCHIVE TABLE table TO 'path or URL' [AFTER '30d']\n\
                 ARCHIVE SOURCE 'source' FROM table TO 'path or URL'",
    },
    Statement {
        name: "UNARCHIVE",
        purpose: "Moves archived rows back into the database.",
        page: "../guides/backup.md#bringing-rows-back",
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
        purpose: "Creates a user who can read only the data that has been granted to them.",
        page: "../guides/tenants.md#users-groups-and-tenants",
        syntax: "CREATE USER [IF NOT EXISTS] name [IN TENANT tenant]\n\
                 DROP USER [IF EXISTS] name",
    },
    Statement {
        name: "CREATE GROUP",
        purpose: "Creates a group of users.",
        page: "../guides/tenants.md#groups",
        syntax: "CREATE GROUP [IF NOT EXISTS] name\n\
                 DROP GROUP [IF EXISTS] name",
    },
    Statement {
        name: "CREATE TENANT",
        purpose: "Creates a tenant: a set of users, such as a lab, who share access rights and quotas.",
        page: "../guides/tenants.md#tenants",
        syntax: "CREATE TENANT [IF NOT EXISTS] name\n\
                 DROP TENANT [IF EXISTS] name",
    },
    Statement {
        name: "ALTER USER",
        purpose: "Changes the properties of a user, or sets the quotas of a user, a group or a tenant.",
        page: "../guides/tenants.md#quotas",
        syntax: "ALTER USER name SET tenant = name, login = 'subject', role = 'writer'\n\
                 ALTER {USER | GROUP | TENANT} name SET bytes_stored = '1TB', bytes_scanned = '5TB/day', cpu_time = '2h/day',\n  \
                 requests = '100/s', concurrent_queries = 8",
    },
    Statement {
        name: "ALTER GROUP",
        purpose: "Changes the members of a group, or links it to a group at your identity provider.",
        page: "../guides/tenants.md#groups",
        syntax: "ALTER GROUP name {ADD | DROP} USER user, …\n\
                 ALTER GROUP name SET claim = 'value', role = 'writer'",
    },
    Statement {
        name: "GRANT",
        purpose: "Allows a user, a group or a tenant to read or write an object.",
        page: "../guides/tenants.md#grants",
        syntax: "GRANT {SELECT | WRITE} ON {table | view | DATASET name | KEYS 'prefix'}\n\
                 TO {user | GROUP name | TENANT name | PUBLIC} [UNTIL '2030-01-31' | FOR '30d']",
    },
    Statement {
        name: "REVOKE",
        purpose: "Withdraws a right that GRANT gave. The change also applies to running queries.",
        page: "../guides/tenants.md#revoking-a-grant",
        syntax: "REVOKE {ALL | WRITE} ON {table | view | DATASET name | KEYS 'prefix'}\n\
                 FROM {user | GROUP name | TENANT name | PUBLIC}",
    },
    Statement {
        name: "ALTER KEYS",
        purpose: "Sets when new values in the key-value store expire, for all keys with a given prefix.",
        page: "../guides/kv.md#let-values-expire",
        syntax: "ALTER KEYS 'prefix' SET ttl = {'1h' | NULL}",
    },
];
