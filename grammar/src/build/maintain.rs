//! Builds the statements about history, samples, archives, attachments and indexes, and `AS OF`.

use super::{
    Build, Result, has,
    statement::{is_name, is_text},
};
use crate::ast::{CreateIndex, Moment, Name, TableOrSource, Text};
use crate::parser::{Node, Rule};
use crate::statement::StatementKind;

/// A `match` whose arms build statements. A statement without an arm does not compile, unless it is among the `others`,
/// which [`Build::statement`] builds.
macro_rules! build_kinds {
    ($parts:tt {
        $($pattern:pat $(if let $guard:pat = $value:expr)? => $kind:ident $(($field:expr))? $({$($fields:tt)*})?,)*
    } others: $($other:ident)|*) => {{
        let _each_is_built = |kind| match kind {
            $(StatementKind::$kind { .. })|* | $(StatementKind::$other { .. })|* => {}
        };
        match $parts {
            $($pattern $(if let $guard = $value)? => Some(StatementKind::$kind $(($field))? $({$($fields)*})?),)*
            _ => None,
        }
    }};
}

impl Build<'_> {
    /// Builds one of the rules of `maintain`.
    pub(super) fn maintain(&self, node: &Node<'_>) -> Result<StatementKind> {
        let kids = node.clone().into_inner();
        let (if_exists, if_not_exists) = (has(&kids, Rule::if_exists), has(&kids, Rule::if_not_exists));
        let mut values = self.values_of(node)?.into_iter();
        let table = kids.clone().find(|kid| kid.as_rule() == Rule::name).map(|name| self.name(name));
        build_kinds!((node.as_rule(), self.table_or_source(node)?, values.next(), table) {
            (Rule::vacuum, ..) => Vacuum,
            (Rule::analyze, .., table) => Analyze(table),
            (Rule::undrop, Some(what), ..) => Undrop(what),
            (Rule::undrop, .., Some(view)) => UndropView(view),
            (Rule::create_snapshot, _, Some(name), _) => CreateSnapshot { name, if_not_exists },
            (Rule::drop_snapshot, _, Some(name), _) => DropSnapshot { name, if_exists },
            (Rule::set_retention, _, Some(time), _) => SetRetention(time),
            (Rule::archive, Some(what), Some(target), _) => Archive { what, target, after: values.next() },
            (Rule::unarchive, Some(what), ..) => Unarchive(what),
            (Rule::drop_sample, _, first, Some(table)) => DropSamples {
                samples: first.into_iter().chain(values).collect(),
                table,
                keeps_alleles: has(&kids, Rule::kw_keep),
            },
            (Rule::rename_sample, _, first, Some(table)) => RenameSamples {
                table,
                pairs: Vec::from_iter(first.into_iter().chain(values)).as_chunks().0.to_vec(),
            },
            (Rule::erase, _, first, _) => Erase {
                samples: first.into_iter().chain(values).collect(),
                is_dry_run: has(&kids, Rule::kw_dry),
            },
            (Rule::rename, .., Some(old)) => Rename { old, new: self.first_ident(node)? },
            (Rule::create_index, .., Some(table)) => CreateIndex(self.create_index(node, table)?),
            (Rule::drop_index, .., Some(name)) => DropIndex { name, if_exists },
            (Rule::attach, _, Some(location), _) if let Some(name) = values.next() => Attach {
                location, name, if_not_exists
            },
            (Rule::detach, _, Some(name), _) => Detach { name, if_exists },
            (Rule::show_groups, ..) => ShowGroups,
            (Rule::show_keys, ..) => ShowEncryptionKeys,
        } others: Query | Explain | Describe | Show | ShowCreate | Create | Drop | Insert | Change | Copy | Set
            | Reset | SetVariable | ResetVariable | Transaction | Kill | Access)
        .map_or_else(|| self.confused(node), Ok)
    }

    fn create_index(&self, node: &Node<'_>, table: Name) -> Result<CreateIndex> {
        let kids = node.clone().into_inner();
        if let Some(other) = kids.clone().find(|kid| kid.as_rule() == Rule::other_index) {
            let message = "an index is of one column, tag, field or attribute, as in (qname) or (tags.CB), and has no options";
            return self.invalid(self.span(&other), message);
        }
        let mut value = kids.clone().next_back().into_iter().flat_map(Node::into_inner);
        let Some(column) = value.next() else { return self.confused(node) };
        Ok(CreateIndex {
            if_not_exists: has(&kids, Rule::if_not_exists),
            name: kids.clone().find(|kid| is_name(kid.as_rule())).map(|name| self.ident(&name)),
            table,
            column: self.ident(&column),
            field: value.next().map(|field| self.text_or_word(&field)).transpose()?,
        })
    }

    /// Builds the rule `as_of`.
    pub(super) fn moment(&self, node: &Node<'_>) -> Result<Moment> {
        let Some(Text { value, at }) = self.values_of(node)?.pop() else { return self.confused(node) };
        let kids = node.clone().into_inner();
        if has(&kids, Rule::kw_version) {
            return value
                .parse()
                .map(Moment::Version)
                .or_else(|_| self.invalid(at.0, "a version is a whole number"));
        }
        Ok(if has(&kids, Rule::kw_snapshot) { Moment::Snapshot(value) } else { Moment::Timestamp(value) })
    }

    fn table_or_source(&self, parent: &Node<'_>) -> Result<Option<TableOrSource>> {
        let Some(node) = parent.clone().into_inner().find(|kid| kid.as_rule() == Rule::table_or_source)
        else {
            return Ok(None);
        };
        let source = node.clone().into_inner().find(|kid| is_text(kid.as_rule()) || is_name(kid.as_rule()));
        let source = source.map(|source| self.text_or_word(&source)).transpose()?;
        Ok(node.into_inner().next_back().map(|table| TableOrSource { table: self.name(table), source }))
    }

    /// Returns the strings, numbers and names directly below a node.
    pub(super) fn values_of(&self, node: &Node<'_>) -> Result<Vec<Text>> {
        let value = |kid: Node<'_>| match kid.as_rule() {
            Rule::number => Some(Ok(Text { value: kid.as_str().to_owned(), at: self.at(&kid) })),
            rule if is_name(rule) => Some(Ok(Text { value: self.ident(&kid).folded(), at: self.at(&kid) })),
            rule => is_text(rule).then(|| self.text(&kid)),
        };
        node.clone().into_inner().filter_map(value).collect()
    }
}
