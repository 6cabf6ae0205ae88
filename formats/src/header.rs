//! The header of a file: its text, and what the reader needs of it. This file reads that of alignments (SAM v1 § 1.3).

mod line;

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
};

use genomdb_genome::{Contig, ContigId, Contigs, ContigsError, variant::VariantField};

use crate::{FormatError, RecordLocation, warning::Warnings};

use line::{Kind, Line, Names};

/// The header of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// The file's own lines, each ended by `\n`: those of alignments as `samtools view -H --no-PG` prints them.
    ///
    /// A BAM whose text has no `@SQ` line gets one for each of its binary reference sequences.
    pub text: Vec<u8>,
    /// The contigs, in order: `@SQ` lines of alignments.
    pub contigs: Contigs,
    /// The `@RG` lines, in order.
    pub read_groups: Vec<ReadGroup>,
    /// The samples whose calls appear in a VCF, in the order of their columns.
    pub samples: Vec<String>,
    /// The fields that a VCF defines.
    pub fields: Vec<VariantField>,
}

/// An `@RG` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadGroup {
    /// `ID`.
    pub id: String,
    /// `SM`, the sample.
    pub sample: Option<String>,
}

impl Header {
    /// Reads the text of a header.
    ///
    /// In a text that BAM or CRAM stores, bytes from the first NUL on are padding, and a last line without
    /// its `\n` gets one. A breach of the specification gives a warning, as long as each line begins with `@`.
    pub(crate) fn parse(
        file: &Arc<str>,
        mut text: Vec<u8>,
        warnings: &mut Warnings,
    ) -> Result<Self, FormatError> {
        if let Some(length) = memchr::memchr(0, &text) {
            text.truncate(length);
        }
        if text.last().is_some_and(|&last| last != b'\n') {
            text.push(b'\n');
        }
        let mut collected = Collected::default();
        let lines = text.strip_suffix(b"\n").unwrap_or_default().split(|&byte| byte == b'\n');
        for (number, line) in (1..).zip(lines.filter(|_| !text.is_empty())) {
            warnings.at(RecordLocation::Header(Some(number)));
            let error = |reason| FormatError::Header { file: file.clone(), line: Some(number), reason };
            collected.add(number, line, warnings).map_err(error)?;
        }
        collected.check_other_names(warnings).map_err(|(line, reason)| FormatError::Header {
            file: file.clone(),
            line: Some(line),
            reason,
        })?;
        let Collected { contigs, read_groups, .. } = collected;
        Ok(Self { text, contigs, read_groups, ..Self::default() })
    }

    /// Returns the contigs by their other names (`AN`); a name of two contigs means the first.
    pub(crate) fn other_names(&self) -> HashMap<Vec<u8>, ContigId> {
        let mut names = HashMap::new();
        let warnings = &mut Warnings::new(false);
        for line in self.text.split(|&byte| byte == b'\n').filter(|line| line.starts_with(b"@SQ")) {
            let contig =
                Line::parse(line, warnings).and_then(|line| line.contig(Names::Any, warnings)).ok().flatten();
            let Some(contig) = contig else { continue };
            let Some(id) = self.contigs.id(&contig.name) else { continue };
            for name in contig.other_names {
                names.entry(name.into_bytes()).or_insert(id);
            }
        }
        names
    }
}

/// The parts of a header that have been read.
#[derive(Default)]
struct Collected {
    contigs: Contigs,
    names: Names,
    read_groups: Vec<ReadGroup>,
    /// The line on which an `ID` of `@RG` or `@PG` first appeared.
    ids: HashMap<(Kind, Vec<u8>), u64>,
    /// `AN`: another name, its line, and the contig that it names.
    other_names: Vec<(String, u64, Arc<str>)>,
}

impl Collected {
    fn add(&mut self, number: u64, bytes: &[u8], warnings: &mut Warnings) -> Result<(), String> {
        let line = Line::parse(bytes, warnings)?;
        match line.kind {
            Kind::File => {
                if number > 1 {
                    warnings.forgive("@HD", || "@HD is not the first line".to_owned())?;
                }
                line.check_file(warnings)?;
                self.names = if line.is_before_1_6() { Names::Any } else { Names::Plain };
            }
            Kind::Contig => self.add_contig(number, &line, warnings)?,
            Kind::ReadGroup => {
                self.add_id(number, &line, warnings)?;
                line.check_read_group(warnings)?;
                let (id, sample) =
                    (line.text(b"ID", warnings)?.unwrap_or_default(), line.text(b"SM", warnings)?);
                // A CRAM names read groups by their numbers, so that those without an ID, or with a repeated
                // one, count too.
                self.read_groups.push(ReadGroup { id, sample });
            }
            Kind::Program => self.add_id(number, &line, warnings)?,
            Kind::Comment => {}
        }
        Ok(())
    }

