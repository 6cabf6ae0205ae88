//! The query functions of GQL: one list, which the session registers.

mod aligned_base;
pub(crate) mod attribute_access;
mod attributes;
mod base_mods;
mod blocks;
pub(crate) mod call;
pub(crate) mod checked;
mod cigar;
pub(crate) mod consequences;
mod contig;
mod date_diff;
mod dosages;
mod exact_tests;
mod feature_blocks;
mod flag;
mod frequencies;
mod genes;
mod genotype;
mod genotype_class;
mod genotype_counts;
mod identity;
pub(crate) mod internal;
mod interval;
pub(crate) mod list;
pub(crate) mod pattern;
mod percentile;
pub(crate) mod pick_samples;
pub(crate) mod pivot_cells;
mod printf;
mod protein;
mod quality;
mod quantile;
pub(crate) mod references;
mod regexp;
mod samples;
mod sequence;
mod soft_clips;
mod tags;
mod variant;

use std::sync::Arc;

use arrow::{
    array::ArrayRef,
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{Result, plan_err},
    logical_expr::{AggregateUDF, Expr, ScalarUDF, expr::ScalarFunction},
};

use self::call::Arguments;
use crate::packed_genotypes::{counts_type, packed_type};

#[expect(deprecated)]
pub use crate::compat::PLACE_OF_CONTIG;
pub(crate) use call::{Call, Knowledge};
pub use cigar::{Step, steps};
pub use contig::CONTIG_RANK;
pub(crate) use contig::NO_ORDER;
pub(crate) use feature_blocks::FEATURE_CIGAR;
pub(crate) use flag::test_of_flags;
pub use flag::{FlagTest, flag_test};
pub use genotype::{calls_of, counts_alleles};
pub(crate) use genotype::{has_genotypes, reads_codes};
pub use interval::parse_region;
pub use samples::sample_functions;
pub(crate) use samples::{
    KEEP_CALLS, MAP_CALLS, MASK_CALLS, SampleFunction, call_for_samples, takes_condition,
};
pub use sequence::reverse_complement;
pub(crate) use variant::{SINGLE_ALTS, VARIANT_KIND};

/// One query function: its names, parameters and purpose, with an example.
#[derive(Debug)]
pub struct Function {
    /// The name, in lower case.
    pub name: &'static str,
    /// Other names of the same function.
    pub aliases: &'static [&'static str],
    /// The parameters, one list for each form of the call.
    pub forms: &'static [&'static [Parameter]],
    /// Whether the last parameter may be given any number of times.
    pub variadic: bool,
    /// The type of its value.
    pub returns: DataType,
    /// The purpose, in one sentence.
    pub purpose: &'static str,
    /// A call, and its value.
    pub example: (&'static str, &'static str),
    evaluate: fn(&Arguments<'_>) -> Result<ArrayRef>,
}

impl Function {
    /// A function that is true or false, and has no other name.
    const fn test(
        forms: &'static [&'static [Parameter]],
        name: &'static str,
        purpose: &'static str,
        example: (&'static str, &'static str),
        evaluate: fn(&Arguments<'_>) -> Result<ArrayRef>,
    ) -> Self {
        let (aliases, variadic, returns): (&[&str], _, _) = (&[], false, DataType::Boolean);
        Self { name, aliases, forms, variadic, returns, purpose, example, evaluate }
    }
}

/// The meaning of a function's parameter, which decides the types that the parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parameter {
    /// A FLAG.
    Flag,
    /// Flags by number or by their names, as `'paired,proper_pair'`.
    Flags,
    /// A contig's name.
    Chrom,
    /// The name of a contig of a table of alignments.
    Contig,
    /// The name of a contig, of a table that may have no order of contigs.
    AnyContig,
    /// A 0-based position.
    Position,
    /// Text in region notation.
    Region,
    /// CIGAR text.
    Cigar,
    /// Codes of CIGAR operations.
    Letters,
    /// Bases.
    Seq,
    /// Qualities, as SAM writes them.
    Qual,
    /// A number of bases.
    Bases,
    /// The name of a reference.
    Reference,
    /// The column `genotypes` of a table of variants.
    Genotypes,
    /// The number of an allele: 0 for REF, 1 for the first of ALT.
    Allele,
    /// A row of a table of alignments, by the name of the table: the columns of the form without it.
    Read,
    /// The column `start`, or another 0-based position.
    Start,
    /// The column `end`, or another 0-based position after an interval.
    End,
    /// The column `pos`, or another 1-based position.
    Pos,
    /// The column `tags`, of which the function reads these.
    Tags(&'static [&'static str]),
    /// A base modification: its letter or its ChEBI number.
    Modification,
    /// A number from 0 to 1.
    Probability,
    /// The field GT of one call.
    Genotype,
    /// The bases of the reference.
    Ref,
    /// The other alleles, or one of them.
    Alt,
    /// One of the other alleles.
    OneAlt,
    /// A condition on the calls of a variant.
    Condition,
    /// The column `attributes` of a table of features.
    Attributes,
    /// The name of an attribute or a contig.
    Name,
    /// A number of things.
    Count,
    /// Any string.
    Text,
    /// A regular expression.
    Pattern,
    /// The number of a group of a regular expression; 0 is the whole match.
    Group,
    /// A format of `printf`.
    Format,
    /// A value of any type.
    Value,
}

