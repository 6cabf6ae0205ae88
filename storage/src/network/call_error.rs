//! The errors of calls, which say whether the request may have been delivered all the same.

use std::time::Duration;

use thiserror::Error;

use crate::range::NodeId;

/// The reason for which a call has no response.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum CallError {
    /// The address book has no such node.
    #[error("the address of node {0} is not known")]
    UnknownNode(NodeId),
    /// There is no connection, or it ended before the response came.
    #[error("{address} cannot be reached: {reason}")]
    Unreachable {
        /// The address that was called.
        address: String,
        /// The error of the operating system or of the peer.
        reason: String,
        /// Whether the request may have been delivered.
        maybe_sent: bool,
    },
    /// The peer responds and refuses the connection: another cluster, another version, another node.
    #[error("{address} refused the connection: {reason}")]
    Refused {
        /// The address that was called.
        address: String,
        /// The reason for the refusal.
        reason: String,
    },
    /// Too many calls wait for this peer, or too many bytes of them; nothing was sent.
    #[error("too many requests wait for {address}")]
    Busy {
        /// The address that was called.
        address: String,
    },
    /// No response in time.
    #[error("{address} did not respond within {timeout:?}")]
    TimedOut {
        /// The address that was called.
        address: String,
        /// The longest time that the caller was willing to wait.
        timeout: Duration,
        /// Whether the request may have been delivered.
        maybe_sent: bool,
    },
    /// The request, or its response, is larger than a message may be.
    #[error("a {what} of {bytes} bytes is more than the {bytes_max} bytes of a message")]
    TooLarge {
        /// "request" or "response"; a response is refused after the request was handled.
        what: &'static str,
        /// The size of the message.
        bytes: u64,
        /// The largest size of a message.
        bytes_max: u64,
        /// Whether the request was delivered.
        maybe_sent: bool,
    },
    /// This node is stopping its network.
    #[error("the network of this node is stopped")]
    Stopped {
        /// Whether the request may have been delivered.
        maybe_sent: bool,
    },
}

impl CallError {
    /// Returns whether a node of another cluster has the address.
    pub(crate) fn is_other_cluster(&self) -> bool {
        matches!(self, Self::Refused { reason, .. } if reason.contains(super::greeting::OTHER_CLUSTER))
    }

    /// Whether the request may have been delivered: if so, only a request that may take effect twice, or
    /// that carries a session, may be sent again.
    pub(crate) fn maybe_sent(&self) -> bool {
        match self {
            Self::UnknownNode(_) | Self::Refused { .. } | Self::Busy { .. } => false,
            Self::Unreachable { maybe_sent, .. }
            | Self::TimedOut { maybe_sent, .. }
            | Self::TooLarge { maybe_sent, .. }
            | Self::Stopped { maybe_sent } => *maybe_sent,
        }
    }
}
