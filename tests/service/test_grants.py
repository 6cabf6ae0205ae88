"""Shared views (ACCESS-2), the life of grants, and the audit log."""

import institute
import pytest
from node import run, until


@pytest.fixture(scope="module")
def node(start):
    node = start()
    institute.fill(node)
    node.sql("CREATE USER member IN TENANT lab; GRANT SELECT ON DATASET study TO TENANT lab")
    node.token("member", "writer")
    return node


@pytest.mark.parametrize(
    "query",
    [
        "FROM study.reads ORDER BY pos",
        "FROM study.variants",
        "SELECT count(*) FROM study.reads",
        "SELECT qname, tags.XZ FROM study.reads WHERE interval INTERSECTS 'c:1-20'",
        "SELECT pos, genotypes['open_sample'].GT FROM study.variants LIMIT 1",
        "SELECT r.qname FROM study.reads r JOIN study.variants v ON r.interval INTERSECTS v.interval",
        "FROM depth(study.reads) ORDER BY start",
        "SELECT pos, allele_frequency(genotypes) FROM cohort(study.variants)",
        "WITH a AS (FROM study.reads) SELECT sample, count(*) FROM a JOIN study.reads USING (sample) GROUP BY ALL",
        "DESCRIBE study.variants",
    ],
)
def test_a_shared_view_has_the_rows_that_an_admin_gets(node, query):
    assert node.sql(query, "member") == node.sql(query) != []


@pytest.mark.parametrize(
    "query",
    [
        "FROM study.reads WHERE qname::INT = 1",
        "FROM study.reads WHERE tags.XZ::INT = 1",
        "SELECT nullif(sample, 'open_sample')::INT, read_group, sample FROM study.reads",
        "FROM study.reads WHERE sample = 'sekret_sample'",
        "SELECT genotypes['sekret_sample'] FROM study.variants",
        "FROM study.variants SAMPLES ('sekret_sample')",
        "FROM study.reads WHERE interval INTERSECTS 'nowhere'",
        "FROM study.reads AS OF VERSION {version}",
        "FROM study.variants",
        "FROM contigs(study.reads)",
        "FROM sample_stats(study.variants)",
        "EXPLAIN VERBOSE FROM study.reads",
        "EXPLAIN ANALYZE VERBOSE FROM cohort(study.variants)",
        "EXPLAIN FORMAT json FROM depth(study.reads, zeros => true)",
        "COPY study.reads TO STDOUT (FORMAT sam)",
        "COPY (FROM study.variants WHERE false) TO STDOUT (FORMAT vcf)",
    ],
)
def test_nothing_behind_a_shared_view_shows(node, query):
    query = query.format(version=node.sql("SHOW RETENTION")[0][2])
    response = node.post(query, "member", "arrow", settings={"genomdb.raw_tags": True})
    assert "unknown setting" not in response.text
    assert "secret" not in response.text + str(response.headers)


def test_samtools_and_bcftools_read_a_shared_view(node, tmp_path):
    for records, tool, expected in [
        ("reads", ["samtools", "view"], institute.SAM.splitlines(keepends=True)[-2]),
        ("variants", ["bcftools", "query", "-f", "%POS[ %SAMPLE %GT]\n"], "8 open_sample 0/1\n"),
    ]:
        ticket = node.call(f"GET /htsget/{records}/study.{records}?referenceName=c&end=20", "member").json()
        (tmp_path / records).write_bytes(
            node.call(ticket["htsget"]["urls"][0]["url"].replace(node.url, "GET "), "member").content
        )
        assert sorted(run(*tool, tmp_path / records).split()) == sorted(expected.split())


