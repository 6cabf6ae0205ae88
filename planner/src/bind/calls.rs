//! Calls of functions whose meaning depends on the types or the metadata of their arguments.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, Int32Array},
    compute::{cast, kernels::length::length},
    datatypes::DataType,
};
use datafusion::{
    common::{DFSchema, Result, plan_err, utils::take_function_args},
    functions::math,
    functions_nested::array_has::array_has_udf,
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility, expr_fn, planner::RawScalarExpr,
    },
};
use genomdb_grammar::Span;

use super::{Binder, comparison};
use crate::{
    contigs::karyotype::{IS_AUTOSOME, is_autosome, karyotype_of},
    expressions::value_type,
    functions::{self, FEATURE_CIGAR, attribute_access},
};

/// Functions whose arguments are real numbers.
pub(crate) const OF_FRACTIONS: [&str; 9] =
    ["power", "exp", "sqrt", "ln", "log", "log2", "log10", "round", "ceil"];

/// Functions of two intervals.
pub(crate) const OF_TWO_INTERVALS: [&str; 3] = ["overlap_bp", "overlap_fraction", "distance"];

/// Chooses the function for the types of a call's arguments.
pub(super) fn overload(mut call: RawScalarExpr, schema: &DFSchema) -> RawScalarExpr {
    decode_numbers(&mut call, schema);
    let first = || call.args.first().map_or(DataType::Null, |first| value_type(first, schema));
    match call.func.name() {
        "character_length" if first().is_list() || matches!(first(), DataType::Map(..)) => {
            call.func = Arc::new(ScalarUDF::from(ElementCount(Signature::any(1, Volatility::Immutable))));
        }
        name @ ("array_avg" | "array_min" | "array_max")
            if matches!(&call.args[..], [Expr::Column(column)] if column.name == "qual")
                && first().is_string() =>
        {
            let own = functions::call(&format!("{}_qual", name.trim_start_matches("array_")), Vec::new());
            if let Ok(Expr::ScalarFunction(own)) = own {
                call.func = own.func;
            }
        }
        "contains" if first().is_list() => call.func = array_has_udf(),
        "map_extract" if attribute_access::is_string_map(&first()) => {
            call.func = attribute_access::map_extract()
        }
        "coalesce" | "nvl" | "nullif" | "least" | "greatest"
            if call.args.iter().any(|argument| value_type(argument, schema).is_numeric()) =>
        {
            call.args.iter_mut().for_each(|argument| attribute_access::make_number(argument, schema));
        }
        name if name == "abs" || OF_FRACTIONS.contains(&name) => {
            call.args.iter_mut().for_each(|argument| attribute_access::make_float(argument, schema));
        }
        _ => {}
    }
    call
}

/// Returns a table's column `cigar`, or the CIGAR of its blocks if it has the columns of `features` instead.
pub(super) fn cigar_of(cigar: Expr, features: Vec<Expr>, schema: &DFSchema) -> Result<Expr> {
    let exists = |expr: &Expr| match expr {
        Expr::Column(column) if column.relation.is_none() => {
            schema.has_column_with_unqualified_name(&column.name)
        }
        Expr::Column(column) => schema.has_column(column),
        _ => true,
    };
    if !exists(&cigar) && features.iter().all(exists) {
        functions::call(FEATURE_CIGAR, features)
    } else {
        Ok(cigar)
    }
}

/// Decodes the dictionaries of numbers, such as `length(chrom)`, that a mathematical function cannot take.
fn decode_numbers(call: &mut RawScalarExpr, schema: &DFSchema) {
    for argument in &mut call.args {
        if let Ok(DataType::Dictionary(_, values)) = argument.get_type(schema)
            && values.is_numeric()
            && math::functions().iter().any(|function| function.name() == call.func.name())
        {
            *argument = expr_fn::cast(std::mem::take(argument), *values);
        }
    }
}

impl Binder {
    pub(super) fn bind_call(&self, expr: &mut Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        comparison::bind_extreme(expr, schema);
        super::times::bind_field(expr, schema);
        super::time_format::bind(expr, schema)?;
        super::integers::convert_offset(expr, schema);
        let call = match expr {
            Expr::Alias(alias) => return self.bind_call(&mut alias.expr, schema, span),
            Expr::ScalarFunction(call) => call,
            // DataFusion would panic.
            Expr::Unnest(call) if value_type(&call.expr, schema) == DataType::Struct(Default::default()) => {
                return plan_err!("`unnest` gets a struct without fields");
            }
            _ => return Ok(()),
        };
        if let Some(whole) = self.sequence_across_origin(call, schema)? {
            *expr = whole;
            return Ok(());
        }
        match (call.func.name(), call.args.as_mut_slice()) {
            (IS_AUTOSOME, [chrom])
                if let Some(contigs) = self.metadata(chrom, schema).and_then(|own| own.contigs) =>
            {
                *expr = is_autosome(karyotype_of(&contigs, &self.warnings)?, chrom.clone());
            }
            (name, [left, _, _, right, _, _]) if OF_TWO_INTERVALS.contains(&name) => {
                self.same_contig([left, right], schema, span)?;
            }
            _ => {}
        }
        Ok(())
    }
}

/// `length` of a list or a map.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct ElementCount(Signature);

impl ScalarUDFImpl for ElementCount {
    fn name(&self) -> &str {
        "character_length"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Int32)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [values] = take_function_args(self.name(), args.args)?;
        let values = values.into_array(args.number_rows)?;
        Ok(ColumnarValue::Array(match values.as_map_opt() {
            Some(map) => {
                let lengths = (0..map.len()).map(|row| map.value_length(row)).collect();
                Arc::new(Int32Array::new(lengths, map.nulls().cloned()))
            }
            None => cast(&length(&values)?, &DataType::Int32)?,
        }))
    }
}
