//! Query warnings: valid GQL that probably does not compute what its author meant.

use std::{
    any::Any,
    collections::{BTreeMap, HashMap},
    fmt,
    str::FromStr,
    sync::Arc,
};

use datafusion::common::{
    DataFusionError, Result,
    config::{ConfigEntry, ConfigExtension, ConfigField, ConfigOptions, ExtensionOptions, Visit},
    config_datafusion_err, config_err,
};
use genomdb_grammar::Span;
use parking_lot::Mutex;

/// The most warnings with one code that a statement reports, besides those with a count.
const PER_CODE_MAX: usize = 5;

/// The kind of a warning; `docs/reference/warnings.md` describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum WarningCode {
    /// `/` on integers drops the fraction.
    IntegerDivision,
    /// `^` is XOR.
    XorOperator,
    /// Only the first value of an attribute is used.
    RepeatedAttribute,
    /// Numbers in an attribute are ordered as strings.
    StringOrder,
    /// A string function gets a list.
    ListAsString,
    /// Samples of different sources are never in one row.
    SeparateSources,
    /// The table has no sample of that name.
    UnknownSample,
    /// A contig was matched under another name.
    ContigAlias,
    /// Contig names do not match.
    ContigNames,
    /// Two tables give one contig different lengths.
    ContigLengths,
    /// Sources give an INFO or FORMAT field different types.
    FieldTypes,
    /// A field cannot be split by allele.
    FieldLength,
    /// A file that is queried directly departs from its specification.
    FileFormat,
    /// A list is indexed with 0.
    ZeroIndex,
    /// Two columns differ only in the case of their names.
    ColumnCase,
    /// A file cannot hold a column or a row of its query.
    NotWritten,
    /// A cohort takes samples without a record for no-calls, and the query did not say so.
    AbsentCalls,
    /// A cast to an integer drops the fraction.
    CastTruncates,
    /// A descending order puts NULL first.
    NullsFirst,
    /// PIVOT has no column for NULL.
    PivotNulls,
    /// `length(alt)` counts alleles.
    AlleleCount,
    /// `&` next to a shift, without parentheses.
    ShiftPrecedence,
    /// A random query in WITH runs once for each use.
    RepeatedRandom,
    /// A condition on `source` cannot be applied to the list of samples.
    UnfilteredSamples,
    /// An analysis could not evaluate some of its input.
    SkippedInput,
    /// An analysis had to assume something about its input.
    AssumedInput,
    /// The sex chromosomes or their pseudoautosomal regions are not known.
    UnclearKaryotype,
    /// A value may belong to another ALT of its record.
    OtherAllele,
    /// Rows of a signal are counted, whatever their values.
    IgnoredScore,
    /// A function does not follow features across the origin of a circular contig.
    CircularContig,
    /// A subquery after IN returns a column of the outer query.
    OuterColumn,
    /// A value is compared with one of its spellings, or with the sign that a file has for NULL.
    FileSpelling,
    /// An aggregate takes the rows of `depth` for the bases of a region.
    DepthRows,
    /// NOT drops the rows that lack a compared field.
    NegatedField,
    /// A list of tables lacks an attached dataset that cannot be read.
    MissingAttachment,
}

impl WarningCode {
    /// Every code with its name.
    pub const ALL: &[(Self, &str)] = &[
        (Self::IntegerDivision, "integer_division"),
        (Self::XorOperator, "xor_operator"),
        (Self::RepeatedAttribute, "repeated_attribute"),
        (Self::StringOrder, "string_order"),
        (Self::ListAsString, "list_as_string"),
        (Self::SeparateSources, "separate_sources"),
        (Self::UnknownSample, "unknown_sample"),
        (Self::ContigAlias, "contig_alias"),
        (Self::ContigNames, "contig_names"),
        (Self::ContigLengths, "contig_lengths"),
        (Self::FieldTypes, "field_types"),
        (Self::FieldLength, "field_length"),
        (Self::FileFormat, "file_format"),
        (Self::ZeroIndex, "zero_index"),
        (Self::ColumnCase, "column_case"),
        (Self::NotWritten, "not_written"),
        (Self::AbsentCalls, "absent_calls"),
        (Self::CastTruncates, "cast_truncates"),
        (Self::NullsFirst, "nulls_first"),
        (Self::PivotNulls, "pivot_nulls"),
        (Self::AlleleCount, "allele_count"),
        (Self::ShiftPrecedence, "shift_precedence"),
        (Self::RepeatedRandom, "repeated_random"),
        (Self::UnfilteredSamples, "unfiltered_samples"),
        (Self::SkippedInput, "skipped_input"),
        (Self::AssumedInput, "assumed_input"),
        (Self::UnclearKaryotype, "unclear_karyotype"),
        (Self::OtherAllele, "other_allele"),
        (Self::IgnoredScore, "ignored_score"),
        (Self::CircularContig, "circular_contig"),
        (Self::OuterColumn, "outer_column"),
        (Self::FileSpelling, "file_spelling"),
        (Self::DepthRows, "depth_rows"),
        (Self::NegatedField, "negated_field"),
        (Self::MissingAttachment, "missing_attachment"),
    ];

