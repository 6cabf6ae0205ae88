//! The attached locations that the statements of a database have read.

use std::{
    collections::HashMap,
    fmt::Debug,
    path::PathBuf,
    sync::{Arc, OnceLock},
};

use genomdb_layout::catalog::Catalog;
use parking_lot::Mutex;

use crate::{LoadError, OpenUrl, TieredStorage};

#[derive(Debug, Default)]
pub(crate) struct Attachments {
    /// The way to URLs, and the directory that caches their packs.
    pub(crate) config: OnceLock<(OpenUrl, Option<PathBuf>)>,
    pub(crate) open: Mutex<HashMap<AttachmentKey, Arc<Mutex<Attached>>>>,
}

/// The position and the name of an attachment, and its address.
type AttachmentKey = (usize, String, String);

#[derive(Debug, Default)]
pub(crate) struct Attached {
    pub(crate) location: Option<Box<dyn Location>>,
    /// The location before this one, whose sources running statements may still read.
    pub(crate) former: Option<Box<dyn Location>>,
    /// The last version of the location, and the same as the attachment shows it.
    pub(crate) shown: Option<(Arc<Catalog>, Arc<Catalog>)>,
}

/// A publication, or another data directory.
pub(crate) trait Location: Debug + Send {
    /// Whether the address now leads to another data directory, or to another kind of location.
    fn is_replaced(&self) -> bool;

    /// Returns the catalog, with its sources mounted in `own`; the same value, as long as it does not change.
    fn read(&mut self, own: &TieredStorage, refreshes: bool) -> Result<Arc<Catalog>, LoadError>;
}
