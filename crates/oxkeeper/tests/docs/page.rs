//! Parses the command blocks of a Markdown page.

use super::sandbox::SHELL;

/// The comment before a block, which says whether it is run.
pub enum Marker {
    None,
    Run(Setup),
    NotRun,
}

/// Where a block runs, and how its sandbox is prepared.
#[derive(Default)]
pub struct Setup {
    pub sandbox: String,
    pub hosts: Vec<String>,
    /// Lines for `conf/zoo.cfg`.
    pub settings: Vec<String>,
    pub first: Option<String>,
}

/// A command and the lines that the page shows as its output; `None` where the page shows no output.
pub struct Step {
    pub line: usize,
    pub command: String,
    pub output: Option<Vec<String>>,
}

pub struct Block {
    pub line: usize,
    pub marker: Marker,
    pub steps: Vec<Step>,
}

/// Text between fences.
pub struct Fenced {
    pub line: usize,
    pub language: String,
    pub text: String,
    /// The last line before it that is not empty.
    before: String,
}

/// Whether the page's commands are tested.
pub fn has_markers(page: &str) -> bool {
    page.contains("<!-- run: ") || page.contains("<!-- not run: ")
}

/// Blocks of commands: those called `console` or `sh`.
pub fn blocks(page: &str) -> Vec<Block> {
    let commands = |one: &Fenced| matches!(&*one.language, "console" | "sh");
    fenced(page).into_iter().filter(commands).map(block).collect()
}

pub fn fenced(page: &str) -> Vec<Fenced> {
    let mut found = Vec::new();
    let mut open: Option<(Fenced, usize)> = None;
    let mut before = "";
    for (number, line) in (1..).zip(page.lines()) {
        let trimmed = line.trim();
        match (&mut open, trimmed.strip_prefix("```")) {
            (None, Some(language)) => {
                let (language, before) = (language.to_owned(), before.to_owned());
                let fenced = Fenced { line: number, language, text: String::new(), before };
                open = Some((fenced, line.len() - line.trim_start().len()));
            }
            (Some(_), Some(_)) => found.extend(open.take().map(|(fenced, _)| fenced)),
            (Some((fenced, indent)), None) => {
                fenced.text += line.get(*indent..).unwrap_or_default();
                fenced.text.push('\n');
            }
            (None, None) if !trimmed.is_empty() => before = trimmed,
            (None, None) => {}
        }
    }
    found
}

fn block(fenced: Fenced) -> Block {
    let steps = match &*fenced.language {
        "sh" => vec![Step { line: fenced.line + 1, command: fenced.text, output: None }],
        _ => steps(&fenced.text, fenced.line + 1),
    };
    Block { line: fenced.line, marker: marker(&fenced.before), steps }
}

fn marker(text: &str) -> Marker {
    let Some(text) = text.strip_prefix("<!-- ").and_then(|text| text.strip_suffix(" -->")) else {
        return Marker::None;
    };
    if text.starts_with("not run: ") {
        return Marker::NotRun;
    }
    let Some(text) = text.strip_prefix("run: ") else { return Marker::None };
    let mut parts = text.split("; ");
    let mut setup =
        Setup { sandbox: parts.next().unwrap_or_default().to_owned(), ..Setup::default() };
    let words = |text: &str| text.split(' ').map(str::to_owned).collect();
    for part in parts {
        match part.split_once(' ') {
            Some(("on", hosts)) => setup.hosts = words(hosts),
            Some(("set", settings)) => setup.settings = words(settings),
            Some(("first", command)) => setup.first = Some(command.to_owned()),
            _ => panic!("unknown option {part:?} in <!-- run: {text} -->"),
        }
    }
    if setup.hosts.is_empty() {
        setup.hosts.push("localhost".to_owned());
    }
    Marker::Run(setup)
}

/// Commands begin with `$`; consecutive `[zk: ...]` lines go to one `zkCli.sh` process.
fn steps(text: &str, first_line: usize) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let mut terminator = None;
    for (line, text) in (first_line..).zip(text.lines()) {
        if let (Some(end), Some(step)) = (&terminator, steps.last_mut()) {
            step.command += &format!("\n{text}");
            if text == *end || *end == "\\" && !text.ends_with('\\') {
                terminator = None;
            }
        } else if let Some(command) = text.strip_prefix("$ ") {
            terminator = match command.split_once("<<") {
                Some((_, end)) => Some(end.trim().trim_matches('\'')),
                None => command.ends_with('\\').then_some("\\"),
            };
            steps.push(Step { line, command: command.to_owned(), output: Some(Vec::new()) });
        } else if let Some((_, command)) =
            text.strip_prefix("[zk: ").and_then(|text| text.split_once("] "))
        {
            match steps.last_mut().filter(|step| step.command.starts_with(SHELL)) {
                Some(step) => step.command += &format!("\n{command}"),
                None => steps.push(Step {
                    line,
                    command: format!("{}\n{command}", SHELL),
                    output: Some(Vec::new()),
                }),
            }
        } else if let Some(output) = steps.last_mut().and_then(|step| step.output.as_mut()) {
            output.push(text.to_owned());
        }
    }
    steps
}
