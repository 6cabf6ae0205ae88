//! The columns of a table that a set of expressions reads, and the expressions over just these columns.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use arrow::datatypes::{DataType, Field as ArrowField, Fields as ArrowFields, Schema, SchemaRef};
use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    functions::unicode::character_length::CharacterLengthFunc,
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        expressions::{Column, Literal},
    },
};
use genomdb_layout::block::Field;

use super::{
    genotypes::{CallSelection, genotype_fields},
    packed::Rosters,
    samples::Counting,
};
use crate::columns::{Columns, Origin, name_selection::NameSelection};

/// Columns of a table; of structs and genotypes only the parts that are requested.
#[derive(Clone, Debug)]
pub(crate) struct ReadColumns {
    /// Indexes in the table's schema, ascending.
    pub(crate) columns: Vec<usize>,
    /// The fields of structs that are read: the indexes of the column and of the field; ascending.
    pub(crate) struct_fields: Vec<(usize, usize)>,
    /// The calls that are read of `genotypes`.
    pub(crate) calls: CallSelection,
    /// The samples of each source that those of `counts` keep which pack genotypes.
    pub(crate) rosters: Arc<Rosters>,
    /// Expressions that count bases or samples, or pack genotypes, over the table's columns: their values follow
    /// the columns.
    pub(crate) counts: Vec<Arc<dyn PhysicalExpr>>,
    /// The samples of which these and `calls` read anything.
    pub(crate) samples: NameSelection,
    /// The schema of a batch of just these.
    pub(crate) schema: SchemaRef,
    /// The stored fields that these columns are made of.
    pub(crate) fields: BTreeSet<Field>,
    /// Whether the column `tags` is read as a whole.
    pub(crate) has_all_tags: bool,
}

impl ReadColumns {
    /// Finds the columns that expressions over a table read.
    pub(crate) fn from_exprs<'a>(
        exprs: impl IntoIterator<Item = &'a Arc<dyn PhysicalExpr>>,
        table: &Columns,
    ) -> Result<Self> {
        let mut columns = BTreeSet::new();
        let mut struct_fields = BTreeSet::new();
        let (mut calls, mut has_all_tags) = (CallSelection::default(), false);
        let mut counts: Vec<Arc<dyn PhysicalExpr>> = Vec::new();
        let mut exprs: Vec<_> = exprs.into_iter().cloned().collect();
        while let Some(expr) = exprs.pop() {
            expr.apply(|node| {
                let counting = Counting::from_expr(node, table);
                if counting.is_some() || is_seq_length(node, table) {
                    exprs.extend(counting.iter().flat_map(|counting| counting.outer).cloned());
                    if !counts.contains(node) {
                        counts.push(Arc::clone(node));
                    }
                    return Ok(TreeNodeRecursion::Jump);
                }
                if let Some((index, position)) = struct_access(node, table) {
                    columns.insert(index);
                    struct_fields.insert((index, position));
                    return Ok(TreeNodeRecursion::Jump);
                }
                if let Some((index, wanted)) = CallSelection::from_expr(node, table) {
                    columns.insert(index);
                    calls.add(&wanted);
                    return Ok(TreeNodeRecursion::Jump);
                }
                if let Some(index) = node.downcast_ref::<Column>().map(Column::index) {
                    columns.insert(index);
                    has_all_tags |= table.schema.field(index).name() == "tags";
                    let indexes = 0..table.fields(index).map_or(0, |fields| fields.len());
                    struct_fields.extend(indexes.map(|position| (index, position)));
                    match table.origin(index) {
                        Some(Origin::Genotypes(_)) => calls.add(&CallSelection::ALL),
                        Some(Origin::Line(_)) => calls.add(&CallSelection::of_fields([])),
                        _ => {}
                    }
                }
                Ok(TreeNodeRecursion::Continue)
            })?;
        }
        let struct_fields: Vec<(usize, usize)> = struct_fields.into_iter().collect();
        let schema = columns.iter().map(|&index| narrowed(table, index, &struct_fields, &calls));
        let of_counts = counts.iter().map(|count| {
            let call = count.downcast_ref::<ScalarFunctionExpr>();
            ArrowField::new("samples", call.map_or(DataType::Int64, |call| call.return_type().clone()), true)
        });
        let schema = Arc::new(Schema::new(schema.chain(of_counts).collect::<Vec<_>>()));
        let stored = columns.iter().filter_map(|&index| table.origin(index)?.field());
        let of_structs = struct_fields.iter().filter_map(|&(column, position)| table.field(column, position));
        let mut fields: BTreeSet<Field> =
            stored.chain(of_structs.map(|(origin, _)| origin.field())).collect();
        fields.extend(counts.iter().any(|count| is_seq_length(count, table)).then_some(Field::SEQ_LENGTH));
        let mut samples = calls.samples.clone();
        for counting in counts.iter().filter_map(|count| Counting::from_expr(count, table)) {
            if counting.fields().next().is_some() {
                samples.add(&counting.samples);
            }
            fields.extend(counting.stored_fields());
        }
        add_variant_fields(&mut fields, table, &columns, &calls);
        Ok(Self {
            columns: columns.into_iter().collect(),
            struct_fields,
            calls,
            rosters: Arc::default(),
            counts,
            samples,
            schema,
            fields,
            has_all_tags,
        })
    }

    /// Rewrites an expression over the table's columns to one over these.
    pub(crate) fn rewrite(&self, expr: &Arc<dyn PhysicalExpr>) -> Result<Arc<dyn PhysicalExpr>> {
        let indexes: BTreeMap<usize, usize> =
            self.columns.iter().enumerate().map(|(position, &index)| (index, position)).collect();
        let rewritten = Arc::clone(expr).transform_down(|node| {
            if let Some(position) = self.counts.iter().position(|count| count.eq(&node)) {
                let count: Arc<dyn PhysicalExpr> =
                    Arc::new(Column::new("samples", self.columns.len() + position));
                return Ok(Transformed::new(count, true, TreeNodeRecursion::Jump));
            }
            if let Some(call) = self.call_of_one(&node, &indexes)? {
                return Ok(Transformed::new(call, true, TreeNodeRecursion::Jump));
            }
            let position =
                node.downcast_ref::<Column>().map(|column| (column.name(), indexes.get(&column.index())));
            Ok(match position {
                Some((name, Some(&position))) => {
                    let column: Arc<dyn PhysicalExpr> = Arc::new(Column::new(name, position));
                    Transformed::yes(column)
                }
                _ => Transformed::no(node),
            })
        })?;
        Ok(rewritten.data)
    }

    /// Rewrites `genotypes['NA12878'].GT` where only calls of this sample are read: the column is a struct of them.
    fn call_of_one(
        &self,
        expr: &Arc<dyn PhysicalExpr>,
        indexes: &BTreeMap<usize, usize>,
    ) -> Result<Option<Arc<dyn PhysicalExpr>>> {
        let call = expr.downcast_ref::<ScalarFunctionExpr>().filter(|call| call.fun().name() == "get_field");
        let Some((base, [_, fields @ ..])) = call.and_then(|call| call.args().split_first()) else {
            return Ok(None);
        };
        let column = base.downcast_ref::<Column>().filter(|_| self.calls.are_of_one());
        let position = column.and_then(|column| Some((column, *indexes.get(&column.index())?)));
        let Some((column, position)) = position.filter(|(column, _)| column.name() == "genotypes") else {
            return Ok(None);
        };
        let column: Arc<dyn PhysicalExpr> = Arc::new(Column::new(column.name(), position));
        Ok(Some(match fields {
            [] => column,
            fields => {
                let arguments = std::iter::once(column).chain(fields.iter().cloned()).collect();
                Arc::clone(expr).with_new_children(arguments)?
            }
        }))
    }

    /// Names the columns for EXPLAIN, fields of structs as `tags[NM]`.
    pub(crate) fn names(&self, table: &Columns) -> Vec<String> {
        let columns = self.columns.iter().zip(self.schema.fields());
        let all = columns.flat_map(|(&index, field)| match field.data_type() {
            DataType::Struct(fields) if table.fields(index).is_some() => {
                fields.iter().map(|inner| format!("{}[{}]", field.name(), inner.name())).collect()
            }
            _ => vec![field.name().clone()],
        });
        let of_calls = self.counts.iter().filter_map(|count| Counting::from_expr(count, table));
        let lengths = self.counts.iter().filter(|count| is_seq_length(count, table));
        let all = all.chain(lengths.map(|_| "length(seq)".to_owned()));
        all.chain(of_calls.flat_map(|counting| counting.names()).collect::<BTreeSet<_>>()).collect()
    }
}

