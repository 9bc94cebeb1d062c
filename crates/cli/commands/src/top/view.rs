//! What the live view shows, and what its keys change.

use admin_types::query::Sort;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use crossterm::style::{StyledContent, Stylize, style};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::screen::Line;
use super::table::{List, Row};

const SORT_KEYS: [(char, Sort); 6] = [
    ('n', Sort::Requests),
    ('r', Sort::Reads),
    ('w', Sort::Writes),
    ('b', Sort::Bytes),
    ('a', Sort::Watches),
    ('e', Sort::Ephemerals),
];
const SCROLL_COLUMNS: usize = 16;

pub(super) struct View {
    /// `None` for slow requests, which have one order.
    pub sort: Option<Sort>,
    /// The list that has the whole screen.
    only: Option<usize>,
    /// Of that list.
    first_row: usize,
    first_column: usize,
}

impl View {
    pub fn new(sort: Option<Sort>) -> Self {
        View { sort, only: None, first_row: 0, first_column: 0 }
    }

    /// False if the key ends the view. In raw mode, Ctrl-C is a key and no signal.
    pub fn press(&mut self, key: KeyEvent) -> bool {
        match key.code {
            KeyCode::Char('c' | 'd') if key.modifiers.contains(KeyModifiers::CONTROL) => {
                return false;
            }
            KeyCode::Char('q' | 'Q') | KeyCode::Esc => return false,
            KeyCode::Char(typed) => {
                let chosen = SORT_KEYS.iter().find(|(key, _)| key.eq_ignore_ascii_case(&typed));
                self.sort = self.sort.map(|sort| chosen.map_or(sort, |(_, sort)| *sort));
            }
            KeyCode::Tab => {
                self.only = Some(self.only.map_or(0, |at| at + 1));
                self.first_row = 0;
            }
            KeyCode::Up => self.first_row = self.first_row.saturating_sub(1),
            KeyCode::Down => self.first_row += 1,
            KeyCode::Left => self.first_column = self.first_column.saturating_sub(SCROLL_COLUMNS),
            KeyCode::Right => self.first_column = self.first_column.saturating_add(SCROLL_COLUMNS),
            _ => {}
        }
        true
    }

    pub fn draw(&mut self, width: usize, height: usize, lists: &[List]) -> Vec<Line> {
        self.only = self.only.filter(|at| *at < lists.len());
        let body = self.body(lists, width, height.saturating_sub(2));
        let widest = body.iter().map(|line| line.content().width()).max().unwrap_or(0);
        self.first_column = self.first_column.min(widest.saturating_sub(width));
        let mut lines = vec![clip(&self.title(), 0, width)];
        lines.extend(body.into_iter().map(|line| clip(&[line], self.first_column, width)));
        lines.resize(height.saturating_sub(1), Line::new());
        let next = lists.get(self.only.map_or(0, |at| at + 1));
        let next = next.map_or("all lists".to_owned(), |list| format!("only {}", list.name));
        lines.push(clip(&[style(format!("q:quit  Tab:{next}  arrows:scroll"))], 0, width));
        lines.truncate(height);
        lines
    }

    fn title(&self) -> Line {
        if self.sort.is_none() {
            return vec![style("The slowest requests, in ms".to_owned())];
        }
        let choices = SORT_KEYS.iter().flat_map(|(key, sort)| {
            let choice = style(format!("{key}:{sort}"));
            [
                style(" ".to_owned()),
                if Some(*sort) == self.sort { choice.reverse() } else { choice },
            ]
        });
        [style("Sort".to_owned())].into_iter().chain(choices).collect()
    }

