//! Collects the records of every switch that this node is attached to.

use async_trait::async_trait;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::Inert;
use fipple_protocol::peer::ChannelInfo;

use super::Records;

#[async_trait]
impl SwitchService for Records {
    fn lost(&self, leg: &ChannelInfo, account: &str) {
        self.lost_leg(leg, account, self.inner.host.clock.unix_ms());
    }

    fn recorded(&self, _: &str) {
        self.inner.recorded.send_replace(());
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let run = |command: Inert| {
            let api = api.clone();
            async move { api.run(command).await }
        };
        self.collect(switch, run).await;
    }
}
