//! Values that users of an open store keep with it.

use std::{
    any::{Any, TypeId},
    collections::HashMap,
    fmt,
    sync::Arc,
};

use parking_lot::Mutex;

/// One value of each type; all handles of a store share them, and they live as long as the store is open.
#[derive(Default)]
pub(crate) struct Companions(Mutex<HashMap<TypeId, Arc<dyn Any + Send + Sync>>>);

impl Companions {
    /// Returns the value of a type, made when it is first asked for.
    pub(crate) fn get<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let mut values = self.0.lock();
        let value = values.entry(TypeId::of::<T>()).or_insert_with(|| Arc::new(T::default()));
        // The value under the id of a type is of that type.
        Arc::clone(value).downcast().unwrap_or_default()
    }
}

impl crate::Storage {
    /// Returns the value of this type that belongs to the open store: one for all its handles.
    pub fn companion<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        self.inner.companions.get()
    }
}

impl fmt::Debug for Companions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Companions").field("count", &self.0.lock().len()).finish()
    }
}
