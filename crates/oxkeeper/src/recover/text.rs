//! What `oxkeeper member recover` prints.

use config::{Config, Member, StoredList};
use proto::{ServerId, Zxid};
use serde_json::{Value, json};
use server::recover::{Plan, Source, Survey, Survivor};

const COLUMNS: [&str; 6] = ["id", "role", "epoch", "zxid", "digest", "data"];

fn survivor<'a>(survey: &'a Survey<'_>, id: ServerId) -> Option<&'a Survivor> {
    survey.survivors.iter().find(|survivor| survivor.id == id)
}

fn no_answer(survey: &Survey<'_>, id: ServerId) -> String {
    match survey.unanswered.iter().find(|(server, _)| *server == id) {
        Some((_, error)) => format!("no answer, although its election port is open: {error}"),
        None => "no answer".to_owned(),
    }
}

pub(super) fn servers_json(config: &Config, survey: &Survey<'_>) -> Vec<Value> {
    let row = |member: &Member| {
        let survivor = survivor(survey, member.id);
        let status = survivor.and_then(|survivor| survivor.status.as_ref());
        json!({
            "id": member.id.0,
            "role": member.role.to_string(),
            "epoch": status.map(|it| it.history_end.peer_epoch),
            "zxid": status.map(|it| it.history_end.zxid.to_string()),
            "digest": status.and_then(|it| it.digests.first()).map(|(_, digest)| digest.to_string()),
            "data": survivor.map_or_else(|| no_answer(survey, member.id), Survivor::condition),
        })
    };
    config.ensemble.membership.members.values().map(row).collect()
}

pub(super) fn servers(config: &Config, survey: &Survey<'_>) -> String {
    let cells = |row: Value| {
        let mut cells = COLUMNS.map(|name| match &row[name] {
            Value::Null => "-".to_owned(),
            Value::String(text) => text.clone(),
            number => number.to_string(),
        });
        if row["id"] == survey.me.0 {
            let [.., data] = &mut cells;
            *data += " (this server)";
        }
        cells.into()
    };
    let titles = COLUMNS.map(str::to_uppercase);
    let rows = servers_json(config, survey).into_iter().map(cells);
    commands::table(&titles.each_ref().map(String::as_str), rows) + "\n\n"
}

pub(super) fn plan(config: &Config, survey: &Survey<'_>, plan: &Plan) -> Vec<String> {
    let (me, epoch) = (survey.me, plan.recovery.epoch().0);
    let voters = format!("Voters afterwards: {}.", ids(plan.list.voters()));
    let status = survivor(survey, me).and_then(|it| it.status.as_ref());
    if let Source::Recovered(source) = plan.source {
        let joins = format!("Server {me} joins server {source}, which has been recovered.");
        let lost = "May be lost: writes that only this server has. Its files are set aside.";
        let mut lines = vec![joins, voters, lost.to_owned()];
        // Java's files have no id, so nothing shows that both histories are of one ensemble.
        let is_related = status.is_some_and(|own| match own.ensemble {
            Some(_) => plan.recovery.is_origin_of(own.ensemble),
            None => own.history_end.zxid == Zxid::ZERO,
        });
        if !is_related {
            lines.push(format!(
                "Warning: the files of server {source} may be from another ensemble. If they are, \
                 stop that server, move its version-2 away, and run this command again."
            ));
        }
        return lines;
    }
    let end = match status.map(|it| it.history_end.zxid).filter(|zxid| *zxid > Zxid::ZERO) {
        Some(zxid) => zxid.to_string(),
        None => "the last readable transaction here".to_owned(),
    };
    let mut lines = vec![
        format!(
            "The history of server {me} continues above epoch {epoch}, and replaces all others."
        ),
        format!("May be lost: every write after {end}, even if it was acknowledged."),
        voters,
    ];
    if let Some(earlier) = survey.survivors.iter().filter_map(Survivor::awaited_recovery).max() {
        lines.push(format!(
            "Warning: this ensemble was recovered before, at epoch {earlier}. Go on only if the \
             servers that have the writes since then are lost too."
        ));
    }
    let removed = removed(config, plan);
    if !removed.is_empty() {
        lines.push(format!(
            "Removed: {removed}. Keep them down. A survivor among them stays only if it runs now."
        ));
    }
    lines
}

pub(super) fn next(config: &Config, survey: &Survey<'_>, plan: &Plan) -> Vec<String> {
    let mut lines = vec!["Recovered. Start this server now.".to_owned()];
    let is_static = !config.ensemble.reconfig_enabled;
    let others = ids(plan.list.voters().filter(|member| member.id != survey.me));
    if plan.source == Source::ThisServer && !others.is_empty() {
        lines.push(if is_static && plan.list != config.ensemble.membership {
            format!(
                "Then stop each other survivor ({others}), run this command there, and start it."
            )
        } else {
            "The other survivors then take its history by themselves.".to_owned()
        });
    }
    if !removed(config, plan).is_empty() {
        lines.push(if is_static {
            format!(
                "To grow again, write the new server.N lines on all hosts and restart. If they are \
                 the old lines, also delete {}, which overrides them.",
                StoredList::path(&config.data_dir).display()
            )
        } else {
            "To grow again, run `oxkeeper member add`.".to_owned()
        });
    }
    lines
}

fn removed(config: &Config, plan: &Plan) -> String {
    let old = config.ensemble.membership.members.values();
    ids(old.filter(|member| !plan.list.members.contains_key(&member.id)))
}

fn ids<'a>(members: impl Iterator<Item = &'a Member>) -> String {
    members.map(|member| member.id.to_string()).collect::<Vec<_>>().join(", ")
}
