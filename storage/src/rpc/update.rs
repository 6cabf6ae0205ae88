//! The bytes of a node's update for the placement driver, and of the reply: a report and orders, with further fields.

use bytes::Bytes;

use super::{Orders, decode_orders, decode_report, encode_orders, encode_report, read_ranges, write_ranges};
use crate::{
    fields::{Reader, Reason, Writer},
    placement::{Supervision, Update},
    range::RangeId,
};

pub(crate) fn encode_update(update: &Update) -> Bytes {
    let mut writer = Writer::default();
    writer.bytes(&encode_report(&update.report)).option(update.base, |writer, base| {
        writer.u64(base);
    });
    write_ranges(&mut writer, &update.asleep);
    write_ranges(&mut writer, &update.removed);
    writer.list(update.descriptors.iter(), |writer, descriptor| {
        writer.descriptor(descriptor);
    });
    writer.finish()
}

pub(crate) fn decode_update(bytes: Bytes) -> Result<Update, Reason> {
    let mut reader = Reader::new(bytes);
    let update = Update {
        report: decode_report(reader.bytes()?)?,
        base: reader.option(Reader::u64)?,
        asleep: read_ranges(&mut reader)?,
        removed: read_ranges(&mut reader)?,
        descriptors: reader.list(Reader::descriptor)?,
    };
    reader.finish(update)
}

/// Encodes the reply to an update; `None` requests a complete one.
pub(crate) fn encode_reply(reply: Option<(Orders, Supervision)>) -> Bytes {
    let mut writer = Writer::default();
    writer.option(reply, |writer, (orders, supervision)| {
        writer.bytes(&encode_orders(&orders)).flag(supervision.may_sleep).flag(supervision.may_merge);
        write_ranges(writer, &supervision.wake);
        write_ranges(writer, &supervision.merge);
        writer.list(supervision.absorbed.iter(), |writer, (range, by)| {
            writer.u64(range.0).descriptor(by);
        });
    });
    writer.finish()
}

pub(crate) fn decode_reply(bytes: Bytes) -> Result<Option<(Orders, Supervision)>, Reason> {
    let mut reader = Reader::new(bytes);
    let reply = reader.option(|reader| {
        let orders = decode_orders(reader.bytes()?)?;
        let supervision = Supervision {
            may_sleep: reader.flag()?,
            may_merge: reader.flag()?,
            wake: read_ranges(reader)?,
            merge: read_ranges(reader)?,
            absorbed: reader.list(|reader| Ok((RangeId(reader.u64()?), reader.descriptor()?)))?,
        };
        Ok((orders, supervision))
    })?;
    reader.finish(reply)
}