impl Parameter {
    /// Returns the parameter's name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Flag => "flag",
            Self::Flags => "flags",
            Self::Chrom | Self::Contig | Self::AnyContig => "chrom",
            Self::Position => "position",
            Self::Region => "region",
            Self::Cigar => "cigar",
            Self::Letters => "operations",
            Self::Seq => "seq",
            Self::Qual => "qual",
            Self::Bases => "bases",
            Self::Reference => "reference",
            Self::Genotypes => "genotypes",
            Self::Allele => "allele",
            Self::Read => "read",
            Self::Start => "start",
            Self::End => "end",
            Self::Pos => "pos",
            Self::Tags(_) => "tags",
            Self::Modification => "modification",
            Self::Probability => "probability",
            Self::Genotype => "gt",
            Self::Ref => "ref",
            Self::Alt | Self::OneAlt => "alt",
            Self::Condition => "condition",
            Self::Attributes => "attributes",
            Self::Name => "name",
            Self::Count => "count",
            Self::Text => "text",
            Self::Pattern => "pattern",
            Self::Group => "group",
            Self::Format => "format",
            Self::Value => "value",
        }
    }

    /// Names the types that the parameter takes, as a query writes them.
    const fn types(self) -> &'static str {
        match self {
            Self::Flag
            | Self::Position
            | Self::Bases
            | Self::Allele
            | Self::Start
            | Self::End
            | Self::Count
            | Self::Group
            | Self::Pos => "BIGINT",
            Self::Value => "ANY",
            Self::Genotypes | Self::Attributes => "MAP",
            Self::Read => "TABLE",
            Self::Tags(_) => "STRUCT",
            Self::Probability => "DOUBLE",
            Self::Flags | Self::Modification | Self::Name => "TEXT or BIGINT",
            Self::Alt => "TEXT or ARRAY",
            Self::Condition => "BOOLEAN",
            Self::Chrom
            | Self::Contig
            | Self::AnyContig
            | Self::Region
            | Self::Cigar
            | Self::Letters
            | Self::Seq
            | Self::Qual
            | Self::Genotype
            | Self::Ref
            | Self::OneAlt
            | Self::Text
            | Self::Pattern
            | Self::Format
            | Self::Reference => "TEXT",
        }
    }

    /// Returns the type in which the function takes a value of `given`, `None` if it does not.
    fn coerce(self, given: &DataType) -> Option<DataType> {
        let text =
            matches!(given, DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View | DataType::Null)
                || matches!(given, DataType::Dictionary(_, value) if value.is_string());
        let integer = given.is_integer() || given.is_null();
        match self {
            Self::Flag => integer.then_some(DataType::UInt16),
            Self::Flags if given.is_integer() => Some(DataType::Int64),
            Self::Chrom | Self::Contig | Self::AnyContig
                if *given == genomdb_genome::schema::alignment::dictionary() =>
            {
                Some(given.clone())
            }
            Self::Flags
            | Self::Chrom
            | Self::Contig
            | Self::AnyContig
            | Self::Region
            | Self::Cigar
            | Self::Letters
            | Self::Seq
            | Self::Qual
            | Self::Genotype
            | Self::Ref
            | Self::OneAlt
            | Self::Text
            | Self::Pattern
            | Self::Format
            | Self::Reference => text.then_some(DataType::Utf8),
            Self::Position
            | Self::Bases
            | Self::Allele
            | Self::Start
            | Self::End
            | Self::Pos
            | Self::Group
            | Self::Count => integer.then_some(DataType::Int64),
            Self::Value => Some(given.clone()),
            // The lowering put the columns of the read there instead.
            Self::Read => None,
            Self::Tags(_) => matches!(given, DataType::Struct(_)).then(|| given.clone()),
            Self::Attributes => {
                crate::functions::attribute_access::is_string_map(given).then(|| given.clone())
            }
            Self::Modification | Self::Name => (text || integer).then_some(DataType::Utf8),
            Self::Probability => (given.is_numeric() || given.is_null()).then_some(DataType::Float64),
            // One allele is a list of one.
            Self::Alt => {
                let is_list = matches!(given, DataType::List(item) if item.data_type().is_string());
                (text || is_list)
                    .then(|| DataType::List(Arc::new(Field::new_list_field(DataType::Utf8, true))))
            }
            // Conditions are planned, not computed.
            Self::Condition => None,
            Self::Genotypes => (has_genotypes(given) || *given == packed_type() || *given == counts_type())
                .then(|| given.clone()),
        }
    }
}