    /// Returns the name that messages and `query.warnings` use.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(code, _)| *code == self).map_or("", |(_, name)| name)
    }
}

/// One warning; it is the error of its statement where `query.warnings` says so.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message} [{}]", code.name())]
#[non_exhaustive]
pub struct Warning {
    /// The kind.
    pub code: WarningCode,
    /// The finding.
    pub message: String,
    /// The correct spelling, or another remedy.
    pub hint: Option<String>,
    /// The span in the statement's text; `None` if the cause is in a view or a file.
    pub span: Option<Span>,
    /// The number of the calls or rows concerned, with which the message then ends.
    pub count: Option<u64>,
}

impl Warning {
    /// Creates a warning without a hint or a span.
    pub fn new(code: WarningCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), hint: None, span: None, count: None }
    }

    /// Adds the remedy.
    #[must_use]
    pub fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Sets the count. [`Warnings`] adds up those of one finding.
    #[must_use]
    pub fn with_count(self, count: u64) -> Self {
        Self { message: format!("{}: {count}", self.finding()), count: Some(count), ..self }
    }

    /// Returns the message without the count.
    pub fn finding(&self) -> &str {
        self.count.and(self.message.rsplit_once(": ")).map_or(&self.message, |(finding, _)| finding)
    }

    pub(crate) fn at(self, span: Option<Span>) -> Self {
        Self { span, ..self }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Level {
    Off,
    #[default]
    On,
    Error,
}

impl Level {
    const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::On => "on",
            Self::Error => "error",
        }
    }

    fn parse(text: &str) -> Result<Self> {
        let level = [Self::Off, Self::On, Self::Error].into_iter().find(|level| level.name() == text.trim());
        level.ok_or_else(|| {
            config_datafusion_err!(
                "invalid warning level `{text}`; use on, off or error, or a list such as 'error,contig_alias=off'"
            )
        })
    }
}

/// The setting `query.warnings`: a level for all warnings, and exceptions by code.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WarningLevels {
    all: Level,
    exceptions: BTreeMap<WarningCode, Level>,
}

impl WarningLevels {
    /// Returns a warning, unless it is turned off.
    ///
    /// # Errors
    ///
    /// If its level is `error`. The error has no count: the statement ends before all rows are counted.
    pub fn apply(&self, warning: Warning) -> Result<Option<Warning>> {
        match self.exceptions.get(&warning.code).unwrap_or(&self.all) {
            Level::Error => {
                let message = warning.finding().to_owned();
                Err(DataFusionError::External(Box::new(Warning { message, count: None, ..warning })))
            }
            Level::On => Ok(Some(warning)),
            Level::Off => Ok(None),
        }
    }
}

impl FromStr for WarningLevels {
    type Err = DataFusionError;

    fn from_str(text: &str) -> Result<Self> {
        let mut levels = Self::default();
        for item in text.to_ascii_lowercase().split(',') {
            let Some((name, level)) = item.split_once('=') else {
                levels.all = Level::parse(item)?;
                continue;
            };
            let Some((code, _)) = WarningCode::ALL.iter().find(|(_, known)| *known == name.trim()) else {
                let names: Vec<_> = WarningCode::ALL.iter().map(|(_, name)| *name).collect();
                return config_err!("unknown warning `{}`; the codes are {}", name.trim(), names.join(", "));
            };
            levels.exceptions.insert(*code, Level::parse(level)?);
        }
        Ok(levels)
    }
}

impl fmt::Display for WarningLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.all.name())?;
        self.exceptions.iter().try_for_each(|(code, level)| write!(f, ",{}={}", code.name(), level.name()))
    }
}

impl ConfigField for WarningLevels {
    fn visit<V: Visit>(&self, visitor: &mut V, key: &str, description: &'static str) {
        visitor.some(key, self, description);
    }

    fn set(&mut self, _: &str, value: &str) -> Result<()> {
        *self = value.parse()?;
        Ok(())
    }
}

/// The warnings of one statement; clones share them.
///
/// Some warnings depend on the data. For these the planner leaves a *watch* with the span, and the function that
/// sees the data reports the warning while the query runs.
#[derive(Clone, Debug, Default)]
pub struct Warnings(Arc<Mutex<Collected>>);

#[derive(Clone, Debug, Default)]
struct Collected {
    levels: WarningLevels,
    reported: Vec<Warning>,
    /// Spans by code and subject, such as an attribute; the empty subject stands for any.
    watches: HashMap<(WarningCode, String), Option<Span>>,
}

