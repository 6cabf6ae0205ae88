//! Publications, source files and linked files, each with its effect on the model.

use std::fs;

use genomdb_engine::CancelToken;
use genomdb_loader::{LinkRequest, catalog::read_catalog, source_file::write_source_file};

use crate::model::{
    Outcome,
    database::{Database, runtime, unwatched},
    erasure::decoded,
    state::{Kind, Table},
    step::Step,
    target::Target,
    world::World,
};

impl World {
    /// Runs some work on a new database, and deletes that.
    fn with_other(&mut self, work: impl FnOnce(&Self, &Database) -> Outcome) -> Outcome {
        let directory = self.new_path("other");
        let mut other = Database::open(&directory, None)?;
        work(self, &other)?;
        other.close()?;
        Ok(fs::remove_dir_all(directory)?)
    }

    /// Returns the path of the publication.
    pub(crate) fn publication(&self) -> String {
        self.directory.with_file_name("publication").display().to_string()
    }

    /// Replaces the publication by some tables, which another database must find there, and nothing else.
    pub(crate) fn publish(&mut self, step: Step) -> Outcome {
        let tables = self.state.tables.keys().enumerate().filter(|(number, _)| (step.form >> number) & 3 > 0);
        let names = Vec::from_iter(tables.map(|(_, name)| ("main".to_owned(), name.clone())));
        let address = self.publication();
        let files = || Target { address: address.clone() }.own_files().unwrap_or_default();
        let earlier = files();
        self.log.push(format!("publish {names:?}"));
        self.database.node().publish(runtime(), &address, &names, unwatched())?;
        self.state.has_publication = true;
        self.published = self.state.tables.clone();
        self.published.retain(|name, _| names.iter().any(|own| own.1 == *name));
        // A copy keeps the names of samples that have no rows in it.
        if self.published.values().all(|table| !table.is_copy) {
            let former = self.former_names(
                self.published.values().filter(|table| table.has_samples()).flat_map(Table::rows),
            );
            for (file, _) in files().into_iter().filter(|file| !earlier.contains(file)) {
                let text = decoded(&fs::read(&file)?);
                if let Some(name) = former.iter().find(|name| text.contains(*name)) {
                    return Err(format!("{file} has the former name {name}").into());
                }
            }
        }
        self.with_other(|world, reader| {
            reader.run(&format!("ATTACH '{address}' AS p"))?;
            for (name, table) in &world.state.tables {
                let attached = format!("p.{name}");
                if world.published.contains_key(name) {
                    world.check_names(reader, &attached, table)?;
                    reader.expect(&table.query(&attached), table.rows().map(|row| table.line(row)))?;
                    reader.check_index(&attached, table)?;
                } else if reader.run(&table.query(&attached)).is_ok() {
                    return Err(format!("{name} was published").into());
                }
            }
            Ok(())
        })
    }

    /// Links a new file twice, and drops its table; the file must stay. The history keeps a link without a file.
    pub(crate) fn link(&mut self, step: Step) -> Outcome {
        let name = self.table_where(step, |table| [Kind::Alignments, Kind::Variants].contains(&table.kind));
        let Some(name) = name else { return Ok(()) };
        let ((text, source), table) =
            (self.new_file(&name, step.value)?, self.state.tables.get(&name).unwrap().clone());
        let file = text.with_extension(if table.kind == Kind::Variants { "vcf.gz" } else { "bam" });
        let (text, address) = (text.display(), [file.display().to_string()]);
        self.with_other(|_, job| {
            job.run(&format!("COPY t FROM '{text}'"))?;
            job.run(&format!("COPY t TO '{}'", address[0])).map(drop)
        })?;
        self.log.push(format!("load --link {} --into linked", address[0]));
        let mut request = LinkRequest::default();
        (request.dataset, request.table) = ("main".to_owned(), Some("linked".to_owned()));
        for _ in 0..2 {
            self.database.node().link(&address, request.clone(), unwatched())?;
        }
        self.database.expect(&table.query("linked"), source.rows.iter().map(|row| table.line(row)))?;
        self.run("DROP TABLE linked".to_owned())?;
        Ok(fs::remove_file(file)?)
    }

    /// Converts a new file in another database, and adopts it twice.
    pub(crate) fn adopt(&mut self, step: Step) -> Outcome {
        let name =
            self.table_where(step, |table| ![Kind::Rows, Kind::Sequences, Kind::Calls].contains(&table.kind));
        let Some(name) = name else { return Ok(()) };
        let (path, source) = self.new_file(&name, step.value)?;
        let packed = [path.with_extension("gdb")];
        self.log.push(format!("pack {}; adopt --into {name}", path.display()));
        self.with_other(|_, job| {
            job.run(&format!("COPY t FROM '{}'", path.display()))?;
            let (database, [packed]) = (job.node().database(), &packed);
            let table = read_catalog(database)?.table("main", "t").unwrap().id;
            Ok(write_source_file(database, table, packed, &CancelToken::new()).map(drop)?)
        })?;
        for expected in [1, 0] {
            let adopted = self.database.node().adopt(&packed, ("main", Some(&name)), unwatched())?.value;
            if adopted.sources != expected {
                return Err(format!("the result is {adopted:?}").into());
            }
        }
        self.state.tables.get_mut(&name).unwrap().sources.push(source);
        Ok(())
    }
}
