//! Macros expand on the tree: wherever an expression or a table may be, and without the text of the query.

#![allow(clippy::unwrap_used, reason = "helpers of a test")]

use genomdb_grammar::{
    ast::{Name, Query},
    expand,
    statement::parse_query,
};

fn query(text: &str) -> Query {
    parse_query(text).unwrap().unwrap()
}

fn find(name: &Name) -> Option<String> {
    let definition = match name.folded().concat().as_str() {
        "m" => "(a) AS abs(a)",
        "rows_of" => "(t) AS TABLE FROM t",
        "deep" => "(a) AS abs(abs(abs(abs(abs(abs(abs(abs(abs(abs(a))))))))))",
        _ => return None,
    };
    Some(format!("CREATE MACRO any_name{definition}"))
}

#[test]
fn every_part_of_a_query() {
    let values = [
        "-#, NOT #, # + # * #, # = ANY (#), # IS NULL, # IS DISTINCT FROM #, # IN (#, #), # IN (SELECT # AS x)",
        "# IN UNNEST(#), # BETWEEN # AND #, # LIKE #, #::INT, CASE # WHEN # THEN # ELSE # END, INTERVAL (#) DAY",
        "# INTERSECTS #, # WITHIN # OF #, # CONTAINS ANY (#, #), # INTERSECTS ANY (SELECT # AS x)",
        "EXTRACT(year FROM #), POSITION(# IN #), SUBSTRING(# FROM # FOR #), TRIM(# FROM #), TRIM(#, #)",
        "OVERLAY(# PLACING # FROM # FOR #), CEIL(#), # AT TIME ZONE #, EXISTS (SELECT # AS x), (#, #), [#]",
        "STRUCT(# AS a), {a: #}, MAP {#: #}, a[#], a[#:#:#], f(x -> #), f(a => #)",
        "f(# ORDER BY # LIMIT #) FILTER (WHERE #), f(1) WITHIN GROUP (ORDER BY #)",
        "f() OVER (PARTITION BY # ORDER BY # ROWS BETWEEN # PRECEDING AND # FOLLOWING)",
    ];
    let queries = [
        "WITH c AS (VALUES (#)) SELECT DISTINCT ON (#) * REPLACE (# AS a) FROM f(#), UNNEST(#), (a JOIN b ON #)",
        "FROM t SAMPLES (SELECT # AS x) WHERE # GROUP BY #, ROLLUP (#), GROUPING SETS (CUBE (#)) HAVING #",
        "FROM t WINDOW w AS (ORDER BY #) QUALIFY # UNION (FROM t WHERE #) ORDER BY # LIMIT # OFFSET #",
        "FROM t |> WHERE # |> EXTEND # AS a |> AGGREGATE # AS b GROUP BY # AS c |> JOIN u ON # |> ORDER BY # |> LIMIT #",
        "PIVOT t ON # USING sum(#) AS a GROUP BY # AS b",
    ];
    for text in
        values.map(|values| format!("SELECT f({values}) AS x")).iter().map(String::as_str).chain(queries)
    {
        let expanded = expand(&query(&text.replace('#', "m(1)")), "", &find).unwrap();
        assert_eq!(expanded, Some(query(&text.replace('#', "abs(1)"))), "{text}");
    }
}

#[test]
fn tables_and_columns_are_named_as_written() {
    let text = "SELECT M( a )+1 FROM rows_of(reads), rows_of('a.bam') AS other";
    assert_eq!(
        expand(&query(text), text, &find).unwrap().unwrap().to_string(),
        r#"SELECT abs(a) + 1 AS "M( a )+1" FROM (FROM reads) AS rows_of, (FROM 'a.bam' AS t) AS other"#
    );
    assert_eq!(expand(&query("SELECT abs(1)"), "", &find).unwrap(), None);
}

#[test]
fn the_result_has_the_depth_of_a_parsed_query() {
    let nested = |count| format!("SELECT {}1{}", "deep(".repeat(count), ")".repeat(count));
    assert!(expand(&query(&nested(9)), "", &find).is_ok());
    assert!(expand(&query(&nested(10)), "", &find).unwrap_err().message().contains("96"));
}
