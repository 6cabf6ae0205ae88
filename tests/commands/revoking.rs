//! Access that has ended stays ended: revoked tokens, and the groups of earlier logins.

use std::{
    fs,
    time::{Duration, SystemTime},
};

use genomdb_engine::{Config, LoginClaims, Node, Role};

use super::publishing::Lab;

/// Returns a lab whose database `owner` has the token `admin`, which is also in the file `token`.
fn lab() -> Lab {
    let lab = Lab::new();
    fs::write(lab.path("token"), lab.run("elsewhere", &["token", "create", "x", "--role", "admin"])).unwrap();
    import(&lab, "owner", &["admin", "--role=admin"]);
    lab
}

/// Imports the token, which never fails; returns the names of all tokens afterwards.
fn import(lab: &Lab, data: &str, arguments: &[&str]) -> Vec<String> {
    lab.run(data, &[&["token", "import", "--file=@token"], arguments].concat());
    names(lab, data)
}

fn names(lab: &Lab, data: &str) -> Vec<String> {
    let list = lab.run(data, &["token", "list"]);
    list.lines().skip(1).map(|line| line.split(' ').next().unwrap().to_owned()).collect()
}

#[test]
fn a_revoked_token_is_not_imported_again() {
    let lab = lab();
    lab.run("owner", &["token", "revoke", "admin"]);
    lab.query("owner", "CREATE USER ana");
    let ways = [
        &["admin", "--role=admin"][..],
        &["other", "--role=reader"],
        &["ana", "--role=reader", "--user=ana"],
    ];
    ways.into_iter().for_each(|arguments| assert_eq!(import(&lab, "owner", arguments), [""; 0]));

    lab.query("second", "CREATE USER ana");
    assert_eq!(import(&lab, "second", ways[2]), ["ana"]);
    lab.query("second", "DROP USER ana; CREATE USER ana");
    assert_eq!(import(&lab, "second", ways[2]), [""; 0]);
}

#[test]
fn a_restore_keeps_the_revocations_of_both_sides() {
    let (lab, admin) = (lab(), ["admin", "--role=admin"]);
    lab.run("owner", &["backup", "@backups"]);
    let first = fs::read_dir(lab.path("backups/backups")).unwrap().next().unwrap().unwrap().file_name();

    import(&lab, "revoked", &admin);
    lab.run("revoked", &["token", "revoke", "admin"]);
    lab.run("revoked", &["restore", "@backups"]);
    assert_eq!(names(&lab, "revoked"), [""; 0]);

    lab.run("owner", &["token", "revoke", "admin"]);
    lab.run("owner", &["backup", "@backups"]);
    lab.run("earlier", &["restore", "@backups", "--backup", first.to_str().unwrap()]);
    assert_eq!(import(&lab, "earlier", &admin), [""; 0]);

    assert_eq!(import(&lab, "installed", &admin), ["admin"]);
    lab.run("installed", &["restore", "@backups"]);
    assert_eq!(import(&lab, "installed", &admin), [""; 0]);
}

#[test]
fn an_earlier_login_brings_no_group_back() {
    let (lab, runtime) = (Lab::new(), tokio::runtime::Runtime::new().unwrap());
    let group = |name: &str, role: &str| {
        lab.query(
            "owner",
            &format!("CREATE GROUP {name}; ALTER GROUP {name} SET claim = '{name}', role = '{role}'"),
        )
    };
    let role = |issued_s: u64, groups: &str| {
        let expires = SystemTime::now() + Duration::from_hours(1);
        let mut claims = LoginClaims::new("issuer".to_owned(), "ana".to_owned(), expires);
        (claims.issued_s, claims.groups) = (issued_s, groups.split(' ').map(str::to_owned).collect());
        let node = Node::open(&lab.path("owner"), &Config::default()).unwrap();
        let role = runtime.block_on(node.log_in(&claims)).unwrap().role;
        runtime.block_on(node.close()).unwrap();
        role
    };
    group("lab", "writer");
    group("chiefs", "admin");
    for (issued_s, groups, expected) in [
        (10, "lab", Role::Writer),
        (30, "lab", Role::Writer),
        (20, "lab chiefs", Role::Writer),
        (40, "lab chiefs", Role::Admin),
        (40, "lab", Role::Writer),
        (40, "lab chiefs", Role::Writer),
        (50, "lab later", Role::Writer),
    ] {
        assert_eq!(role(issued_s, groups), expected, "{issued_s}: {groups}");
    }
    group("later", "admin");
    assert_eq!(role(50, "lab later"), Role::Admin, "a new group applies to the newest token");
    lab.query("owner", "ALTER USER ana SET login = 'ana'");
    assert_eq!([role(20, "lab chiefs"), role(60, "lab")], [Role::Reader, Role::Writer]);
}
