//! "Did you mean …?"

/// Finds the candidate that is most likely meant by a misspelt name, if one is near enough.
///
/// Case is ignored. Swapped neighbours count as one mistake. Of equally near candidates the first wins.
pub fn suggest<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let lowercase = |text: &str| String::from_iter(text.chars().flat_map(char::to_lowercase));
    let name = lowercase(name);
    let length = name.chars().count();
    // A third of the characters may differ; in a short name, one.
    let most = (length / 3).max(1);
    if length > NAME_CHARACTERS_MAX {
        return None;
    }
    let mut best: Option<(usize, &str)> = None;
    for candidate in candidates {
        let other = lowercase(candidate);
        let other_length = other.chars().count();
        if other_length.abs_diff(length) > most {
            continue;
        }
        let distance = strsim::osa_distance(&name, &other);
        let near = distance <= most && distance < length.max(other_length);
        if near && best.is_none_or(|(found, _)| distance < found) {
            best = Some((distance, candidate));
        }
    }
    best.map(|(_, candidate)| candidate)
}

/// The longest name that is compared: the cost grows with the product of both lengths.
const NAME_CHARACTERS_MAX: usize = 200;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_suggested() {
        let columns = ["mapq", "flag", "qname", "chrom", "mate_chrom", "start", "end"];
        let check = |name, want: Option<&str>| assert_eq!(suggest(name, columns), want, "{name}");
        check("mapp", Some("mapq"));
        check("MAPQ", Some("mapq"));
        check("falg", Some("flag"));
        check("crhom", Some("chrom"));
        check("matechrom", Some("mate_chrom"));
        check("x", None);
        check("sequence", None);
        check("", None);
    }
}