    fn add_contig(&mut self, number: u64, line: &Line<'_>, warnings: &mut Warnings) -> Result<(), String> {
        let Some(found) = line.contig(self.names, warnings)? else { return Ok(()) };
        let name: Arc<str> = found.name.into();
        let names = found.other_names.into_iter().map(|other| (other, number, name.clone()));
        self.other_names.extend(names);
        let contig = Contig { name, length: found.length, md5: found.md5.map(Arc::from) };
        match self.contigs.push(contig) {
            // Of two contigs with the same name the first counts, as in htslib.
            Err(error @ ContigsError::Duplicate(_)) => {
                warnings.forgive("@SQ twice", || format!("@SQ: {error}"))
            }
            pushed => pushed.map(drop).map_err(|error| format!("@SQ: {error}")),
        }
    }

    fn add_id(&mut self, number: u64, line: &Line<'_>, warnings: &mut Warnings) -> Result<(), String> {
        let code = line.kind.code();
        let Some(id) = line.value(b"ID") else {
            return warnings.forgive("no ID", || format!("{code} has no ID"));
        };
        match self.ids.entry((line.kind, id.to_vec())) {
            Entry::Occupied(first) => warnings.forgive("an ID twice", || {
                format!("ID `{}` of {code} appears on line {} too", id.escape_ascii(), first.get())
            }),
            Entry::Vacant(free) => {
                free.insert(number);
                Ok(())
            }
        }
    }

