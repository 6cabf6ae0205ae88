//! The version of every stored byte.

/// The version of the stored form: keys, pages, index and catalog entries.
///
/// | version | what changed |
/// |---|---|
/// | 1 | the first |
/// | 2 | tables of rows: the kind and its columns in the catalog, chunks and their index |
/// | 3 | large tables are stored separately from the root of the catalog |
/// | 4 | the catalog is stored in pages, of which a change writes those that it changes |
/// | 5 | tables of features |
/// | 6 | tables of variants, strings of which most are the same, strings that are numbers |
/// | 7 | tables of sequences |
/// | 8 | the smallest and largest values of columns in the index of tables of rows; tables that name a reference |
/// | 9 | sources that give a VCF field another type; contigs, samples and field definitions of copied tables |
/// | 10 | history, snapshots, archives, packs and backups; summaries of indexes in the catalog |
/// | 11 | packed genotypes |
/// | 12 | quality scores in groups, numbers with a palette; zones of blocks; indexes of values |
/// | 13 | users, grants and quotas in the catalog; the use of quotas; the audit log |
/// | 14 | backups that name their packs and have snapshots; the writers of targets |
/// | 15 | quality scores in 32 lanes, by cycle, also in tags; AD and PL given DP and GQ |
/// | 16 | groups, logins and ids of users; quotas of CPU time; details of audit entries; erasures; origins of tables; defaults of columns |
/// | 17 | publications and source files; attached datasets in the catalog; linked sources |
/// | 18 | the ids and former names of samples in the catalog; the owners of publications; revoked tokens |
/// | 19 | blocks whose pieces end between pages |
/// | 20 | typed pages of plain tables |
/// | 21 | header lines of copied variants; copies whose AC and AN count more samples than they have |
/// | 22 | the time until which the groups of a login are known |
///
/// Any change of stored bytes raises the version, changes `docs/internals/on-disk-format.md`, and adds a fixture. If nodes
/// must wait for each other to write it, they also report it in `storage/src/rpc/version.rs`.
pub const FORMAT_VERSION: u16 = 22;