    fn body<'a>(
        &mut self,
        lists: &'a [List],
        width: usize,
        height: usize,
    ) -> Vec<StyledContent<String>> {
        let text = |row: &Row| row.text(width).to_owned();
        let section = |list: &'a List, first: usize, count: usize| {
            let rows = list.rows.iter().skip(first).take(count).map(text).map(style);
            [text(&list.heading).bold()].into_iter().chain(rows)
        };
        if let Some(list) = self.only.map(|at| &lists[at]) {
            let room = height.saturating_sub(1);
            self.first_row = self.first_row.min(list.rows.len().saturating_sub(room));
            return section(list, self.first_row, room).collect();
        }
        let shown = lists.iter().zip(share_rows(lists, height)).filter(|(_, count)| *count > 0);
        shown.flat_map(|(list, count)| section(list, 0, count)).collect()
    }
}

/// What lies within `width` columns from `first` on. Control characters have no width, and are dropped.
fn clip(parts: &[StyledContent<String>], first: usize, width: usize) -> Line {
    let mut end = 0;
    let mut visible = |character: char| {
        let start = end;
        end += character.width()?;
        // A blank stands for the second half of a wide character.
        (first < end && end <= first + width).then_some(if start < first { ' ' } else { character })
    };
    let clip_part = |part: &StyledContent<String>| {
        part.style().apply(part.content().chars().filter_map(&mut visible).collect())
    };
    parts.iter().map(clip_part).collect()
}

/// How many rows each list gets of `height` lines. They take turns, and the first row needs a heading.
fn share_rows(lists: &[List], height: usize) -> Vec<usize> {
    let mut counts = vec![0; lists.len()];
    let mut free = height;
    for round in 0..height {
        for (list, count) in lists.iter().zip(&mut counts) {
            let lines = if *count == 0 { 2 } else { 1 };
            if round < list.rows.len() && lines <= free {
                *count += 1;
                free -= lines;
            }
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn screen(view: &mut View, width: usize, height: usize) -> Vec<String> {
        let list = |(name, count): (&'static str, usize)| {
            let rows = (0..count).map(|row| format!("{name}{row} {}end", "-".repeat(100)));
            List { name, heading: name.to_owned().into(), rows: rows.map(Row::from).collect() }
        };
        let lists = [("A", 3), ("B", 200), ("C", 0), ("D", 1), ("E", 50)].map(list);
        view.draw(width, height, &lists).iter().map(text).collect()
    }

    fn text(line: &Line) -> String {
        line.iter().map(|part| part.content().as_str()).collect()
    }

    #[test]
    fn lines_are_cut_by_columns_and_lose_control_characters() {
        let line = [style("a队\x1b列".to_owned()), style("\nb".to_owned())];
        assert_eq!(text(&clip(&line, 0, 80)), "a队列b");
        assert_eq!(text(&clip(&line, 0, 4)), "a队");
        assert_eq!(text(&clip(&line, 2, 4)), " 列b");
    }

    fn first_words(view: &mut View, height: usize) -> String {
        let rows = screen(view, 80, height);
        rows.iter().filter_map(|row| row.split(' ').next()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn the_lists_share_the_height() {
        let mut view = View::new(Some(Sort::Requests));
        assert_eq!(first_words(&mut view, 16), "Sort A A0 A1 A2 B B0 B1 B2 D D0 E E0 E1 E2 q:quit");
        assert_eq!(first_words(&mut view, 6), "Sort A A0 B B0 q:quit");
        for size in 0..3 {
            assert_eq!(screen(&mut view, size, size).len(), size);
        }
    }

    #[test]
    fn keys_sort_select_scroll_and_quit() {
        let mut view = View::new(Some(Sort::Requests));
        let keys = [KeyCode::Char('W'), KeyCode::Char('x'), KeyCode::Tab, KeyCode::Tab];
        assert!(keys.into_iter().chain([KeyCode::Down; 300]).all(|key| view.press(key.into())));
        assert_eq!(view.sort, Some(Sort::Writes));
        assert_eq!(first_words(&mut view, 5), "Sort B B198 B199 q:quit");
        assert!((0..9).all(|_| view.press(KeyCode::Right.into())));
        assert!(screen(&mut view, 80, 5)[2].ends_with("end"));
        assert!(!view.press(KeyCode::Char('q').into()));
        assert!(!view.press(KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL)));
    }
}
