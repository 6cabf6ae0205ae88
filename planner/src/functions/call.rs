//! A function of GQL as DataFusion calls it.

use std::{
    cell::Cell,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, AsArray, Float64Array, Int64Array, StringArray},
    compute::cast,
    datatypes::{DataType, Float64Type, Int64Type},
};
use datafusion::{
    common::{Result, ScalarValue, exec_err, plan_err},
    functions::core::expr_fn::{get_field, named_struct},
    logical_expr::{
        ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
        expr::ScalarFunction,
        lit,
        simplify::{ExprSimplifyResult, SimplifyContext},
    },
};
use genomdb_genome::Region;

use super::{Function, Parameter, forms_with_types, parse_region};
use crate::{ContigNames, References, Warnings, contig_names::Aliases, type_name};

/// Facts that a function needs of the table whose rows it looks at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Knowledge {
    /// Nothing.
    None,
    /// The names of its contigs, for a function that reads region text.
    Names,
    /// The order of its contigs.
    Order,
    /// The order of its contigs, if they have one.
    OrderIfAny,
}

/// The values that a function is called with.
pub(super) struct Arguments<'a> {
    values: &'a [ColumnarValue],
    pub(super) rows: usize,
    /// The contigs of the table whose rows the function looks at, if that is a table of alignments.
    pub(super) contigs: Option<&'a ContigNames>,
    /// The references of the query's tables, for a function that reads them.
    pub(super) references: Option<&'a dyn References>,
    pub(super) warnings: Warnings,
    has_warned: Cell<bool>,
}

impl Arguments<'_> {
    pub(super) fn count(&self) -> usize {
        self.values.len()
    }

    fn value(&self, index: usize) -> Result<&ColumnarValue> {
        match self.values.get(index) {
            Some(value) => Ok(value),
            None => exec_err!("argument {} is missing", index + 1),
        }
    }

    /// Returns an argument as an array of as many values as there are rows.
    pub(super) fn array(&self, index: usize) -> Result<ArrayRef> {
        self.value(index)?.to_array(self.rows)
    }

    pub(super) fn text(&self, index: usize) -> Result<StringArray> {
        Ok(cast(&self.array(index)?, &DataType::Utf8)?.as_string::<i32>().clone())
    }

    pub(super) fn integers(&self, index: usize) -> Result<Int64Array> {
        Ok(cast(&self.array(index)?, &DataType::Int64)?.as_primitive::<Int64Type>().clone())
    }

    pub(super) fn floats(&self, index: usize) -> Result<Float64Array> {
        Ok(cast(&self.array(index)?, &DataType::Float64)?.as_primitive::<Float64Type>().clone())
    }

    /// Returns an argument that is the same for every row; `None` where it differs from row to row.
    pub(super) fn constant(&self, index: usize) -> Result<Option<&ScalarValue>> {
        Ok(match self.value(index)? {
            ColumnarValue::Scalar(value) => Some(value),
            ColumnarValue::Array(_) => None,
        })
    }

    /// Returns the form in which contig names are compared. A known table has resolved the aliases in regions.
    pub(super) fn contig_key<'n>(&self, name: &'n str) -> &'n str {
        if self.contigs.is_some() { name } else { genomdb_genome::alias_key(name) }
    }

    /// Whether a row is on the contig of a region; a match by alias is reported.
    pub(super) fn is_same_contig(&self, of_row: &str, of_region: &str) -> Result<bool> {
        let is_alias = of_row != of_region && self.contig_key(of_row) == self.contig_key(of_region);
        if is_alias && !self.has_warned.replace(true) {
            self.warnings.report(Aliases::Match.warning(of_region, of_row))?;
        }
        Ok(is_alias || of_row == of_region)
    }

    /// Reads region text, with the contigs of the table if they are known.
    pub(super) fn region(&self, text: &str) -> Result<Region> {
        match self.contigs {
            Some(contigs) => contigs.region_with_warnings(text, &self.warnings),
            None => parse_region(text),
        }
    }
}

/// A function as DataFusion calls it.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    function: &'static Function,
    aliases: Vec<String>,
    signature: Signature,
    contigs: Option<Arc<ContigNames>>,
    references: Option<Arc<dyn References>>,
}

impl Call {
    pub(super) fn new(function: &'static Function) -> Self {
        let aliases = function.aliases.iter().map(|&alias| alias.to_owned()).collect();
        let signature = Signature::user_defined(Volatility::Immutable);
        Self { function, aliases, signature, contigs: None, references: None }
    }

    /// Returns the same function for the rows of a table with these contigs.
    pub(crate) fn with_contigs(&self, contigs: Arc<ContigNames>) -> ScalarUDF {
        ScalarUDF::new_from_impl(Self { contigs: Some(contigs), ..Self::new(self.function) })
    }

