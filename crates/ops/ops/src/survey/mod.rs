//! Asks all members of an ensemble at once, with one deadline, and says which are healthy.
//!
//! Servers and commands differ only in how they reach a port. [`state_of`] asks one server,
//! [`ask_all`] waits for all of them, and [`list`] makes one list of the answers, by id.
//! [`ask_each`] gathers any other report under the same deadline.

mod at_once;
mod each;
mod health;
mod state;

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use client::Server;
use tls::rustls::ClientConfig;
use tokio::sync::oneshot;

pub use self::at_once::at_once;
pub use self::each::ask_each;
pub use self::health::{Answers, list, member};
pub use self::state::{ServerState, server_id_of, state_of};

/// How long after the first answer a member counts as silent.
pub const DEADLINE: Duration = Duration::from_secs(1);
/// The same for a member that another one hears, which may only be far away or busy.
pub const DEADLINE_IF_HEARD: Duration = Duration::from_secs(3);

/// Why a server has not answered. The text completes a sentence that begins with the server.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AskError {
    #[error("cannot be reached ({cause})")]
    Unreachable { cause: String },
    #[error("does not answer ({cause})")]
    NoAnswer { cause: String },
    #[error("cannot be asked: its client port is not in the server list")]
    NoPort,
    #[error("is not at its address: server {id} answers there")]
    OtherServer { id: i64 },
}

impl AskError {
    /// The server was still silent at the deadline.
    pub fn late() -> Self {
        AskError::Unreachable { cause: "no answer in time".to_owned() }
    }
}

/// Sends a four-letter word. A silent host holds a thread of its own, and so neither a pool nor the
/// end of a command.
pub async fn ask_word(
    server: &Server,
    word: &str,
    limit: Duration,
    tls: Option<Arc<ClientConfig>>,
) -> Result<String, AskError> {
    let (server, word) = (server.clone(), word.to_owned());
    let (sender, answer) = oneshot::channel();
    let ask = move || {
        // The caller may have stopped waiting.
        let _ = sender.send(net::ask_word_with(&server.host, server.port, &word, limit, tls));
    };
    let failed = |cause: &dyn std::fmt::Display| AskError::NoAnswer { cause: cause.to_string() };
    thread::Builder::new().name("survey".to_owned()).spawn(ask).map_err(|error| failed(&error))?;
    answer.await.map_err(|error| failed(&error))?.map_err(|error| {
        if error.is_unreachable() {
            AskError::Unreachable { cause: error.cause().to_string() }
        } else {
            failed(error.cause())
        }
    })
}

/// The answers to `asks`, in their order. Each ask has the id of its member, if that is known.
pub async fn ask_all<F: Future<Output = Result<ServerState, AskError>>>(
    asks: Vec<(Option<i64>, F)>,
) -> Vec<Result<ServerState, AskError>> {
    let (ids, asks): (Vec<Option<i64>>, Vec<F>) = asks.into_iter().unzip();
    let answers = at_once(asks, |answers| deadline(&ids, answers)).await;
    let checked = |(id, answer): (&Option<i64>, Option<Result<ServerState, AskError>>)| {
        let state = answer.ok_or_else(AskError::late)??;
        match state.id() {
            Some(other) if id.is_some_and(|id| id != other) => {
                Err(AskError::OtherServer { id: other })
            }
            _ => Ok(state),
        }
    };
    ids.iter().zip(answers).map(checked).collect()
}

/// Whether an answer names a member as heard that has then been silent until the deadline. The
/// others may have lost it meanwhile, so they are worth asking again.
pub fn is_outdated(answers: &Answers) -> bool {
    let standings = answers.values().flatten().filter_map(|state| state.standing.as_ref());
    let mut heard = standings.flat_map(|it| it.acknowledging.iter().chain(&it.leader));
    heard.any(|id| matches!(answers.get(id), Some(Err(AskError::Unreachable { .. }))))
}

/// `None` while nobody has answered: the asking side may be the slow one.
fn deadline(
    ids: &[Option<i64>],
    answers: &[Option<Result<ServerState, AskError>>],
) -> Option<Duration> {
    let states: Vec<&ServerState> = answers.iter().flatten().flatten().collect();
    let may_still_answer = |heard: i64| {
        let mut pending = ids.iter().zip(answers).filter(|(_, answer)| answer.is_none());
        states.iter().all(|state| state.id() != Some(heard))
            && pending.any(|(id, _)| id.is_none_or(|id| id == heard))
    };
    let standings = states.iter().filter_map(|state| state.standing.as_ref());
    let mut heard = standings.flat_map(|it| it.acknowledging.iter().copied().chain(it.leader));
    let limit = if heard.any(may_still_answer) { DEADLINE_IF_HEARD } else { DEADLINE };
    (!states.is_empty()).then_some(limit)
}

#[cfg(test)]
mod tests {
    use admin_types::members::Standing;

    use super::*;

    fn leader_hearing(acknowledging: Vec<i64>) -> Option<Result<ServerState, AskError>> {
        let standing = Standing { id: 1, leader: Some(1), acknowledging, ..Standing::default() };
        Some(Ok(standing.into()))
    }

    #[test]
    fn only_a_member_that_another_hears_is_awaited_longer() {
        let ids = [Some(1), Some(2)];
        assert_eq!(deadline(&ids, &[Some(Err(AskError::NoPort)), None]), None);
        assert_eq!(deadline(&ids, &[leader_hearing(vec![3]), None]), Some(DEADLINE));
        assert_eq!(deadline(&ids, &[leader_hearing(vec![2]), None]), Some(DEADLINE_IF_HEARD));
        let unnamed = [None, None];
        assert_eq!(deadline(&unnamed, &[leader_hearing(vec![]), None]), Some(DEADLINE));
        assert_eq!(deadline(&unnamed, &[leader_hearing(vec![2]), None]), Some(DEADLINE_IF_HEARD));
    }
}
