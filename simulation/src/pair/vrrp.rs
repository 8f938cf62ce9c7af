//! VRRP as keepalived runs it, without preemption.

use fipple_protocol::pair::Rank;

const ADVERT_MS: u64 = 300;

/// Three adverts, and the skew time.
const MASTER_DOWN_MS: u64 = 1_150;

#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Vrrp {
    #[default]
    Fault,
    Backup {
        until_ms: u64,
    },
    Master {
        advert_ms: u64,
    },
}

impl Vrrp {
    pub(super) fn is_master(self) -> bool {
        matches!(self, Self::Master { .. })
    }

    /// Returns the advert to send. [`Rank::Unfit`] stands for priority 0.
    pub(super) fn step(&mut self, now_ms: u64, rank: Rank) -> Option<Rank> {
        match *self {
            _ if rank == Rank::Unfit => return std::mem::take(self).is_master().then_some(rank),
            Self::Fault => *self = Self::Backup { until_ms: now_ms + MASTER_DOWN_MS },
            Self::Backup { until_ms: due_ms } | Self::Master { advert_ms: due_ms }
                if now_ms >= due_ms =>
            {
                *self = Self::Master { advert_ms: now_ms + ADVERT_MS };
                return Some(rank);
            }
            Self::Backup { .. } | Self::Master { .. } => {}
        }
        None
    }

    pub(super) fn hear(&mut self, now_ms: u64, advert: Rank, own: Rank, has_lower_ip: bool) {
        let yields = advert > own || advert == own && has_lower_ip;
        *self = match *self {
            Self::Fault => Self::Fault,
            Self::Master { .. } if !yields => Self::Master { advert_ms: now_ms },
            _ if advert == Rank::Unfit => Self::Backup { until_ms: now_ms },
            _ => Self::Backup { until_ms: now_ms + MASTER_DOWN_MS },
        };
    }
}
