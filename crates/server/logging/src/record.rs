use std::borrow::Cow;
use std::fmt::Write as _;
use std::thread;

use jiff::Zoned;
use tracing::Level;

/// The output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Format {
    /// As logback prints them: `2026-11-23 00:32:16,584 [myid:] - INFO  [main] - text`.
    #[default]
    Text,
    /// One JSON object per line, for log collectors.
    Json,
    /// The audit file's pattern in Java's sample configuration.
    Audit,
}

/// One log event.
pub(super) struct Record<'a> {
    time: Zoned,
    pub(super) level: Level,
    thread: String,
    message: &'a str,
}

impl<'a> Record<'a> {
    pub(super) fn now(level: Level, message: &'a str) -> Self {
        let thread = thread::current().name().unwrap_or("thread").to_owned();
        Record { time: Zoned::now(), level, thread, message }
    }

    /// The formatted line, including the newline.
    pub(super) fn text(&self, format: Format, my_id: &str) -> String {
        let (level, thread, message) = (self.level.as_str(), &self.thread, self.message);
        match format {
            Format::Text => {
                let (thread, message) = (escape_controls(thread), escape_controls(message));
                format!("{} [myid:{my_id}] - {level:<5} [{thread}] - {message}\n", self.time())
            }
            Format::Audit => {
                format!(
                    "{} {level} o.a.z.a.Slf4jAuditLogger: {}\n",
                    self.time(),
                    escape_controls(message)
                )
            }
            Format::Json => {
                let mut line = String::from("{\"time\":\"");
                let time = self.time.strftime("%Y-%m-%dT%H:%M:%S.%3f%:z");
                let _ = write!(line, "{time}\",\"level\":\"{level}\",\"thread\":");
                push_json_string(&mut line, thread);
                line += ",\"myid\":";
                push_json_string(&mut line, my_id);
                line += ",\"message\":";
                push_json_string(&mut line, message);
                line + "}\n"
            }
        }
    }

    fn time(&self) -> String {
        format!("{},{:03}", self.time.strftime("%Y-%m-%d %H:%M:%S"), self.time.millisecond())
    }
}

/// Messages quote what clients send, which must neither begin a line nor control a terminal. Tabs
/// stay: they separate the fields of the audit log.
fn escape_controls(text: &str) -> Cow<'_, str> {
    let is_unsafe = |c: char| c != '\t' && (c.is_control() || matches!(c, '\u{2028}' | '\u{2029}'));
    if !text.contains(is_unsafe) {
        return text.into();
    }
    let escape =
        |c: char| if is_unsafe(c) { c.escape_default().to_string() } else { c.to_string() };
    text.chars().map(escape).collect::<String>().into()
}

fn push_json_string(out: &mut String, text: &str) {
    out.push('"');
    for symbol in text.chars() {
        match symbol {
            '"' | '\\' => out.extend(['\\', symbol]),
            '\n' => *out += "\\n",
            '\t' => *out += "\\t",
            control if control < ' ' => {
                let _ = write!(out, "\\u{:04x}", u32::from(control));
            }
            other => out.push(other),
        }
    }
    out.push('"');
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use jiff::tz::TimeZone;

    use super::*;

    fn line(message: &str) -> Record<'_> {
        let time: Timestamp = "2026-11-23T00:32:16.584Z".parse().unwrap();
        let time = time.to_zoned(TimeZone::UTC);
        Record { time, level: Level::INFO, thread: "main".to_owned(), message }
    }

    #[test]
    fn each_format_renders_a_record() {
        let text = "2026-11-23 00:32:16,584 [myid:] - INFO  [main] - hello\n";
        assert_eq!(line("hello").text(Format::Text, ""), text);
        let audit = "2026-11-23 00:32:16,584 INFO o.a.z.a.Slf4jAuditLogger: user=root\n";
        assert_eq!(line("user=root").text(Format::Audit, ""), audit);
        assert_eq!(
            line("a \"b\"\n\u{1}\t").text(Format::Json, "1"),
            "{\"time\":\"2026-11-23T00:32:16.584+00:00\",\"level\":\"INFO\",\"thread\":\"main\",\
             \"myid\":\"1\",\"message\":\"a \\\"b\\\"\\n\\u0001\\t\"}\n"
        );
    }

    #[test]
    fn a_message_stays_on_its_line() {
        for format in [Format::Text, Format::Audit] {
            let text = line("x\r\nOWN\u{1b}[2J\tend").text(format, "");
            assert!(text.ends_with(" x\\r\\nOWN\\u{1b}[2J\tend\n"), "{text}");
        }
    }
}
