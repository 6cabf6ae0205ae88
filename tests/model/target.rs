//! Targets of backups and archives that hold other people's files, under names close to those of GenomDB.

use std::{env, fs, io, path::Path};

use genomdb_test_support::Seaweed;

use crate::model::{Outcome, S3_ADDRESS};

const FOREIGN: [&str; 12] = [
    "backups/Thumbs.db",
    "backups/2020/lims.sql",
    "backups/.tmpAb3xYz",
    "sources/run1.fastq",
    "sources/0123456789abcdef0123456789abcdef/manifest",
    "packs/pack-0123abcd.pack",
    "items/0123456789abcdef0123456789abcdef",
    "keys/cafe",
    "locks/backup-notes",
    "archive/2019/run.tar",
    "archive/writers/list.txt",
    "README",
];

pub(crate) struct Target {
    /// The path or URL.
    pub(crate) address: String,
}

impl Target {
    /// Creates a target below a directory, or below the same path in the bucket.
    pub(crate) fn create(path: &Path, is_in_s3: bool) -> Outcome<Self> {
        let target =
            Self { address: format!("{}{}", if is_in_s3 { "s3://lab" } else { "" }, path.display()) };
        for name in FOREIGN {
            if let Some(put) = target.request("PUT", name, name) {
                put?;
            } else {
                fs::create_dir_all(path.join(name).parent().unwrap())?;
                fs::write(path.join(name), name)?;
            }
        }
        Ok(target)
    }

    fn request(&self, method: &str, name: &str, body: &str) -> Option<io::Result<String>> {
        let route = format!("{method} /{}/{name}", self.address.strip_prefix("s3://")?);
        Some(Seaweed::request(&env::var(S3_ADDRESS).unwrap(), &route, body))
    }

    pub(crate) fn check_foreign_files(&self) -> Outcome {
        for name in FOREIGN {
            let read = self
                .request("GET", name, "")
                .unwrap_or_else(|| fs::read_to_string(format!("{}/{name}", self.address)));
            if read.ok().is_none_or(|content| content != name) {
                return Err(format!("the foreign file {name} is gone or changed").into());
            }
        }
        Ok(())
    }

    /// Returns the name of each file that GenomDB has written, with a checksum of its content.
    pub(crate) fn own_files(&self) -> Outcome<Vec<(String, String)>> {
        let mut files = Vec::new();
        match self.address.strip_prefix("s3://lab/") {
            Some(prefix) => {
                let route = format!("GET /lab?list-type=2&max-keys=10000&prefix={prefix}/");
                for object in
                    Seaweed::request(&env::var(S3_ADDRESS)?, &route, "")?.split("<Contents>").skip(1)
                {
                    let field =
                        |tag: &str| object.split(tag).nth(1).unwrap().trim_end_matches("</").to_owned();
                    files.push((format!("s3://lab/{}", field("Key>")), field("ETag>")));
                }
            }
            None => list(Path::new(&self.address), &mut files)?,
        }
        files.retain(|(name, _)| {
            !name.ends_with('/') && !FOREIGN.iter().any(|foreign| name.ends_with(foreign))
        });
        files.sort();
        Ok(files)
    }
}

fn list(directory: &Path, files: &mut Vec<(String, String)>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            list(&path, files)?;
        } else {
            files.push((
                path.display().to_string(),
                xxhash_rust::xxh3::xxh3_64(&fs::read(&path)?).to_string(),
            ));
        }
    }
    Ok(())
}