    /// Returns the same function for these references.
    pub(crate) fn with_references(&self, references: Arc<dyn References>) -> ScalarUDF {
        ScalarUDF::new_from_impl(Self { references: Some(references), ..Self::new(self.function) })
    }

    /// Whether the function reads bases of a reference, which its first argument names.
    pub(crate) fn reads_references(&self) -> bool {
        self.takes(Parameter::Reference)
    }

    fn takes(&self, parameter: Parameter) -> bool {
        self.function.forms.iter().any(|form| form.contains(&parameter))
    }

    pub(crate) fn knowledge(&self) -> Knowledge {
        if self.takes(Parameter::AnyContig) {
            return Knowledge::OrderIfAny;
        }
        match (self.takes(Parameter::Region), self.takes(Parameter::Contig)) {
            // A reference knows its own sequences.
            _ if self.reads_references() => Knowledge::None,
            (true, _) => Knowledge::Names,
            (false, true) => Knowledge::Order,
            (false, false) => Knowledge::None,
        }
    }

    /// The index of the first argument that is region text, in a call with so many arguments.
    pub(crate) fn first_region(&self, arguments: usize) -> Option<usize> {
        let fits = |form: &&&[Parameter]| {
            form.len() == arguments || self.function.variadic && form.len() < arguments
        };
        let form = self.function.forms.iter().find(fits)?;
        form.iter().position(|parameter| *parameter == Parameter::Region)
    }
}

// Names are unique in the list, which a test proves.
impl PartialEq for Call {
    fn eq(&self, other: &Self) -> bool {
        let contigs = match (&self.contigs, &other.contigs) {
            (Some(mine), Some(theirs)) => Arc::ptr_eq(mine, theirs),
            (mine, theirs) => mine.is_none() && theirs.is_none(),
        };
        self.function.name == other.function.name && contigs
    }
}

impl Eq for Call {}

impl Hash for Call {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.function.name.hash(state);
    }
}

impl ScalarUDFImpl for Call {
    fn name(&self) -> &str {
        self.function.name
    }

    fn aliases(&self) -> &[String] {
        &self.aliases
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.function.returns.clone())
    }

    fn coerce_types(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        let fits = |form: &[Parameter]| -> Option<Vec<DataType>> {
            let last = *form.last()?;
            let many = self.function.variadic && given.len() > form.len();
            let expected = form
                .iter()
                .copied()
                .chain(std::iter::repeat_n(last, if many { given.len() - form.len() } else { 0 }));
            let expected: Vec<_> = expected.collect();
            (expected.len() == given.len()).then(|| {
                expected.iter().zip(given).map(|(parameter, given)| parameter.coerce(given)).collect()
            })?
        };
        match self.function.forms.iter().find_map(|form| fits(form)) {
            Some(types) => Ok(types),
            None => {
                let given: Vec<_> = given.iter().map(type_name).collect();
                plan_err!(
                    "`{}` is called as {}, not with ({})",
                    self.function.name,
                    forms_with_types(self.function).join(" or "),
                    given.join(", ")
                )
            }
        }
    }

    /// Leaves only the wanted fields of `tags`, so that a scan reads no others. Without any, the call stays as it is:
    /// files that are read directly tell their tags only to a query that reads some.
    fn simplify(&self, mut args: Vec<Expr>, info: &SimplifyContext) -> Result<ExprSimplifyResult> {
        let wanted = self.function.required_tags(args.len());
        let Some((tags, wanted)) = wanted.and_then(|(index, wanted)| Some((args.get_mut(index)?, wanted)))
        else {
            return Ok(ExprSimplifyResult::Original(args));
        };
        if let Expr::Column(_) = tags
            && let DataType::Struct(fields) = info.get_data_type(tags)?
        {
            let is_wanted = |name: &&String| name.split(':').next().is_some_and(|key| wanted.contains(&key));
            let names = fields.iter().map(|field| field.name()).filter(is_wanted);
            let fields: Vec<Expr> =
                names.flat_map(|name| [lit(name), get_field(tags.clone(), name.as_str())]).collect();
            if !fields.is_empty() {
                *tags = named_struct(fields);
                let func = Arc::new(ScalarUDF::new_from_impl(self.clone()));
                let call = Expr::ScalarFunction(ScalarFunction { func, args });
                return Ok(ExprSimplifyResult::Simplified(call));
            }
        }
        Ok(ExprSimplifyResult::Original(args))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (contigs, references) = (self.contigs.as_deref(), self.references.as_deref());
        let arguments = Arguments {
            values: &args.args,
            rows: args.number_rows,
            contigs,
            references,
            has_warned: Cell::new(false),
            warnings: Warnings::from_options(&args.config_options),
        };
        Ok(ColumnarValue::Array((self.function.evaluate)(&arguments)?))
    }
}