    /// Another name must not be the name of another contig.
    fn check_other_names(&self, warnings: &mut Warnings) -> Result<(), (u64, String)> {
        let mut owners: HashMap<&str, &Arc<str>> = HashMap::new();
        for (name, line, contig) in &self.other_names {
            let taken_by_name = self.contigs.id(name).is_some() && **contig != **name;
            let taken_by_other = owners.insert(name, contig).is_some_and(|owner| owner != contig);
            if taken_by_name || taken_by_other {
                warnings.at(RecordLocation::Header(Some(*line)));
                let reason = || format!("AN: `{name}` names another contig too");
                warnings.forgive("AN", reason).map_err(|reason| (*line, reason))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    fn check(text: &str, expected: Expect) {
        check_with(true, text, expected);
    }

    fn check_with(strict: bool, text: &str, expected: Expect) {
        let mut warnings = Warnings::new(strict);
        let found = match Header::parse(&"x".into(), text.as_bytes().to_vec(), &mut warnings) {
            Ok(header) => {
                let contigs: Vec<_> =
                    header.contigs.iter().map(|c| format!("{}:{}", c.name, c.length.unwrap_or(0))).collect();
                let groups: Vec<_> =
                    header.read_groups.iter().map(|g| format!("{}={:?}", g.id, g.sample)).collect();
                let bytes = header.text.len();
                let mut shown = format!("{} {} {bytes} bytes", contigs.join(","), groups.join(","));
                warnings.all().iter().for_each(|warning| shown.push_str(&format!("; {warning}")));
                shown
            }
            Err(error) => error.to_string(),
        };
        expected.assert_eq(&found);
    }

    #[test]
    fn reads_what_the_reader_needs() {
        check("", expect!["  0 bytes"]);
        check("@CO\n", expect!["  4 bytes"]);
        check("@SQ\tSN:chr1\tLN:7\tM5:0123456789abcdef0123456789abcdef", expect!["chr1:7  53 bytes"]);
        check("@RG\tID:a\tSM:s\n@RG\tID:b\n\0\0", expect![[r#" a=Some("s"),b=None 23 bytes"#]]);
        check("@SQ\tLN:99999999999\tSN:a*b,c\n", expect!["a*b,c:99999999999  28 bytes"]);
        check("@PG\tID:x\tCL:bwa -R @RG\tID:y\n", expect!["  28 bytes"]);
    }

    #[test]
    fn an_error_names_its_line() {
        check("\n@CO\n", expect!["x: header line 1: it is empty"]);
        check("@CO\n@HD\tVN:1.6\n", expect!["x: header line 2: @HD is not the first line"]);
        check("@XX\tID:1\n", expect!["x: header line 1: `@XX` is not @HD, @SQ, @RG, @PG or @CO"]);
        check("@HD\tVN:1.6\tSO:query\n", expect!["x: header line 1: SO: `query` is not a sort order"]);
        check(
            "@SQ\tSN:*\tLN:1\n",
            expect!["x: header line 1: SN: `*` is not a name of a reference sequence"],
        );
        check(
            "@HD\tVN:1.6\n@SQ\tSN:a(+)\tLN:1\n",
            expect!["x: header line 2: SN: `a(+)` is not a name of a reference sequence"],
        );
        check("@HD\tVN:1.4\n@SQ\tSN:a(+)\tLN:1\n", expect!["a(+):1  28 bytes"]);
        check("@SQ\tSN:a\tLN:0\n", expect!["x: header line 1: LN: `0` is not a length"]);
        check("@SQ\tSN:a\n", expect!["x: header line 1: @SQ has no LN"]);
        check("@SQ\tSN:a\tLN:1\tLN:2\n", expect!["x: header line 1: LN appears twice"]);
        check(
            "@SQ\tSN:a\tLN:1\n@SQ\tSN:a\tLN:1\n",
            expect!["x: header line 2: @SQ: contig `a` is listed twice"],
        );
        check(
            "@SQ\tSN:a\tLN:1\tAN:b\n@SQ\tSN:b\tLN:1\n",
            expect!["x: header line 1: AN: `b` names another contig too"],
        );
        check("@RG\tID:a\n@RG\tID:a\n", expect!["x: header line 2: ID `a` of @RG appears on line 1 too"]);
        check("@RG\tID:1\tDT:2020-23-06\n", expect!["x: header line 1: DT: `2020-23-06` is not a date"]);
        check("@RG ID:1\n", expect!["x: header line 1: `@RG ID:1` is not @HD, @SQ, @RG, @PG or @CO"]);
        check("@RG\tID\n", expect!["x: header line 1: `ID` is not of the form TAG:VALUE"]);
    }

    #[test]
    fn warnings_are_reported_once_for_each_kind() {
        let check = |text: &str, expected: Expect| check_with(false, text, expected);
        check(
            "@CO\n@HD\tVN:3.0.0\tSO:UNKNOWN\n",
            expect![
                "  28 bytes; header line 2: @HD is not the first line; header line 2: VN: `3.0.0` is not a version; header line 2: SO: `UNKNOWN` is not a sort order"
            ],
        );
        check(
            "@HD\tSO:coordinate\tSS:template-coordinate\n",
            expect![
                "  41 bytes; header line 1: @HD has no VN; header line 1: SS: `template-coordinate` is not a sub-sorting order"
            ],
        );
        check(
            "@RG\tID:a\tSM:s\n@RG\tID:a\tSM:t\n@PG\tID:x\n@PG\tID:x\n@PG\tPN:y\n",
            expect![[
                r#" a=Some("s"),a=Some("t") 55 bytes; header line 2: ID `a` of @RG appears on line 1 too (and once more); header line 5: @PG has no ID"#
            ]],
        );
        check(
            "@RG\tID:a\tSM:s\tDS:\tPL:x\tPL:y\tPI:350.5\tDT:2014-00-00\t\n",
            expect![[
                r#" a=Some("s") 52 bytes; header line 1: `DS:` is not of the form TAG:VALUE (and once more); header line 1: PL appears twice; header line 1: PI: `350.5` is not an insert size; header line 1: DT: `2014-00-00` is not a date"#
            ]],
        );
        check(
            "@SQ\tSN:a\tLN:1\tLN:2\tM5:0123456789ABCDEF0123456789ABCDEF\n",
            expect![
                "a:2  55 bytes; header line 1: LN appears twice; header line 1: M5: \
                 `0123456789ABCDEF0123456789ABCDEF` is not an MD5 in 32 lower-case hexadecimal digits"
            ],
        );
        check(
            "@SQ\tSN:a b\tLN:0\n@SQ\tLN:5\n@SQ\tSN:c\n@SQ\tSN:c\tLN:7\n",
            expect![
                "a b:0,c:0  48 bytes; header line 1: SN: `a b` is not a name of a reference sequence (and once more); header line 1: LN: `0` is not a length (and once more); header line 4: @SQ: contig `c` is listed twice"
            ],
        );
        check(
            "@XX\tanything\n@COno tab\n",
            expect!["  23 bytes; header line 1: `@XX` is not @HD, @SQ, @RG, @PG or @CO (and once more)"],
        );
        check(
            "no header line\n",
            expect!["x: header line 1: `no header line` is not @HD, @SQ, @RG, @PG or @CO"],
        );
    }

    #[test]
    fn other_names_lead_to_their_contig() {
        let text = b"@SQ\tSN:chr1\tLN:9\tAN:1,one\n@SQ\tSN:chr2\tLN:9\tAN:2,1\n".to_vec();
        let header = Header::parse(&"x".into(), text, &mut Warnings::new(false)).unwrap();
        let mut names: Vec<_> = header.other_names().into_iter().collect();
        names.sort();
        let found: Vec<_> = names.iter().map(|(name, id)| (name.as_slice(), id.0)).collect();
        assert_eq!(found, [(&b"1"[..], 0), (b"2", 1), (b"one", 0)]);
    }
}