/// Whether an expression is `length(seq)` of alignments, which is stored apart from the bases.
pub(super) fn is_seq_length(expr: &Arc<dyn PhysicalExpr>, table: &Columns) -> bool {
    let call = expr.downcast_ref::<ScalarFunctionExpr>();
    let call = call.filter(|call| call.fun().inner().is::<CharacterLengthFunc>());
    let column = call.and_then(|call| call.args().first()?.downcast_ref::<Column>());
    column.and_then(|column| table.origin(column.index())) == Some(&Origin::Stored(Field::Seq))
}

/// Returns a column with only the fields and calls that are read of it.
fn narrowed(
    table: &Columns,
    index: usize,
    struct_fields: &[(usize, usize)],
    calls: &CallSelection,
) -> ArrowField {
    let field = table.schema.field(index).clone();
    match (table.fields(index), table.origin(index)) {
        (Some(fields), _) => {
            let indexes = struct_fields.iter().filter(|(column, _)| *column == index);
            let wanted = indexes.filter_map(|(_, position)| fields.get(*position).cloned());
            field.with_data_type(DataType::Struct(wanted.collect::<ArrowFields>()))
        }
        (None, Some(Origin::Genotypes(_))) => calls.narrowed(&field),
        (None, _) => field,
    }
}

/// `get_field(tags, 'NM')`: the column's index, and that of the field in it.
fn struct_access(expr: &Arc<dyn PhysicalExpr>, table: &Columns) -> Option<(usize, usize)> {
    let call = expr.downcast_ref::<ScalarFunctionExpr>().filter(|call| call.fun().name() == "get_field")?;
    let (base, name) = (call.args().first()?, call.args().get(1)?);
    let index = base.downcast_ref::<Column>()?.index();
    let name = name.downcast_ref::<Literal>()?.value().try_as_str()??;
    Some((index, table.fields(index)?.find(name)?.0))
}

/// Adds the stored fields that the genotypes and the lines among some `columns` are made of.
fn add_variant_fields(
    fields: &mut BTreeSet<Field>,
    table: &Columns,
    columns: &BTreeSet<usize>,
    calls: &CallSelection,
) {
    for index in columns {
        match table.origin(*index) {
            Some(Origin::Genotypes(names)) => {
                let known = genotype_fields(table.schema.field(*index).data_type());
                let wanted = names.iter().zip(known).filter(|(_, name)| calls.fields.has(name));
                fields.extend(wanted.map(|(name, _)| Field::Named(*name, None)));
            }
            Some(Origin::Line(of_line)) => fields.extend(of_line),
            Some(Origin::LongFields(own)) => fields.extend(*own),
            _ => {}
        }
    }
}
