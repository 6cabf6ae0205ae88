//! Calls of functions whose meaning depends on the types or the metadata of their arguments.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, Int32Array},
    compute::{cast, kernels::length::length},
    datatypes::DataType,
};
use datafusion::{
    common::{
        DFSchema, Result,
        tree_node::{TreeNode, TreeNodeRecursion},
        utils::take_function_args,
    },
    functions::math,
    functions_nested::array_has::array_has_udf,
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility,
        expr::{HigherOrderFunction, ScalarFunction},
        expr_fn,
        planner::RawScalarExpr,
        type_coercion::functions::fields_with_udf,
    },
};
use genomdb_grammar::Span;

use super::{Binder, comparison};
use crate::{
    Warning, WarningCode,
    contigs::karyotype::{IS_AUTOSOME, is_autosome, karyotype_of},
    expressions::{compared_strings, value_type},
    functions::{self, FEATURE_CIGAR, attribute_access, counts_alleles, takes_condition},
};

/// Functions whose arguments are real numbers.
const OF_FRACTIONS: [&str; 9] = ["power", "exp", "sqrt", "ln", "log", "log2", "log10", "round", "ceil"];

/// Functions of two intervals.
const OF_TWO_INTERVALS: [&str; 3] = ["overlap_bp", "overlap_fraction", "distance"];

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
    pub(super) fn bind_call(
        &self,
        expr: &mut Expr,
        schema: &DFSchema,
        span: Option<Span>,
        is_aggregated: bool,
    ) -> Result<()> {
        comparison::bind_extreme(expr, schema);
        super::times::bind_field(expr, schema);
        super::time_format::bind(expr, schema)?;
        super::integers::convert_arguments(expr, schema);
        if let Expr::ScalarFunction(call) = expr
            && let Some(whole) = self.sequence_across_origin(call, schema)?
        {
            *expr = whole;
        }
        let (name, arguments) = match expr {
            Expr::Alias(alias) => return self.bind_call(&mut alias.expr, schema, span, is_aggregated),
            Expr::ScalarFunction(call) => {
                self.check_lists(call, schema, span)?;
                (call.func.name(), &mut call.args)
            }
            Expr::HigherOrderFunction(HigherOrderFunction { func, args }) => (func.name(), args),
            _ => return Ok(()),
        };
        match arguments.as_mut_slice() {
            [chrom] if name == IS_AUTOSOME => {
                if let Some(contigs) = self.metadata(chrom, schema).and_then(|metadata| metadata.contigs) {
                    *expr = is_autosome(karyotype_of(&contigs, &self.warnings)?, chrom.clone());
                }
                Ok(())
            }
            [left, _, _, right, _, _] if OF_TWO_INTERVALS.contains(&name) => {
                [&*left, &*right].into_iter().try_for_each(|chrom| self.check_linear(name, chrom, schema))?;
                self.same_contig([left, right], schema, span)
            }
            arguments if OF_FRACTIONS.contains(&name) => {
                let mut warnings = arguments.iter().filter_map(|argument| self.truncated_quotient(argument));
                warnings.try_for_each(|warning| self.warnings.report(warning))
            }
            [genotypes, rest @ ..] if takes_condition(name) || counts_alleles(name) => {
                let Some(metadata) = self.metadata(genotypes, schema) else { return Ok(()) };
                if let [Expr::Lambda(condition)] = rest {
                    condition.body.apply(|expr| {
                        if let Some((Expr::LambdaVariable(variable), names)) = compared_strings(expr)
                            && condition.params.first() == Some(&variable.name)
                        {
                            match names.as_slice() {
                                [only] if name == "any_sample" => {
                                    self.check_genotype(genotypes, only, schema, span)?
                                }
                                _ => {
                                    _ =
                                        self.check_samples(&metadata, &names.iter().copied().collect(), span)?
                                }
                            }
                        }
                        Ok(TreeNodeRecursion::Continue)
                    })?;
                }
                // A sum over rows, and the search for any sample, cover all sources.
                if is_aggregated || matches!(name, "any_sample" | functions::MASK_CALLS) {
                    Ok(())
                } else {
                    self.check_cohort(name, &metadata, span)
                }
            }
            _ => Ok(()),
        }
    }

    /// Warns of a list that a function reads as its printed form.
    fn check_lists(&self, call: &ScalarFunction, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        if !call.args.iter().any(|argument| value_type(argument, schema).is_list()) {
            return Ok(());
        }
        let is_of_alt = matches!(&call.args[..], [Expr::Column(column)] if column.name == "alt");
        if is_of_alt && call.func.inner().is::<ElementCount>() {
            let warning = Warning::new(
                WarningCode::AlleleCount,
                "`length(alt)` counts the ALT alleles, not their bases",
            );
            let hint =
                "write length(alt[1]) for the bases of the first, or cardinality(alt) for their number";
            return self.warnings.report(warning.with_hint(hint).at(span));
        }
        let given = call.args.iter().map(|argument| Ok(argument.to_field(schema)?.1));
        // DataFusion reports an invalid call later.
        let given = given.collect::<Result<Vec<_>>>().unwrap_or_default();
        let taken = fields_with_udf(&given, call.func.as_ref()).unwrap_or_default();
        let mut pairs = given.iter().zip(&taken);
        if !pairs.any(|(given, taken)| given.data_type().is_list() && taken.data_type().is_string()) {
            return Ok(());
        }
        let message = format!("`{}` reads a list as a string with brackets, such as '[A, T]'", call.name());
        let hint = "write list[1] for the first element, or array_to_string(list, ',') for all";
        self.warnings.report(Warning::new(WarningCode::ListAsString, message).with_hint(hint).at(span))
    }
}

/// `length` of a list or a map.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ElementCount(Signature);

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
