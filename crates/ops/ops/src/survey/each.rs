//! Asks each member for a report, and lets the survey say which of them are not worth waiting for.

use std::future::pending;
use std::time::Duration;

use admin_types::members::{List, Role};
use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::time::sleep;

use super::AskError;

/// Most reports are here by then, and no survey is made.
const SURVEY_AFTER: Duration = Duration::from_millis(200);

/// The results of `ask` for each of `ids`, in their order.
///
/// A report may take long on a busy member, so `ask` has its own time limit. It is given up earlier
/// for a member that `survey` finds silent. `survey` is started only if an answer is late.
pub async fn ask_each<F: Future>(
    ids: &[i64],
    ask: impl Fn(i64) -> F,
    survey: impl Future<Output = Option<List>>,
) -> Vec<Result<F::Output, AskError>> {
    let list = sleep(SURVEY_AFTER).then(|()| survey).shared();
    let ask_one = |id: &i64| {
        let (id, list, answer) = (*id, list.clone(), ask(*id));
        let is_found_silent = async move {
            let list = list.await;
            let member = list.as_ref().and_then(|list| list.member(id));
            if !member.is_some_and(|it| it.is_silent || it.role == Role::Unreachable) {
                pending::<()>().await;
            }
        };
        async move {
            tokio::select! {
                biased;
                answer = answer => Ok(answer),
                () = is_found_silent => Err(AskError::late()),
            }
        }
    };
    join_all(ids.iter().map(ask_one)).await
}

#[cfg(test)]
mod tests {
    use admin_types::members::Member;

    use super::*;

    #[tokio::test]
    async fn a_slow_member_is_awaited_and_a_silent_one_is_not() {
        let ask = async |id| match id {
            1 => id,
            2 => sleep(2 * SURVEY_AFTER).map(|()| id).await,
            _ => pending().await,
        };
        let member = |id, role| Member { id, role, ..Member::default() };
        let members = vec![member(2, Role::Follower), member(3, Role::Unreachable)];
        let survey = async { Some(List { members, ..List::default() }) };
        let answers = ask_each(&[1, 2, 3], ask, survey).await;
        assert_eq!(Vec::from_iter(answers.into_iter().map(Result::ok)), [Some(1), Some(2), None]);
    }

    #[tokio::test]
    async fn prompt_answers_need_no_survey() {
        let answers = ask_each(&[1], async |id| id, async { panic!("it was started") }).await;
        assert_eq!(answers[0].as_ref().ok(), Some(&1));
    }
}
