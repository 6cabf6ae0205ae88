//! Completions and checks for editors.

use serde_json::{Value, json};

use super::{Served, client::call};

fn served() -> Served {
    let served = Served::start();
    for statement in
        ["CREATE TABLE \"Sheet\" (age INT, name TEXT)", "CREATE DATASET s", "CREATE TABLE s.t (a INT)"]
    {
        assert_eq!(served.post(statement, &[]).status, 200);
    }
    served
}

fn post(served: &Served, path: &str, body: &Value) -> Value {
    call(served.address(), "POST", path, &["Content-Type: application/json"], &body.to_string()).json()
}

#[test]
fn names_are_offered_as_statements_write_them() {
    let served = served();
    for (text, offset, expected) in [
        ("SELECT 'é', ag| FROM \"Sheet\"", 13, &["age"][..]),
        ("SELECT * FROM s|", 14, &["\"Sheet\"", "s.t"]),
        ("SELECT x.| FROM nothing x", 9, &[]),
        ("sele|", 0, &["select"]),
    ] {
        let found = post(
            &served,
            "/v1/complete",
            &json!({ "query": text.replace('|', ""), "offset": text.find('|') }),
        );
        let names: Vec<_> =
            found["names"].as_array().unwrap().iter().map(|one| one["name"].as_str().unwrap()).collect();
        assert_eq!((&found["offset"], names.as_slice()), (&json!(offset), expected), "{text}");
    }
    assert_eq!(post(&served, "/v1/complete", &json!({ "query": "é", "offset": 1 }))["status"], 400);
}

#[test]
fn a_script_is_checked_and_not_run() {
    let served = served();
    for (script, expected, wrong) in [
        ("", &[][..], None),
        (
            "SHOW TABLES; SELECT agee FROM \"Sheet\"",
            &["report SHOW TABLES", "query SELECT agee FROM \"Sheet\""],
            Some("agee"),
        ),
        ("FROM \"a b\" t", &["query FROM \"a b\" t"], Some("\"a b\"")),
        ("SELECT 1 FROM FROM", &[], Some("FROM")),
        ("DROP TABLE s.t; FROM later;", &["change DROP TABLE s.t", "query FROM later"], None),
        ("KILL QUERY 'a'", &["change KILL QUERY 'a'"], None),
        ("(SELECT 1) UNION (SELECT 2)", &["query (SELECT 1) UNION (SELECT 2)"], None),
        ("FROM 'no such.bam'", &["query FROM 'no such.bam'"], None),
    ] {
        let checked = post(&served, "/v1/check", &json!({ "query": script }));
        let text =
            |part: &Value| Some(&script[part["offset"].as_u64()? as usize..part["end"].as_u64()? as usize]);
        let statements = checked["statements"].as_array().unwrap().iter();
        let found: Vec<_> = statements
            .map(|one| format!("{} {}", one["kind"].as_str().unwrap(), text(one).unwrap()))
            .collect();
        assert_eq!(found, expected);
        assert_eq!(text(&checked["problem"]), wrong, "{checked}");
    }
    assert_eq!(served.post("FROM s.t", &[]).status, 200);
}
