//! The types of the parts of an annotation, which no header declares. They follow from the words in their names.

use arrow::datatypes::DataType;

/// The words, in lower case, of scores, frequencies and counts.
#[rustfmt::skip]
const NUMBERS: &[&str] = &[
    "ac", "af", "an", "faf", "freq", "frequency", "maf", "nhomalt", "nhet", "nhom",
    "phred", "prob", "probability", "raw", "percentile", "pathogenicity",
    "bstatistic", "gerp", "loeuf", "loftool", "logodds", "maxentscan", "phastcons", "phylop", "pli",
];

/// The scores that VEP's plugins name after their method alone.
const METHODS: &[&str] =
    &["blosum62", "cadd", "clinpred", "mpc", "mtr", "phaplo", "primateai", "ptriplo", "revel"];

/// The last words of the labels that accompany a number, as in `MAX_AF_POPS` and `BayesDel_addAF_pred`.
#[rustfmt::skip]
const LABELS: &[&str] = &[
    "anc", "ancestry", "class", "filter", "flag", "id", "label", "name", "pop", "pops", "population", "pred",
    "prediction", "seq", "source", "symbol", "transcript",
];

const INTEGERS: [&str; 6] = ["ALLELE_NUM", "DISTANCE", "Distance", "STRAND", "HGVS_OFFSET", "PICK"];

pub(super) fn type_of(name: &str) -> DataType {
    if INTEGERS.contains(&name) || name.starts_with("SpliceAI_pred_DP_") {
        return DataType::Int64;
    }
    let lower = name.to_ascii_lowercase();
    // The digits of `phyloP100way` and `faf95` tell versions apart.
    let words =
        || lower.split('_').filter_map(|word| word.split(|letter: char| letter.is_ascii_digit()).next());
    let is_number = words()
        .any(|word| NUMBERS.contains(&word) || word.ends_with("score") || word.ends_with("scores"))
        || METHODS.contains(&lower.as_str())
        || name.starts_with("SpliceAI_pred_DS_");
    // VEP writes `GMAF` and `EUR_MAF` with their allele, as `T:0.1`.
    let is_label = words().next_back().is_some_and(|last| LABELS.contains(&last)) || has_allele(name);
    if is_number && !is_label { DataType::Float64 } else { DataType::Utf8 }
}

fn has_allele(name: &str) -> bool {
    const POPULATIONS: [&str; 8] = ["AA", "AFR", "AMR", "ASN", "EA", "EAS", "EUR", "SAS"];
    name.strip_suffix("_MAF").is_some_and(|rest| POPULATIONS.contains(&rest) || rest.starts_with("ExAC"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scores_and_frequencies_are_numbers() {
        let check = |names: &str, expected: DataType| {
            names.split(' ').for_each(|name| assert_eq!(type_of(name), expected, "{name}"));
        };
        check(
            "AF CADD_PHRED CADD_RAW REVEL LoFtool am_pathogenicity MOTIF_SCORE_CHANGE ada_score",
            DataType::Float64,
        );
        check(
            "CADD_phred REVEL_rankscore gnomADg_AF_grpmax gnomAD_faf95 gnomAD_exomes_nhomalt",
            DataType::Float64,
        );
        check(
            "phyloP100way_vertebrate GERP_RS SiPhy_29way_logOdds BayesDel_addAF_score MaxEntScan_diff",
            DataType::Float64,
        );
        check(
            "MAX_AF_POPS BayesDel_addAF_pred SIFT PolyPhen am_class gnomADg_grpmax EUR_MAF Gene",
            DataType::Utf8,
        );
        check(
            "Protein_position SpliceAI_pred_SYMBOL FREQS MaxEntScan_ref_seq REVEL_transcript",
            DataType::Utf8,
        );
    }
}