def test_an_export_keeps_the_tags_of_a_view_that_shows_them_all(node):
    read = "r\t0\tc\t1\t0\t1M\t*\t0\t0\tA\tI\tXT:A:U\tRG:Z:secret_group\tAS:i:1\n"
    node.load(f"@SQ\tSN:c\tLN:63\n@RG\tID:secret_group\n{read}", table="tagged")
    node.sql(
        "CREATE VIEW study.whole AS FROM tagged; CREATE VIEW study.part AS SELECT * EXCLUDE (read_group, sample) REPLACE ({'AS': tags.AS} AS tags) FROM tagged"
    )
    whole, part = (node.post(f"FROM study.{view}", "member", "sam").text for view in ("whole", "part"))
    assert whole.endswith(read) and "AS:i:1" in part and "secret" not in part


def test_only_changes_of_its_tables_end_the_paging_of_a_view(node):
    def page(after):
        text = "query($a: String) { page: study_reads(limit: 1, after: $a) { next rows { pos } } }"
        return node.call("POST /graphql", "member", json={"query": text, "variables": {"a": after}})

    after = page(None).json()["data"]["page"]["next"]
    node.sql("CREATE TABLE unrelated AS SELECT 1")
    assert page(after).json()["data"]["page"] == {"next": None, "rows": [{"pos": 40}]}
    node.sql("INSERT INTO secret_set.secret_consent VALUES ('other', false)")
    assert "start again" in page(after).text


def test_a_capital_letter_leaves_no_token_unrestricted(node):
    node.sql("CREATE USER Upper")
    node.token("Upper", "reader")
    assert node.sql("SHOW TABLES", "Upper") == []


def test_the_audit_log_names_the_tables_of_calls_and_versions_and_counts_records(node):
    node.token("counted", "reader")
    node.sql("FROM secret_variants_calls", "counted")
    node.call("POST /graphql", "counted", json={"query": "{ secret_reads { count } }"})
    assert node.post("FROM secret_reads LIMIT 1", "counted", "bam").ok
    entries = "SELECT read, rows FROM system.audit_log WHERE user = 'counted' AND outcome = 'done'"
    until(lambda: len(node.sql(entries)) == 3)
    assert sorted(node.sql(entries)) == [
        (["secret_reads"], 1),
        (["secret_reads"], 1),
        (["secret_variants"], 2),
    ]


def test_withdrawn_consent_counts_at_once_and_in_the_past(node):
    version = node.sql("SHOW RETENTION")[0][2]
    node.sql("UPDATE secret_set.secret_consent SET given = false")
    assert node.sql("FROM study.reads", "member") == []
    assert "unknown table" in node.error(f"FROM study.reads AS OF VERSION {version}", "member")
    node.sql("UPDATE secret_set.secret_consent SET given = sample = 'open_sample'")


def test_what_a_user_writes_never_runs_with_more_rights(node):
    node.sql(
        "CREATE MACRO lab.pick() AS TABLE SELECT 'x' AS qname; CREATE VIEW study.picked AS FROM lab.pick()"
    )
    assert node.sql("FROM study.picked", "member") == [("x",)]
    node.sql(
        "CREATE VIEW lab.own AS FROM lab.pick(); CREATE OR REPLACE MACRO lab.pick() AS TABLE SELECT qname FROM secret_reads",
        "member",
    )
    assert "view `study.picked` failed" in node.error("FROM study.picked", "member")
    node.sql("DROP VIEW lab.own; UNDROP VIEW lab.own; ALTER VIEW lab.own RENAME TO renamed")
    assert "unknown table" in node.error("FROM lab.renamed", "member")


def test_a_tenant_works_in_its_dataset(node):
    node.load(institute.VCF, "member", dataset="lab")
    node.sql("CREATE TABLE lab.reads AS FROM study.reads; CREATE VIEW lab.v AS FROM lab.reads", "member")
    assert node.sql("SELECT (SELECT count(*) FROM lab.v), count(*) FROM lab.variants_calls", "member") == [
        (2, 2)
    ]
    node.sql("CREATE VIEW secret_view AS FROM lab.reads")
    node.sql("DROP TABLE lab.reads CASCADE", "member")
    assert [row[1] for row in node.sql("SHOW TABLES") if row[1] in ("v", "secret_view")] == ["secret_view"]


