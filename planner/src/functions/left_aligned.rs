//! Records of variants as far left as they can stand: what `normalize(t, reference => 'r')` makes of them.

use std::{
    hash::{Hash, Hasher},
    sync::{Arc, LazyLock},
};

use arrow::{
    array::{Array, ArrayRef, AsArray, Int64Array, ListBuilder, StringBuilder, StructArray},
    compute::cast,
    datatypes::{DataType, Field, Fields, Int64Type},
};
use datafusion::{
    common::{Result, exec_err},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility},
};
use genomdb_genome::variant::{AlleleKind, left_align};

use crate::{Place, References};

/// The function's name; no user sees it.
pub(crate) const LEFT_ALIGNED: &str = "left_aligned";

/// The letters of a reference that are read at a time.
const WINDOW: i64 = 256;

/// The fields of a record that may change.
static RECORD: LazyLock<Fields> = LazyLock::new(|| {
    let number = |name: &str| Field::new(name, DataType::Int64, true);
    let alleles = DataType::List(Arc::new(Field::new_list_field(DataType::Utf8, true)));
    Fields::from(vec![
        number("start"),
        number("end"),
        number("pos"),
        Field::new("ref", DataType::Utf8, true),
        Field::new("alt", alleles, true),
    ])
});

/// The function `left_aligned(reference, chrom, start, end, ref, alt)`.
#[derive(Debug)]
struct LeftAligned {
    references: Arc<dyn References>,
    signature: Signature,
}

/// Returns the function, if `name` is its name, for these references.
pub(crate) fn function(
    name: &str,
    references: impl FnOnce() -> Option<Arc<dyn References>>,
) -> Option<Arc<ScalarUDF>> {
    let references = if name == LEFT_ALIGNED { references()? } else { return None };
    let signature = Signature::any(6, Volatility::Immutable);
    Some(Arc::new(ScalarUDF::new_from_impl(LeftAligned { references, signature })))
}

// A query has one set of references.
impl PartialEq for LeftAligned {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for LeftAligned {}

impl Hash for LeftAligned {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl ScalarUDFImpl for LeftAligned {
    fn name(&self) -> &str {
        LEFT_ALIGNED
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Struct(RECORD.clone()))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let arrays = ColumnarValue::values_to_arrays(&args.args)?;
        let [reference, chroms, starts, ends, references, alleles] = arrays.as_slice() else {
            return exec_err!("`{LEFT_ALIGNED}` takes six arguments");
        };
        let text = |array: &ArrayRef| {
            Ok::<_, arrow::error::ArrowError>(cast(array, &DataType::Utf8)?.as_string::<i32>().clone())
        };
        let (names, chroms, references) = (text(reference)?, text(chroms)?, text(references)?);
        let (starts, ends) = (starts.as_primitive::<Int64Type>(), ends.as_primitive::<Int64Type>());
        let Some(lists) = alleles.as_list_opt::<i32>() else { return exec_err!("alleles must be a list") };
        let mut letters = Bases { references: self.references.as_ref(), window: None };
        let mut made = Records::default();
        for row in 0..starts.len() {
            let texts = lists.is_valid(row).then(|| lists.value(row));
            let texts = texts.as_ref().and_then(|texts| texts.as_string_opt::<i32>());
            let alleles: Vec<Option<&str>> = texts.map(|texts| texts.iter().collect()).unwrap_or_default();
            let is_known = [&references, &chroms, &names].iter().all(|texts| texts.is_valid(row));
            let locus = (starts.is_valid(row) && is_known).then(|| Locus {
                reference: names.value(row),
                chrom: chroms.value(row),
                start: starts.value(row),
            });
            let record = match locus {
                Some(locus) => aligned(&locus, references.value(row), &alleles, &mut letters)?,
                None => None,
            };
            match record {
                Some((start, alleles)) => made.push_anew(start, &alleles),
                None => {
                    let reference = references.is_valid(row).then(|| references.value(row));
                    let start = starts.is_valid(row).then(|| starts.value(row));
                    let end = ends.is_valid(row).then(|| ends.value(row));
                    made.push((start, end, reference), texts.is_some().then_some(alleles.as_slice()));
                }
            }
        }
        Ok(ColumnarValue::Array(Arc::new(made.finish()?)))
    }
}

/// The locus of a record in a reference.
struct Locus<'a> {
    reference: &'a str,
    chrom: &'a str,
    start: i64,
}

