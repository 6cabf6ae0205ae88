//! The bits of FLAG, as indexes of counters.

pub(super) const PAIRED: usize = 0x1;
pub(super) const PROPER_PAIR: usize = 0x2;
pub(super) const UNMAPPED: usize = 0x4;
pub(super) const MATE_UNMAPPED: usize = 0x8;
pub(super) const REVERSE: usize = 0x10;
pub(super) const MATE_REVERSE: usize = 0x20;
pub(super) const READ_1: usize = 0x40;
pub(super) const READ_2: usize = 0x80;
pub(super) const SECONDARY: usize = 0x100;
pub(super) const FAILED: usize = 0x200;
pub(super) const DUPLICATE: usize = 0x400;
pub(super) const SUPPLEMENTARY: usize = 0x800;