impl Warnings {
    /// Returns the warnings of the run that has these settings; outside a run, a list that nobody reads.
    pub fn from_options(options: &ConfigOptions) -> Self {
        options.extensions.get::<Self>().cloned().unwrap_or_default()
    }

    /// Returns the warnings so far.
    pub fn to_vec(&self) -> Vec<Warning> {
        self.0.lock().reported.clone()
    }

    /// Forgets the warnings so far, for a statement that begins again.
    pub fn clear(&self) {
        self.0.lock().reported.clear();
    }

    /// Adds a warning, unless it is silenced or known.
    ///
    /// # Errors
    ///
    /// The warning itself, if its level is `error`.
    pub fn report(&self, mut warning: Warning) -> Result<()> {
        let Collected { levels, reported, watches } = &mut *self.0.lock();
        let counted =
            reported.iter_mut().find(|known| known.count.is_some() && known.finding() == warning.finding());
        match (warning.count, counted) {
            (Some(0), _) => return Ok(()),
            (Some(more), Some(known)) => {
                *known = known.clone().with_count(known.count.unwrap_or(0) + more);
                return Ok(());
            }
            _ => {}
        }
        let same_code = || reported.iter().filter(|known| known.code == warning.code);
        let is_same = |known: &Warning| {
            known.message == warning.message && (known.span == warning.span || warning.span.is_none())
        };
        let is_new =
            warning.count.is_some() || !same_code().any(is_same) && same_code().count() < PER_CODE_MAX;
        warning.span = warning.span.or_else(|| *watches.get(&(warning.code, String::new()))?);
        reported.extend(levels.apply(warning)?.filter(|_| is_new));
        Ok(())
    }

    pub(crate) fn report_some(&self, warning: Option<Warning>) -> Result<()> {
        warning.map_or(Ok(()), |warning| self.report(warning))
    }

    /// Puts the warnings so far into the order of their causes in the statement.
    pub(crate) fn sorted(self) -> Self {
        self.0
            .lock()
            .reported
            .sort_by_key(|warning| warning.span.map_or(usize::MAX, |span| span.range().start));
        self
    }

    /// Adds to the count of the input that an analysis could not evaluate for one reason.
    ///
    /// # Errors
    ///
    /// As [`Warnings::report`].
    pub fn skipped(&self, finding: &str, count: u64, hint: Option<&str>) -> Result<()> {
        if count == 0 {
            return Ok(());
        }
        self.report(
            Warning { hint: hint.map(str::to_owned), ..Warning::new(WarningCode::SkippedInput, finding) }
                .with_count(count),
        )
    }

    /// Takes over the warnings and watches of a plan; `levels` apply to them and to all later ones.
    ///
    /// # Errors
    ///
    /// The first warning whose level is `error`.
    pub fn adopt(&self, planned: &Self, levels: &WarningLevels) -> Result<()> {
        let planned = planned.0.lock().clone();
        self.0.lock().levels = levels.clone();
        self.0.lock().watches.extend(planned.watches);
        planned.reported.into_iter().try_for_each(|warning| self.report(warning))
    }

    /// Leaves a watch; the first span for a code and subject stays.
    pub(crate) fn watch(&self, code: WarningCode, subject: &str, span: Option<Span>) {
        let mut collected = self.0.lock();
        let known = collected.watches.entry((code, subject.to_owned())).or_default();
        *known = known.or(span);
    }

    /// Whether the statement has a part that may cause a warning of this code, once the data is seen.
    pub fn watches(&self, code: WarningCode) -> bool {
        self.watched(code, "").is_some()
    }

    /// Returns the span of a watch; `None` if there is no such watch.
    pub(crate) fn watched(&self, code: WarningCode, subject: &str) -> Option<Option<Span>> {
        self.0.lock().watches.get(&(code, subject.to_owned())).copied()
    }
}

/// Lets a value travel in the settings of a run, since functions see nothing else of it.
#[doc(hidden)]
#[macro_export]
macro_rules! run_value {
    ($type:ty, $prefix:literal) => {
        impl ConfigExtension for $type {
            const PREFIX: &'static str = $prefix;
        }

        impl ExtensionOptions for $type {
            fn as_any(&self) -> &dyn Any {
                self
            }

            fn as_any_mut(&mut self) -> &mut dyn Any {
                self
            }

            fn cloned(&self) -> Box<dyn ExtensionOptions> {
                Box::new(self.clone())
            }

            fn set(&mut self, key: &str, _: &str) -> Result<()> {
                config_err!("unknown setting `{}.{key}`", $prefix)
            }

            fn entries(&self) -> Vec<ConfigEntry> {
                Vec::new()
            }
        }
    };
}

run_value!(Warnings, "warnings");
