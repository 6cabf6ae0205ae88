//! The columns of blocks that are made for one query: those that it reads, and no others.

use std::collections::BTreeSet;

use genomdb_genome::alignment::tag::TagKey;

use super::{Column, Field, NamedColumn, genotypes::GT};

/// The columns that a builder encodes; by default all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    fields: Option<BTreeSet<Field>>,
    /// Whether every field of variants but GT is selected too.
    has_all_fields: bool,
}

impl Selection {
    /// Whether a block of so many rows gets zones.
    pub(super) fn has_zones(&self, rows: usize) -> bool {
        rows >= super::bounds::ROWS_MIN && !self.is_for_one_query()
    }

    /// Selects the columns that reading `fields` takes.
    pub const fn of(fields: BTreeSet<Field>) -> Self {
        Self { fields: Some(fields), has_all_fields: false }
    }

    /// Selects the fields of INFO and FORMAT, whatever their names; GT only if `has_genotypes`.
    pub fn all_fields(has_genotypes: bool) -> Self {
        Self {
            fields: Some(BTreeSet::from_iter(has_genotypes.then_some(Field::Calls))),
            has_all_fields: true,
        }
    }

    /// Whether any field of INFO may be selected.
    pub fn has_info(&self) -> bool {
        self.has_all_fields
            || self
                .fields
                .as_ref()
                .is_none_or(|fields| fields.iter().any(|field| matches!(field, Field::Named(..))))
    }

    /// Whether the blocks are for one query, which reads them at once: compressing them is not worth its time.
    pub const fn is_for_one_query(&self) -> bool {
        self.fields.is_some()
    }

    /// Returns the keys of the selected tags, if these are so few that each is best sought in a record.
    fn few_keys(&self) -> Option<Vec<TagKey>> {
        Some(Field::tag_keys(self.fields.as_ref()?)).filter(|keys| keys.len() <= 4)
    }

    /// Returns the keys of the only tags that a block needs, if these are few.
    pub(super) fn few_tags(&self) -> Option<Vec<TagKey>> {
        self.few_keys().filter(|_| !self.prefers_raw_tags())
    }

    /// Whether the tags are mostly read as BAM stores them, so that columns of them would not pay.
    pub(super) fn prefers_raw_tags(&self) -> bool {
        self.few_keys().is_some() && self.fields.iter().any(|fields| fields.contains(&Field::Tags))
    }

    /// Returns whether a column is selected.
    pub fn has(&self, column: Column) -> bool {
        let Some(fields) = &self.fields else { return true };
        match column {
            Column::Tag(_) => self.has(Column::TagLists),
            Column::Value(index) => fields.contains(&Field::Value(index)),
            Column::Named(NamedColumn { name, .. }) => {
                let parts = Field::Named(name, None)..=Field::Named(name, Some(u16::MAX));
                let is_counted =
                    name == GT && [Field::Alleles, Field::Calls].iter().any(|field| fields.contains(field));
                is_counted || self.has_all_fields && name != GT || fields.range(parts).next().is_some()
            }
            fixed => fields.iter().any(|field| field.fixed_columns().contains(&fixed)),
        }
    }
}

#[cfg(test)]
mod tests {
    use genomdb_genome::alignment::tag::{TagKey, TagType};

    use super::{super::TagColumn, *};

    #[test]
    fn a_field_selects_all_that_it_is_made_of() {
        let selection = |fields: &[Field]| Selection::of(fields.iter().copied().collect());
        assert!(Selection::default().has(Column::Qual));
        let bases = selection(&[Field::Seq]);
        for (column, is_selected) in
            [(Column::Seq, true), (Column::Cigar, true), (Column::Start, true), (Column::Qual, false)]
        {
            assert_eq!(bases.has(column), is_selected, "{column}");
        }
        let named = |name, part| Column::Named(NamedColumn { name, part });
        let calls = selection(&[Field::Named(7, Some(3)), Field::Alleles, Field::Value(2)]);
        assert!(calls.has(named(7, 0)) && calls.has(named(GT, 5)) && !calls.has(named(8, 3)));
        let tag = Column::Tag(TagColumn { key: TagKey(*b"NM"), kind: TagType::Single(b'i'), occurrence: 0 });
        assert!(selection(&[Field::Tags]).has(tag) && !calls.has(tag));
        assert!(calls.has(Column::Value(2)) && !calls.has(Column::Value(1)) && !calls.has(Column::TagLists));
    }
}