def test_a_revoke_from_several_grantees_warns_of_no_grant_that_it_removes(node):
    node.sql("CREATE TABLE both_hold AS SELECT 1; GRANT SELECT ON both_hold TO member, PUBLIC")
    assert "still has" not in str(node.sql("REVOKE ALL ON both_hold FROM member, PUBLIC"))
    assert "unknown table" in node.error("FROM both_hold", "member")


def test_a_grant_follows_its_table_and_ends_with_it(node):
    node.sql(
        "CREATE TABLE a AS SELECT 1; GRANT WRITE ON a TO member; ALTER TABLE a RENAME TO b; CREATE TABLE a AS SELECT 2"
    )
    assert node.sql("INSERT INTO b VALUES (3); FROM b", "member") == [(1,), (3,)]
    assert "unknown table" in node.error("FROM a", "member")
    node.sql("REVOKE WRITE ON b FROM member")
    assert "needs WRITE on main.b" in node.error("DELETE FROM b", "member")
    assert "still has this right" in node.sql("GRANT SELECT ON b TO PUBLIC; REVOKE ALL ON b FROM member")
    node.sql("DROP TABLE b; CREATE TABLE b AS SELECT 4")
    assert "unknown table" in node.error("FROM b", "member")


def test_a_dropped_user_does_not_become_unrestricted(node):
    node.sql("CREATE USER leaver IN TENANT lab")
    node.token("leaver", "reader")
    node.sql("DROP USER leaver")
    assert node.post("SELECT 1", "leaver").status_code == 401
    node.token("leaver", "reader")
    assert node.sql("SHOW TABLES", "leaver") == []


def test_a_restored_database_has_the_grants(node, tmp_path):
    program = node.process.args[0]
    run(program, "backup", tmp_path / "backup", "--connect", node.address)
    run(program, "restore", tmp_path / "backup", "--data", tmp_path / "data")
    for query in ("SHOW USERS", "SHOW GRANTS", "SHOW QUOTAS"):
        assert run(program, "query", "--data", tmp_path / "data", "--format", "csv", query) == node.shell(
            query, "csv"
        )


def test_the_audit_log_has_reads_changes_and_refusals_after_a_restart(node):
    node.sql("CREATE USER audited IN TENANT lab; GRANT WRITE ON KEYS 'lab/' TO audited")
    node.token("audited", "writer")
    for query in (
        "CREATE TABLE lab.t AS SELECT pos FROM study.reads",
        "FROM secret_reads",
        "DROP TABLE secret_reads",
        "FROM absent",
    ):
        node.post(query, "audited")
    for route in ("PUT /v1/kv/lab%2Fk", "GET /v1/kv/other", "GET /metrics"):
        node.call(route, "audited")
    node.call("GET /v1/user", None)
    node.process.terminate()
    node.process.communicate()
    node.start()
    assert node.sql("SELECT outcome, read, changed, rows FROM system.audit_log WHERE user = 'audited'") == [
        ("done", ["secret_reads", "secret_set.secret_consent", "study.reads"], ["lab.t"], 2),
        ("refused", ["secret_reads"], [], 0),
        ("refused", [], ["secret_reads"], 0),
        ("failed", ["absent"], [], 0),
        ("done", [], ["key 'lab/k'"], 0),
        ("refused", ["key 'other'"], [], 0),
        ("refused", [], [], 0),
    ]
    assert ("GET /v1/user from 127.0.0.1",) in node.sql(
        "SELECT request FROM system.audit_log WHERE user IS NULL"
    )
    assert node.sql("SELECT user FROM system.audit_log WHERE array_has(changed, 'writer token audited')") == [
        ("admin",)
    ]
    node.sql("ALTER DATABASE SET audit_retention = 0")
    until(lambda: node.sql("FROM system.audit_log WHERE request NOT LIKE 'ALTER DATABASE%'") == [])
