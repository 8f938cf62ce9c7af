//! Draws a PDF in a process of its own. Tenants choose the file, and one that is made for it can
//! use up time, memory or the stack.

use fipple_base::Error;
use fipple_base::fair_share::Who;
use fipple_base::message::Message;
use fipple_cluster::net::isolated;
use tokio::sync::oneshot;

use super::Faxes;

/// The hidden command of that process. Its output is the number of pages in one byte, then the TIFF
/// file; or 0, then what is wrong, a NUL and its codes.
pub const COMMAND: &str = "draw-fax";

/// Carries out [`COMMAND`].
///
/// # Errors
/// If the node has stopped listening.
pub fn serve() -> Result<(), Error> {
    let draw = |pdf| match fipple_fax::to_tiff_coded(pdf) {
        Ok((tiff, pages)) => [&[pages as u8], &tiff[..]].concat(),
        Err(problem) => {
            format!("\0{}\0{}", problem.value, serde_json::json!(problem.codes)).into_bytes()
        }
    };
    isolated::serve(draw).map_err(Error::io("draw a fax"))
}

impl Faxes {
    /// The TIFF file and its number of pages, or what is wrong with the PDF. Accounts take turns.
    pub(super) async fn draw(
        &self,
        account: &str,
        pdf: Vec<u8>,
    ) -> Result<Result<(Vec<u8>, u8), Message>, Error> {
        let turn = self.converting.turn(Who::Account(account.to_owned())).await;
        let (done, output) = oneshot::channel();
        let job = Box::new(move || {
            // The client may have gone.
            let _ = done.send(isolated::run(COMMAND, &pdf));
            drop(turn);
        });
        self.outbox.host.store_thread.compute(job).map_err(|_| Error::StoreBusy)?;
        let output = output.await.map_err(|_| Error::StoreBusy)?;
        Ok(match output.map_err(Error::io("start a process that draws the fax"))?.as_deref() {
            Some([0, problem @ ..]) => {
                let problem = String::from_utf8_lossy(problem);
                let (text, codes) = problem.split_once('\0').unwrap_or((&problem, ""));
                Err(Message::stored(text, serde_json::from_str(codes).ok()))
            }
            Some([pages, tiff @ ..]) => Ok((tiff.to_vec(), *pages)),
            _ => Err("the PDF is too complex: print it to a new PDF, and send that".into()),
        })
    }
}
