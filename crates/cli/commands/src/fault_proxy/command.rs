//! Parses the commands of Apache's `ControllerService`.

use std::time::Duration;

use proto::SessionId;

const PREFIX: &str = "command/";
const DELAY_MS: i64 = 1000;

/// A fault injection command (`ControlCommand`).
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    Ping,
    Shutdown,
    /// `None` for all connections.
    CloseConnection(Option<SessionId>),
    /// `None` for all sessions.
    ExpireSession(Option<SessionId>),
    RejectConnections,
    AddDelay(Duration),
    /// The count; negative for all.
    FailRequests(i64),
    /// The count; negative for all.
    NoResponse(i64),
    Reset,
    ElectNewLeader,
}

impl Command {
    /// Reads the path of a request without its first slash: `command/ADDDELAY/200`.
    pub(super) fn parse(path: &str) -> Result<Self, String> {
        let rest = path.strip_prefix(PREFIX);
        let rest = rest.ok_or_else(|| format!("Missing required prefix: {PREFIX}"))?;
        let (name, parameter) = match rest.split_once('/') {
            Some((name, parameter)) => (name, Some(parameter)),
            None => (rest, None),
        };
        let number = || {
            let decode =
                |text| config::decode_long(text).ok_or_else(|| format!("{text:?} is not a number"));
            parameter.map(decode).transpose()
        };
        let session = || Ok::<_, String>(number()?.map(SessionId));
        Ok(match name.to_ascii_uppercase().as_str() {
            "PING" => Command::Ping,
            "SHUTDOWN" => Command::Shutdown,
            "CLOSECONNECTION" => Command::CloseConnection(session()?),
            "EXPIRESESSION" => Command::ExpireSession(session()?),
            "REJECTCONNECTIONS" => Command::RejectConnections,
            "ADDDELAY" => {
                let delay_ms = u64::try_from(number()?.unwrap_or(DELAY_MS));
                let delay_ms = delay_ms.map_err(|_| "delay must be non-negative")?;
                Command::AddDelay(Duration::from_millis(delay_ms))
            }
            "FAILREQUESTS" => Command::FailRequests(number()?.unwrap_or(-1)),
            "NORESPONSE" => Command::NoResponse(number()?.unwrap_or(-1)),
            "RESET" => Command::Reset,
            "ELECTNEWLEADER" => Command::ElectNewLeader,
            _ => return Err(format!("unknown command {name}")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_parsed_as_in_java() {
        assert_eq!(Command::parse("command/ping"), Ok(Command::Ping));
        let session = Some(SessionId(0x1f));
        assert_eq!(
            Command::parse("command/EXPIRESESSION/0x1f"),
            Ok(Command::ExpireSession(session))
        );
        assert_eq!(
            Command::parse("command/ADDDELAY"),
            Ok(Command::AddDelay(Duration::from_secs(1)))
        );
        assert_eq!(Command::parse("command/NORESPONSE/3"), Ok(Command::NoResponse(3)));
        for path in ["ping", "command/", "command/ADDDELAY/-1", "command/FAILREQUESTS/all"] {
            assert!(Command::parse(path).is_err(), "{path}");
        }
    }
}
