//! The questions that one member passes on to the others.

use std::future::pending;

use admin_types::report::Member;
use ops::admin_port::{AdminClient, Url, through};
use ops::reports::load::Answer;
use ops::reports::source::{NO_ROUTE, Question, Source};
use tokio::task::JoinSet;

#[derive(Default)]
pub(super) struct Forwards {
    under_way: JoinSet<Answer>,
    answers: Vec<Answer>,
}

impl Forwards {
    /// Starts asking `member`, whose client port is `address`.
    pub(super) fn ask(
        &mut self,
        (admin, url): &(AdminClient, Url),
        member: Member,
        address: Option<String>,
        question: &Question,
    ) {
        let source = Source::AdminPort(admin.clone(), through(url, member.id));
        let question = question.clone();
        self.under_way.spawn(async move {
            let answer = source.ask(address.unwrap_or(member.host), &question).await;
            Answer { id: Some(member.id), ..answer }
        });
    }

    /// Waits for all answers. It may be cancelled.
    pub(super) async fn finish(&mut self) {
        while let Some(answer) = self.under_way.join_next().await {
            self.answers.extend(answer.ok());
        }
    }

    /// Resolves only if all of these members report.
    pub(super) async fn reports_of(&mut self, ids: &[i64]) {
        self.finish().await;
        if !ids.iter().all(|id| has_reported(&self.answers, *id)) {
            pending().await
        }
    }

    /// Moves the reports so far into `answers`, and gives the failures there the member's cause: a
    /// direct attempt may only have lacked a login.
    pub(super) fn complete(&mut self, answers: &mut Vec<Answer>) {
        for answer in self.answers.extract_if(.., |answer| answer.report.is_ok()) {
            answers.retain(|other| other.report.is_ok() || other.address != answer.address);
            answers.push(answer);
        }
        for answer in answers.iter_mut().filter(|answer| answer.report.is_err()) {
            let forwarded = self.answers.iter().find(|forwarded| forwarded.id == answer.id);
            if let Some((_, why)) =
                forwarded.and_then(Answer::problem).filter(|(_, why)| why != NO_ROUTE)
            {
                answer.report = Err(why);
            }
        }
    }
}

pub(super) fn has_reported(answers: &[Answer], id: i64) -> bool {
    answers.iter().any(|answer| answer.id == Some(id) && answer.report.is_ok())
}
