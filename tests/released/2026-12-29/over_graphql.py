"""A GraphQL client written for this release. Needs only the standard library."""

import json
import os
import unittest
import urllib.request

SERVER = "http://" + os.environ["GENOMDB_ADDRESS"]


def post(path, **body):
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(SERVER + path, json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response)


def graphql(query, **variables):
    return post("/graphql", query=query, variables=variables)


class GraphQL(unittest.TestCase):
    def test_pages_of_a_region(self):
        query = """query($region: [String!], $after: String) {
            reads(region: $region, where: {mapq: {gte: 30}}, limit: 40, after: $after) {
                count next rows { qname pos tags { NM } }
            }
        }"""
        rows, after = [], None
        while after or not rows:
            page = graphql(query, region=["20:6,028,000-6,030,000"], after=after)["data"]["reads"]
            rows, after = rows + page["rows"], page["next"]
        same = """SELECT qname, pos, {'NM': tags.NM} AS tags FROM reads
            WHERE interval INTERSECTS '20:6,028,000-6,030,000' AND mapq >= 30"""
        self.assertEqual(rows, post("/v1/query", query=same, format="json")["rows"])
        self.assertEqual(page["count"], len(rows))
        self.assertGreater(len(rows), 80)

    def test_filters(self):
        query = """{
            all: reads { count }
            good: reads(where: {mapq: {gte: 30}}) { count }
            placed: reads(where: {_or: [{chrom: {eq: "11"}}, {chrom: {in: ["20"]}}]}) { count }
            unplaced: reads(where: {chrom: {isNull: true}}) { count }
        }"""
        counts = {name: page["count"] for name, page in graphql(query)["data"].items()}
        self.assertEqual(counts, {"all": 3278, "good": 2910, "placed": 3078, "unplaced": 200})

    def test_names_and_types(self):
        post("/v1/query", query="""CREATE TABLE "1000G" AS SELECT 'x' AS "a b", 5000000000 AS n""")
        self.assertIn("x1000G", graphql("{ _tables }")["data"]["_tables"])
        rows = graphql("{ x1000G { rows { a_b n } } }")["data"]["x1000G"]["rows"]
        self.assertEqual(rows, [{"a_b": "x", "n": 5000000000}])
        fields = graphql('{ __type(name: "reads_row") { fields { name } } }')["data"]["__type"]["fields"]
        self.assertLessEqual({"qname", "flag", "chrom", "pos", "mapq"}, {field["name"] for field in fields})

    def test_errors(self):
        self.assertIn("nowhere", graphql('{ reads(region: "nowhere") { count } }')["errors"][0]["message"])
        self.assertIn("absent", graphql("{ absent { count } }")["errors"][0]["message"])


unittest.main()