/// Returns a record's new start and alleles; `None` if it stays, as one without bases does.
fn aligned(
    locus: &Locus<'_>,
    reference: &str,
    alleles: &[Option<&str>],
    letters: &mut Bases<'_>,
) -> Result<Option<(i64, Vec<Vec<u8>>)>> {
    letters.check(locus, reference)?;
    let has_bases =
        |allele: &Option<&str>| allele.is_some_and(|allele| AlleleKind::of(reference, allele).has_bases());
    if alleles.is_empty() || !alleles.iter().all(has_bases) {
        return Ok(None);
    }
    let all = std::iter::once(reference).chain(alleles.iter().flatten().copied());
    let mut all: Vec<Vec<u8>> = all.map(|allele| allele.to_ascii_uppercase().into_bytes()).collect();
    let start = left_align(locus.start, &mut all, |position| letters.before(locus, position))?;
    Ok(Some((start, all)))
}

/// The letters of references, of which the last ones read are kept.
struct Bases<'a> {
    references: &'a dyn References,
    /// Bases, and the position of the first.
    window: Option<(i64, String)>,
}

impl Bases<'_> {
    fn read(&self, locus: &Locus<'_>, start: i64, end: i64) -> Result<String> {
        let letters = Place::Bases { chrom: locus.chrom, start, end };
        Ok(self.references.letters(locus.reference, letters)?.to_ascii_uppercase())
    }

    /// Fails if a record names other bases than its reference has.
    fn check(&mut self, locus: &Locus<'_>, bases: &str) -> Result<()> {
        // The next letters to the left are those of another record.
        self.window = None;
        let found = self.read(locus, locus.start, locus.start.saturating_add(bases.len() as i64))?;
        if found.eq_ignore_ascii_case(bases) {
            return Ok(());
        }
        exec_err!(
            "{}:{}: REF is {bases}, but `{}` has {found} there",
            locus.chrom,
            locus.start.saturating_add(1),
            locus.reference
        )
    }

    /// Returns the letter before a position.
    fn before(&mut self, locus: &Locus<'_>, position: i64) -> Result<Option<u8>> {
        let wanted = position - 1;
        if wanted < 0 {
            return Ok(None);
        }
        let known = self.window.as_ref().and_then(|(start, letters)| {
            letters.as_bytes().get(usize::try_from(wanted - start).ok()?).copied()
        });
        if known.is_some() {
            return Ok(known);
        }
        let start = (position - WINDOW).max(0);
        let letters = self.read(locus, start, position)?;
        let last = letters.as_bytes().last().copied();
        self.window = Some((start, letters));
        Ok(last)
    }
}

/// Records that are being written.
#[derive(Default)]
struct Records {
    starts: Vec<Option<i64>>,
    ends: Vec<Option<i64>>,
    references: StringBuilder,
    alleles: ListBuilder<StringBuilder>,
}

impl Records {
    fn push(
        &mut self,
        (start, end, reference): (Option<i64>, Option<i64>, Option<&str>),
        alleles: Option<&[Option<&str>]>,
    ) {
        self.starts.push(start);
        self.ends.push(end);
        self.references.append_option(reference);
        alleles.into_iter().flatten().for_each(|allele| self.alleles.values().append_option(*allele));
        self.alleles.append(alleles.is_some());
    }

    /// Appends a record that covers the bases of its first allele.
    fn push_anew(&mut self, start: i64, alleles: &[Vec<u8>]) {
        let texts: Vec<_> = alleles.iter().map(|allele| String::from_utf8_lossy(allele)).collect();
        let Some((reference, others)) = texts.split_first() else { return };
        let others: Vec<_> = others.iter().map(|allele| Some(allele.as_ref())).collect();
        let end = start.saturating_add(reference.len() as i64);
        self.push((Some(start), Some(end), Some(reference)), Some(&others));
    }

    fn finish(mut self) -> Result<StructArray> {
        let positions = self.starts.iter().map(|start| start.map(|start| start.saturating_add(1)));
        let arrays: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(self.starts.clone())),
            Arc::new(Int64Array::from(self.ends)),
            Arc::new(positions.collect::<Int64Array>()),
            Arc::new(self.references.finish()),
            Arc::new(self.alleles.finish()),
        ];
        Ok(StructArray::try_new(RECORD.clone(), arrays, None)?)
    }
}
