use kerberos::{Accepted, Context, Credential, Initiator, Principal, Random, Timestamp};

use crate::Error;

/// ZooKeeper uses no SASL security layer (RFC 4752, section 3.3).
const NO_LAYER: u8 = 1;
/// The offered layers and the maximum message size, which is unused without a layer.
const OFFER: [u8; 4] = [NO_LAYER, 0, 0, 0];

/// The server side of GSSAPI.
///
/// ```text
/// Initial ──AP-REQ──► AwaitingConfirmation ──empty──► Offered ──choice──► Finished
///    └──AP-REQ without mutual authentication────────────┘
/// ```
#[derive(Debug, Default)]
pub struct GssapiServer {
    step: Step,
}

#[derive(Debug, Default)]
enum Step {
    #[default]
    Initial,
    /// The AP-REP is sent; the client must confirm it with an empty token.
    AwaitingConfirmation(Principal, Context),
    /// The security layers are offered.
    Offered(Principal, Context),
    Finished,
}

/// The outcome of one step on the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GssapiAnswer {
    /// The exchange continues with this challenge.
    Challenge(Vec<u8>),
    /// The client is authenticated.
    Accepted {
        /// The client's principal.
        client: Principal,
        /// The authorization id; by default the client's principal.
        acting_as: String,
    },
}

impl GssapiServer {
    /// Processes a token from the client. `accept` validates the ticket in the first one.
    ///
    /// # Errors
    /// When authentication fails. Every later token fails too.
    pub fn answer(
        &mut self,
        message: &[u8],
        accept: impl FnOnce(&[u8]) -> Result<Accepted, Error>,
    ) -> Result<GssapiAnswer, Error> {
        match std::mem::replace(&mut self.step, Step::Finished) {
            Step::Initial => {
                let Accepted { client, reply, context } = accept(message)?;
                let Some(reply) = reply else { return Ok(self.offer(client, context)) };
                self.step = Step::AwaitingConfirmation(client, context);
                Ok(GssapiAnswer::Challenge(reply))
            }
            Step::AwaitingConfirmation(client, context) if message.is_empty() => {
                Ok(self.offer(client, context))
            }
            Step::AwaitingConfirmation(..) => Err(Error::Unreadable("expected an empty token")),
            Step::Offered(client, mut context) => match &context.unwrap(message)?[..] {
                [NO_LAYER, _, _, _, name @ ..] => {
                    let name = String::from_utf8_lossy(name).into_owned();
                    let acting_as = if name.is_empty() { client.to_string() } else { name };
                    Ok(GssapiAnswer::Accepted { client, acting_as })
                }
                _ => {
                    Err(Error::Unreadable("the client chose a security layer that was not offered"))
                }
            },
            Step::Finished => Err(Error::Finished),
        }
    }

    fn offer(&mut self, client: Principal, mut context: Context) -> GssapiAnswer {
        let offer = context.wrap(&OFFER);
        self.step = Step::Offered(client, context);
        GssapiAnswer::Challenge(offer)
    }
}

/// The client side of GSSAPI.
///
/// ```text
/// AwaitingApRep ──AP-REP──► AwaitingOffer ──offer──► Finished
/// ```
#[derive(Debug)]
pub struct GssapiClient {
    acting_as: String,
    /// The initial token, with the ticket.
    token: Vec<u8>,
    step: ClientStep,
}

#[derive(Debug)]
enum ClientStep {
    AwaitingApRep(Initiator),
    AwaitingOffer(Context),
    Finished,
}

impl GssapiClient {
    /// Starts an exchange with the ticket's service.
    ///
    /// # Errors
    /// When the AP-REQ cannot be encoded.
    pub fn new(ticket: &Credential, now: Timestamp, random: &Random) -> Result<Self, Error> {
        let (initiator, token) = Initiator::begin(ticket, now, random)?;
        let acting_as = ticket.client().to_string();
        Ok(GssapiClient { acting_as, token, step: ClientStep::AwaitingApRep(initiator) })
    }

    /// Whether the client has sent its last token and only awaits the server's confirmation.
    pub fn is_done(&self) -> bool {
        matches!(self.step, ClientStep::Finished)
    }

    /// The initial token, with the ticket.
    pub fn first(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.token)
    }

    /// Processes the server's token and returns the response; `None` once authentication is
    /// complete.
    ///
    /// # Errors
    /// When the token is malformed or the server fails to authenticate itself.
    pub fn answer(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        match std::mem::replace(&mut self.step, ClientStep::Finished) {
            ClientStep::AwaitingApRep(initiator) => {
                self.step = ClientStep::AwaitingOffer(initiator.finish(message)?);
                Ok(Some(Vec::new()))
            }
            ClientStep::AwaitingOffer(mut context) => {
                let offered = context.unwrap(message)?;
                if offered.first().is_none_or(|layers| layers & NO_LAYER == 0) {
                    return Err(Error::Unreadable(
                        "the server requires a security layer, which is not supported",
                    ));
                }
                Ok(Some(context.wrap(&[&[NO_LAYER, 0, 0, 0], self.acting_as.as_bytes()].concat())))
            }
            ClientStep::Finished if message.is_empty() => Ok(None),
            ClientStep::Finished => Err(Error::Finished),
        }
    }
}
