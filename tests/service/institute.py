"""A database in which every name and value that users must not learn has `secret` in it."""

import hashlib

BASES = "GATTACA" * 9
MD5 = hashlib.md5(BASES.encode()).hexdigest()
SAM = """@SQ SN:c LN:63
@RG ID:a SM:open_sample
@RG ID:secret_group SM:secret_sample
@PG ID:aligner CL:secret_command
@CO secret_comment
secret_read_with_a_long_name 0 c 5 60 4M * 0 0 ACGT IIII RG:Z:secret_group XZ:Z:secret_tag
1 0 c 7 60 4M * 0 0 ACGT IIII RG:Z:a XZ:Z:5
2 0 c 40 60 4M * 0 0 ACGT IIII RG:Z:a XZ:Z:6
""".replace(" ", "\t")
VCF = """##fileformat=VCFv4.2
##contig=<ID=c,length=63>
##FORMAT=<ID=GT,Number=1,Type=String,Description="Genotype">
##FORMAT=<ID=XS,Number=1,Type=String,Description="Note">
##SAMPLE=<ID=secret_sample>
#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT secret_sample open_sample
c 8 . G T . . . GT:XS 1/1:secret_note 0/1:note
""".replace(" ", "\t")


def fill(node):
    node.sql("CREATE DATASET secret_set; CREATE TENANT lab; CREATE DATASET study")
    node.load(SAM, table="secret_reads", name="all.sam")
    node.load(VCF, table="secret_variants", name="all.vcf")
    node.load(f">secret_contig\n{BASES}\n", table="secret_genome", as_reference="true")
    (node.directory / "raw.sam").write_text(SAM)
    node.sql("""
        CREATE TABLE secret_set.secret_consent AS FROM (VALUES ('open_sample', true), ('secret_sample', false)) t(sample, given);
        CREATE MACRO secret_macro() AS 'secret_body';
        CREATE INDEX ON secret_reads (qname);
        CREATE TABLE study.notes AS SELECT 'secret_old_note' AS note;
        CREATE SNAPSHOT secret_freeze;
        CREATE OR REPLACE TABLE study.notes AS SELECT 'open_note' AS note;
        CREATE VIEW study.reads AS FROM secret_reads WHERE sample IN (SELECT sample FROM secret_set.secret_consent WHERE given);
        CREATE VIEW study.variants AS FROM secret_variants SAMPLES (SELECT sample FROM secret_set.secret_consent WHERE given);
        CREATE VIEW study.broken AS SELECT qname::INT AS n FROM secret_reads;
        CREATE TENANT secret_tenant; CREATE USER secret_user IN TENANT secret_tenant;
        ALTER TENANT secret_tenant SET concurrent_queries = 1; ALTER KEYS 'secret/' SET ttl = '1d'
    """)
    node.call("PUT /v1/kv/secret%2Fkey", data="secret_value").raise_for_status()
    node.call("POST /v1/kv/secret%2Fkey/push?side=back", data="secret_element").raise_for_status()
