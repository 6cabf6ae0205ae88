//! `cargo xtask soak`: the tests that are too slow for the gate, and all others with a fresh seed.

use std::{
    env, fs,
    hash::{BuildHasher as _, RandomState},
    path::Path,
    process::Command,
};

use clap::Args;

use crate::{
    TaskError, check_api, last_release, say,
    simulate_cluster::{self, SimulateClusterArgs},
    verify::{all_passed, step, workspace_root},
};

/// The arguments of `cargo xtask soak`.
#[derive(Debug, Args)]
pub(crate) struct SoakArgs {
    /// Repeat the run that printed this seed.
    #[arg(long)]
    seed: Option<u32>,
    /// Number of sequences of the model test, and of simulated clusters.
    #[arg(long, default_value_t = 200)]
    runs: u32,
}

/// Runs every step, also after one has failed.
pub(crate) fn run(args: &SoakArgs) -> Result<(), TaskError> {
    let root = workspace_root()?;
    expect_corpus(env::var_os("GENOMDB_CORPUS").as_deref().map(Path::new))?;
    let seed = u64::from(args.seed.unwrap_or_else(|| RandomState::new().hash_one(()) as u32));
    let seeds = format!("{seed}..{}", seed + u64::from(args.runs));
    say(&format!("cargo xtask soak --seed {seed} --runs {}", args.runs))?;
    let released = env::var_os("GENOMDB_RELEASED")
        .map_or_else(|| last_release::program(&root), |path| Ok(path.into()))?;
    let cargo = |arguments: &str, variables: &[(&str, &str)]| {
        let mut command = crate::cargo();
        command.args(arguments.split(' ')).current_dir(&root).envs(variables.iter().copied());
        command.envs(
            ["GENOMDB_SEED", "GENOMDB_FUZZ_SEED", "PROPTEST_RNG_SEED"].map(|name| (name, seed.to_string())),
        );
        command
            .envs([("GENOMDB_ORACLES", "required"), ("GENOMDB_SOAK", "1")])
            .env("GENOMDB_RELEASED", &released);
        step(&format!("cargo {arguments}"), &mut command)
    };
    let results = [
        cargo(
            "test --workspace --no-fail-fast --tests -- --include-ignored",
            &[("GENOMDB_MODEL_SEEDS", &seeds)],
        ),
        // These spend their time in the programs, so they get the ones that users run.
        cargo(
            "test --release --workspace --no-fail-fast --test system --test published -- --include-ignored",
            &[],
        ),
        cargo("test --workspace --no-fail-fast --tests --config support/xtask/encrypted-tests.toml", &[]),
        step(
            "the R package",
            Command::new(root.join(".ci/r"))
                .arg(root.join("target/release/genomdb"))
                .env("GENOMDB_SOAK", "1"),
        ),
        run_outside_program(&root),
        check_api::run(),
        simulate_cluster::run(&SimulateClusterArgs::with_self_check(seeds.clone())),
        cargo("doc --workspace --no-deps --document-private-items", &[("RUSTDOCFLAGS", "-D warnings")]),
    ];
    all_passed(results).map_err(|error| TaskError::Input(format!("seed {seed}: {error}")))
}

/// Refuses to begin without the corpus. With `GENOMDB_SOAK`, a test fails if one of its files is missing.
fn expect_corpus(corpus: Option<&Path>) -> Result<(), TaskError> {
    match corpus {
        Some(corpus) if corpus.is_absolute() && corpus.join("ORACLE.tsv").is_file() => Ok(()),
        _ => Err(TaskError::Input(
            "the soak needs the corpus: set GENOMDB_CORPUS to its absolute path, as CONTRIBUTING.md describes".to_owned(),
        )),
    }
}

/// Runs an example as a package of its own, for which cargo resolves all dependencies anew.
fn run_outside_program(root: &Path) -> Result<(), TaskError> {
    let directory = tempfile::tempdir().map_err(TaskError::file("a temporary directory"))?;
    let manifest = directory.path().join("Cargo.toml");
    let text = format!(
        "[package]\nname = 'outside'\nedition = '2024'\n[[bin]]\nname = 'outside'\npath = {:?}\n\
         [dependencies]\ngenomdb-engine.path = {:?}\nfutures = '0.3'\ntokio = '1'\n\
         arrow = {{ version = '60', default-features = false }}\n\
         [profile.dev]\ndebug = false\n",
        root.join("examples/src/bin/load_and_query.rs"),
        root.join("engine"),
    );
    fs::write(&manifest, text).map_err(TaskError::file(&manifest))?;
    let mut run = crate::cargo();
    run.args(["run", "--manifest-path"]).arg(manifest).arg("--target-dir").arg(directory.path());
    step("a program outside the workspace", run.current_dir(root))
}
