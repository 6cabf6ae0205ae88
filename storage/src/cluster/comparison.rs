//! Comparing replicas in the background, on the node that has the placement driver.

use std::{collections::BTreeSet, sync::Weak, time::Duration};

use crate::{client::Client, node::Node, range::RangeId, runtime};

/// The longest pause between two comparisons.
pub(super) const PAUSE_MAX: Duration = Duration::from_mins(10);
/// The number of such pauses in which every range is compared: a week.
const ROUND_PAUSES: u32 = 7 * 24 * 6;

/// Compares one range after the other, until the node stops.
pub(super) async fn run(node: Weak<Node>, client: Weak<Client>, pause_max: Duration) {
    // From a random range on, or the last ones would never have their turn where the driver often moves.
    let (mut pause, mut start, mut last) = (pause_max, runtime::random() as usize, None);
    while let Some((node, client)) = Node::next_turn(&node, pause).await.zip(client.upgrade()) {
        if !node.group(RangeId::PLACEMENT).is_ok_and(|group| group.leads()) {
            continue;
        }
        let Ok(status) = client.status(client.config.request_timeout).await else { continue };
        let ranges = status.ranges.iter().filter(|range| range.voters.len() + range.learners.len() > 1);
        let ranges = BTreeSet::from_iter(ranges.map(|range| range.descriptor.id));
        pause = pause_max * ROUND_PAUSES / u32::try_from(ranges.len()).unwrap_or(u32::MAX).max(ROUND_PAUSES);
        let mut next = ranges.iter().filter(|range| Some(**range) > last).chain(&ranges);
        last = next.nth(std::mem::take(&mut start) % ranges.len().max(1)).copied();
        if let Some(range) = last
            && let Err(error) = client.check(range).await
        {
            tracing::debug!(%range, %error, "the replicas were not compared");
        }
    }
}
