//! The names of genes that a spreadsheet has turned into dates.

/// Tells whether a spreadsheet may have made a date of a gene's name, as `1-Mar` of MARCH1 and `2-Sep` of SEPT2.
#[inline]
pub(super) fn is_gene_made_date(cell: &str) -> bool {
    matches!(
        cell.as_bytes(),
        [_, b'-', _, _, _] | [_, _, b'-', _, _, _] | [_, _, _, b'-', _] | [_, _, _, b'-', _, _]
    ) && is_day_and_month(cell)
}

fn is_day_and_month(cell: &str) -> bool {
    let Some((day, month)) = cell.split_once('-') else { return false };
    let is_day = |text: &str| matches!(text.parse::<u8>(), Ok(1..=31)) && text.len() <= 2;
    let is_month = |text: &str| matches!(text, "Mar" | "Sep" | "Dec" | "Oct" | "Apr" | "Feb" | "Nov");
    (is_day(day) && is_month(month)) || (is_month(day) && is_day(month))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn genes_that_became_dates_are_seen() {
        for (cell, expected) in
            [("1-Mar", true), ("Sep-02", true), ("MARCH1", false), ("HLA-A", false), ("40-Mar", false)]
        {
            assert_eq!(is_gene_made_date(cell), expected, "{cell}");
        }
    }
}
