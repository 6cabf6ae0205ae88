//! The encoder of the name tokenizer (CRAM codecs § 5): each name as its differences to the one before.

use std::collections::HashMap;

use super::{
    names::{
        CHAR, DELTA, DIFFERENCE, DIGITS, DUPLICATE, END, KINDS, MATCH, PADDED_DELTA, PADDED_DIGITS,
        PADDED_LENGTH, POSITIONS_MAX, STRING, TYPE,
    },
    rans_nx16_encoder::{Transforms, encode as encode_stream, put_uint7},
};

/// A part of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token<'a> {
    Text(&'a [u8]),
    /// A number, and how many digits it has if the first is a 0.
    Number {
        value: u32,
        width: Option<u8>,
    },
}

/// The streams of one position of the names.
type Position = [Vec<u8>; KINDS];

/// Encodes names that each end in NUL.
pub(in crate::cram) fn encode(bytes: &[u8]) -> Vec<u8> {
    let names =
        || bytes.split_inclusive(|&byte| byte == 0).map(|name| name.strip_suffix(&[0]).unwrap_or(name));
    let mut positions: Vec<Position> = vec![Position::default()];
    let mut known: HashMap<&[u8], u32> = HashMap::new();
    let (mut tokens, mut last) = (Vec::new(), Vec::new());
    let mut count = 0_u32;
    for name in names() {
        let before = known.insert(name, count);
        let (kind, distance) = match before {
            Some(before) => (DUPLICATE, count - before),
            None => (DIFFERENCE, u32::from(count > 0)),
        };
        put(&mut positions, 0, TYPE, &[kind]);
        put(&mut positions, 0, kind, &distance.to_le_bytes());
        count += 1;
        // The next name is compared with this one, whichever way it is stored.
        split(name, &mut tokens);
        if before.is_none() {
            put_tokens(&tokens, &last, &mut positions);
        }
        std::mem::swap(&mut tokens, &mut last);
    }
    let mut out = Vec::new();
    out.extend((bytes.len() as u32).to_le_bytes());
    out.extend(count.to_le_bytes());
    // The streams are encoded by rANS.
    out.push(0);
    positions.iter().for_each(|position| put_streams(position, &mut out));
    out
}

/// Appends bytes to a stream, and makes it if it is new.
fn put(positions: &mut Vec<Position>, position: usize, kind: u8, bytes: &[u8]) {
    if positions.len() <= position {
        positions.resize_with(position + 1, Position::default);
    }
    let stream = positions.get_mut(position).and_then(|position| position.get_mut(usize::from(kind)));
    stream.into_iter().for_each(|stream| stream.extend_from_slice(bytes));
}

/// Splits a name where letters, digits and other characters meet.
fn split<'a>(name: &'a [u8], tokens: &mut Vec<Token<'a>>) {
    // So many digits always fit 32 bits.
    const DIGITS_MAX: usize = 9;
    tokens.clear();
    let mut rest = name;
    while let Some(first) = rest.first() {
        // The first position has no token, and the last one is the end.
        let is_last = tokens.len() + 3 == POSITIONS_MAX;
        let same = |test: fn(&u8) -> bool| rest.iter().take_while(|byte| test(byte)).count();
        let length = match first {
            _ if is_last => rest.len(),
            b'0'..=b'9' => same(u8::is_ascii_digit).min(DIGITS_MAX),
            _ if first.is_ascii_alphabetic() => same(u8::is_ascii_alphabetic),
            _ => 1,
        };
        let (part, after) = rest.split_at(length);
        rest = after;
        tokens.push(if first.is_ascii_digit() && !is_last {
            let value = part.iter().fold(0, |value, digit| value * 10 + u32::from(digit - b'0'));
            // htslib prints a 0 without a width as nothing.
            let width = (*first == b'0').then_some(length as u8);
            Token::Number { value, width }
        } else {
            Token::Text(part)
        });
    }
}

/// Writes the tokens of a name, each by the one at the same position of the name before.
fn put_tokens(tokens: &[Token<'_>], last: &[Token<'_>], positions: &mut Vec<Position>) {
    for (index, token) in tokens.iter().enumerate() {
        let position = index + 1;
        let mut put = |kind, bytes: &[u8]| put(positions, position, kind, bytes);
        let old = last.get(index);
        if old == Some(token) {
            put(TYPE, &[MATCH]);
            continue;
        }
        match *token {
            Token::Text(&[character]) => {
                put(TYPE, &[CHAR]);
                put(CHAR, &[character]);
            }
            Token::Text(text) => {
                put(TYPE, &[STRING]);
                put(STRING, text);
                put(STRING, &[0]);
            }
            Token::Number { value, width } => {
                let step = match old {
                    Some(Token::Number { value: old, width: other }) if *other == width => {
                        value.checked_sub(*old)
                    }
                    _ => None,
                };
                let step = step.and_then(|step| u8::try_from(step).ok());
                match (step, width) {
                    (Some(step), None) => {
                        put(TYPE, &[DELTA]);
                        put(DELTA, &[step]);
                    }
                    (Some(step), Some(_)) => {
                        put(TYPE, &[PADDED_DELTA]);
                        put(PADDED_DELTA, &[step]);
                    }
                    (None, None) => {
                        put(TYPE, &[DIGITS]);
                        put(DIGITS, &value.to_le_bytes());
                    }
                    (None, Some(width)) => {
                        put(TYPE, &[PADDED_DIGITS]);
                        put(PADDED_DIGITS, &value.to_le_bytes());
                        put(PADDED_LENGTH, &[width]);
                    }
                }
            }
        }
    }
    put(positions, tokens.len() + 1, TYPE, &[END]);
}

/// Appends the streams of a position, each in the shortest of some forms.
fn put_streams(position: &Position, out: &mut Vec<u8>) {
    const NEW_POSITION: u8 = 0x80;
    let mut mark = NEW_POSITION;
    for (kind, stream) in (0..).zip(position).filter(|(_, stream)| !stream.is_empty()) {
        let of_numbers = matches!(kind, DUPLICATE | DIFFERENCE | PADDED_DIGITS | DIGITS);
        let forms: &[(bool, bool, bool, u8)] = match of_numbers {
            true => &[(false, false, false, 4)],
            false => &[(false, false, false, 0), (true, false, false, 0), (false, true, true, 0)],
        };
        let encoded = forms.iter().map(|&(is_order_1, packs, has_runs, stripes)| {
            encode_stream(stream, Transforms { is_order_1, packs, has_runs, stripes })
        });
        let shortest = encoded.min_by_key(Vec::len).unwrap_or_default();
        out.push(kind | mark);
        put_uint7(shortest.len(), out);
        out.extend(shortest);
        mark = 0;
    }
}