impl Function {
    /// Returns the parameters that stand for columns of a read, in a call with its table and `arguments` in all;
    /// `None` if the function has no such call.
    pub(crate) fn columns_of_read(&self, arguments: usize) -> Option<&'static [Parameter]> {
        let is_short =
            |form: &&&[Parameter]| form.first() == Some(&Parameter::Read) && form.len() == arguments;
        let others = self.forms.iter().find(is_short)?.get(1..)?;
        let mut plain = self.forms.iter().filter(|form| form.first() != Some(&Parameter::Read));
        plain.find_map(|form| form.strip_suffix(others))
    }

    /// Returns the index of the argument that is `tags`, and the tags that the function reads.
    fn required_tags(&self, arguments: usize) -> Option<(usize, &'static [&'static str])> {
        let form = self.forms.iter().find(|form| form.len() == arguments)?;
        form.iter().enumerate().find_map(|(place, parameter)| match parameter {
            Parameter::Tags(wanted) => Some((place, *wanted)),
            _ => None,
        })
    }
}

/// Returns every function, sorted by name.
pub fn all() -> Vec<&'static Function> {
    let mut all: Vec<_> = scalar().chain(&*samples::FUNCTIONS).collect();
    all.sort_by_key(|function| function.name);
    all
}

/// Returns the functions whose value is computed from values.
fn scalar() -> impl Iterator<Item = &'static Function> {
    let groups = [
        flag::FUNCTIONS,
        cigar::FUNCTIONS,
        aligned_base::FUNCTIONS,
        &attributes::FUNCTIONS,
        &feature_blocks::FUNCTIONS,
        &genes::FUNCTIONS,
        &blocks::FUNCTIONS,
        &soft_clips::FUNCTIONS,
        &base_mods::FUNCTIONS,
        identity::FUNCTIONS,
        protein::FUNCTIONS,
        interval::FUNCTIONS,
        contig::FUNCTIONS,
        genotype::FUNCTIONS,
        genotype_class::FUNCTIONS,
        &*genotype_counts::FUNCTIONS,
        &*dosages::FUNCTIONS,
        exact_tests::FUNCTIONS,
        date_diff::FUNCTIONS,
        printf::FUNCTIONS,
        quality::FUNCTIONS,
        &*regexp::FUNCTIONS,
        sequence::FUNCTIONS,
        &sequence::FUNCTIONS_OF_LISTS,
        variant::FUNCTIONS,
    ];
    groups.into_iter().flatten()
}

/// Returns a function by its name or an alias.
pub fn find(name: &str) -> Option<&'static Function> {
    all().into_iter().find(|function| function.name == name || function.aliases.contains(&name))
}

/// Returns a call of a function of this list.
pub(crate) fn call(name: &str, arguments: Vec<Expr>) -> Result<Expr> {
    match find(name) {
        Some(function) => Ok(call_of(function, arguments)),
        None => plan_err!("unknown function `{name}`"),
    }
}

fn call_of(function: &'static Function, arguments: Vec<Expr>) -> Expr {
    let function = Arc::new(ScalarUDF::new_from_impl(Call::new(function)));
    Expr::ScalarFunction(ScalarFunction::new_udf(function, arguments))
}

/// Returns the rank of a contig in the order of its table; 0 for all contigs of a table without an order.
pub(crate) fn contig_rank(chrom: Expr) -> Expr {
    call_of(&contig::RANK, vec![chrom])
}

/// Returns the aggregates of GQL in the form in which DataFusion registers them.
pub fn aggregate_functions() -> Vec<Arc<AggregateUDF>> {
    frequencies::functions()
        .into_iter()
        .chain([percentile::function(), quantile::function()])
        .map(Arc::new)
        .collect()
}

/// Returns the functions of values in the form in which DataFusion registers them.
pub fn scalar_functions() -> Vec<Arc<ScalarUDF>> {
    scalar().map(|function| Arc::new(ScalarUDF::new_from_impl(Call::new(function)))).collect()
}

/// Returns how a function is called, each form once, as `bin(position, bases)`.
pub fn usage(function: &Function) -> String {
    let form = |form: &&[Parameter]| {
        let names: Vec<_> = form.iter().map(|parameter| parameter.name()).collect();
        format!("{}({}{})", function.name, names.join(", "), if function.variadic { ", …" } else { "" })
    };
    function.forms.iter().map(form).collect::<Vec<_>>().join(" or ")
}

/// Returns how a function is called with the types that it takes, as `bin(position BIGINT, bases BIGINT)`, each form
/// once.
pub fn forms_with_types(function: &Function) -> Vec<String> {
    let form = |form: &&[Parameter]| {
        let parameters: Vec<_> =
            form.iter().map(|parameter| format!("{} {}", parameter.name(), parameter.types())).collect();
        format!("{}({}{})", function.name, parameters.join(", "), if function.variadic { ", …" } else { "" })
    };
    function.forms.iter().map(form).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique() {
        let mut names: Vec<_> =
            all().iter().flat_map(|f| f.aliases.iter().copied().chain([f.name])).collect();
        names.sort_unstable();
        let count = names.len();
        names.dedup();
        assert_eq!(names.len(), count);
    }
}
