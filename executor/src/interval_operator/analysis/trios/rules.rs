//! The rules of inheritance, at any ploidy.

use genomdb_genome::variant::Inheritance;
use genomdb_planner::table_functions::TrioTest;

/// The alleles of a call; `None` if one is missing.
pub(super) type Alleles<'a> = Option<&'a [i64]>;

/// The reason why the calls of a trio decide nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Undecided {
    Missing,
    Ploidy,
}

/// Returns the only parent, 0 for the father, from whom a child has a position.
pub(super) fn only_parent(
    inheritance: Inheritance,
    child: &[i64],
    (has_one_x, is_zw): (bool, bool),
) -> Option<usize> {
    // A heterozygous call cannot be that of one chromosome.
    let is_single =
        || child.len() == 1 || has_one_x && child.iter().all(|allele| Some(allele) == child.first());
    match inheritance {
        Inheritance::X if is_single() => Some(usize::from(!is_zw)),
        Inheritance::Y => Some(usize::from(is_zw)),
        Inheritance::Mitochondrial => Some(1),
        _ => None,
    }
}

/// Returns a row for each finding, with the parent of an inherited allele. `parents` are the father and the mother, or
/// the only one that counts; `is_change` tells an ALT from REF, `*` and `<NON_REF>`.
pub(super) fn findings(
    test: TrioTest,
    child: &[i64],
    parents: &[Alleles<'_>],
    is_change: impl Fn(&&i64) -> bool,
) -> Result<Vec<Option<&'static str>>, Undecided> {
    let has = |parent: &Alleles<'_>, allele| parent.is_some_and(|alleles| alleles.contains(allele));
    let (mut changes, is_known) = (child.iter().filter(is_change), parents.iter().all(Option::is_some));
    let found = match (test, parents) {
        (TrioTest::MendelError, _) if is_error(child, parents)? => return Ok(vec![None]),
        (TrioTest::MendelError, _) => Vec::new(),
        (TrioTest::DeNovo, _) if changes.any(|allele| !parents.iter().any(|parent| has(parent, allele))) => {
            vec![None]
        }
        (TrioTest::Inherited, [father, mother])
            if child.iter().any(|allele| Some(allele) != child.first()) =>
        {
            let own = changes.filter(|allele| has(father, allele) != has(mother, allele));
            own.map(|allele| Some(if has(father, allele) { "father" } else { "mother" })).collect()
        }
        _ => return Ok(Vec::new()),
    };
    if is_known { Ok(found) } else { Err(Undecided::Missing) }
}

/// Whether no gametes of the parents give the child. A gamete has half of its parent's chromosomes, rounded either way,
/// and by double reduction may have an allele more often than the parent does.
fn is_error(child: &[i64], parents: &[Alleles<'_>]) -> Result<bool, Undecided> {
    let lacks = |parent: &Alleles<'_>, allele: &i64| parent.is_some_and(|alleles| !alleles.contains(allele));
    if child.iter().any(|allele| parents.iter().all(|parent| lacks(parent, allele))) {
        return Ok(true);
    }
    let ([father, mother], ploidy @ 2..) = (parents, child.len()) else { return Ok(false) };
    let may_give =
        |parent: &Alleles<'_>, size: usize| parent.is_none_or(|own| (2 * size).abs_diff(own.len()) <= 1);
    let mut paternal =
        (1..ploidy).filter(|size| may_give(father, *size) && may_give(mother, ploidy - size)).peekable();
    paternal.peek().ok_or(Undecided::Ploidy)?;
    let [of_mother, of_father] =
        [father, mother].map(|other| child.iter().filter(|allele| lacks(other, allele)).count());
    Ok(!paternal.any(|size| of_father <= size && of_mother <= ploidy - size))
}
