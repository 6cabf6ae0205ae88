//! The calls of a connection that wait for their responses.

use bytes::Bytes;
use tokio::sync::oneshot;

use super::CallError;

/// The channel for the response to a call.
pub(super) type ResponseSender = oneshot::Sender<Result<Bytes, CallError>>;

/// A call that waits for its response.
#[derive(Debug)]
pub(super) struct Waiting {
    /// The channel for its response.
    pub(super) response: ResponseSender,
    /// Whether the request was handed to the connection.
    pub(super) sent: bool,
}

/// Calls that wait, by number: the slot in the table and, in the upper half, the uses of that slot so far,
/// so that a late response meets no other call.
#[derive(Debug, Default)]
pub(super) struct Calls {
    slots: Vec<Slot>,
    free: Vec<u32>,
}

#[derive(Debug, Default)]
struct Slot {
    uses: u32,
    call: Option<Waiting>,
}

impl Calls {
    /// Returns the number of calls that wait.
    pub(super) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Adds a call and returns its number.
    pub(super) fn insert(&mut self, response: ResponseSender) -> u64 {
        let call = Some(Waiting { response, sent: false });
        if let Some(index) = self.free.pop()
            && let Some(slot) = usize::try_from(index).ok().and_then(|index| self.slots.get_mut(index))
        {
            slot.call = call;
            return number(index, slot.uses);
        }
        let index = u32::try_from(self.slots.len()).unwrap_or(u32::MAX);
        self.slots.push(Slot { uses: 0, call });
        number(index, 0)
    }

    /// Notes that a request goes out; false if nobody waits for its response any more.
    pub(super) fn send(&mut self, call: u64) -> bool {
        match self.slot(call).and_then(|(_, slot)| slot.call.as_mut()) {
            Some(waiting) => {
                waiting.sent = true;
                true
            }
            None => false,
        }
    }

    /// Takes a call out, if it still waits.
    pub(super) fn take(&mut self, call: u64) -> Option<Waiting> {
        let (index, slot) = self.slot(call)?;
        let waiting = slot.call.take()?;
        slot.uses = slot.uses.wrapping_add(1);
        self.free.push(index);
        Some(waiting)
    }

    /// Takes all calls out.
    pub(super) fn take_all(&mut self) -> Vec<Waiting> {
        let mut all = Vec::with_capacity(self.len());
        for (index, slot) in (0_u32..).zip(&mut self.slots) {
            if let Some(waiting) = slot.call.take() {
                slot.uses = slot.uses.wrapping_add(1);
                self.free.push(index);
                all.push(waiting);
            }
        }
        all
    }

    fn slot(&mut self, call: u64) -> Option<(u32, &mut Slot)> {
        let index = u32::try_from(call & u64::from(u32::MAX)).ok()?;
        let slot = self.slots.get_mut(usize::try_from(index).ok()?)?;
        (number(index, slot.uses) == call).then_some((index, slot))
    }
}

fn number(index: u32, uses: u32) -> u64 {
    u64::from(index) | u64::from(uses) << 32
}
