//! Latency against offered load as SVG, on logarithmic axes, with one panel for each workload.

use super::page::{Measured, Point};

const COLUMNS: usize = 3;
const PANEL_WIDTH: usize = 300;
const PANEL_HEIGHT: usize = 220;
const LEGEND_HEIGHT: usize = 30;
/// The edges of the plot within a panel.
const LEFT: f64 = 55.0;
const RIGHT: f64 = 280.0;
const TOP: f64 = 30.0;
const BOTTOM: f64 = 190.0;
/// Of the baseline and of Oxkeeper; both are told apart with any colour vision.
const COLOURS: [&str; 2] = ["#d55e00", "#0072b2"];

/// Whole powers of ten, drawn between two coordinates.
struct Axis {
    powers: (i32, i32),
    ends: (f64, f64),
}

impl Axis {
    fn new(values: impl Iterator<Item = f64> + Clone, ends: (f64, f64)) -> Self {
        let powers = values.map(|value| value.max(1.0).log10().floor() as i32);
        Axis { powers: (powers.clone().min().unwrap_or(0), powers.max().unwrap_or(0) + 1), ends }
    }

    fn at(&self, value: f64) -> f64 {
        let share = (value.max(1.0).log10() - f64::from(self.powers.0))
            / f64::from(self.powers.1 - self.powers.0);
        (self.ends.0 + share * (self.ends.1 - self.ends.0)).round()
    }

    /// Coordinates and labels. Each unit is a thousand times the one before.
    fn ticks(&self, units: [&str; 3]) -> impl Iterator<Item = (f64, String)> {
        (self.powers.0..=self.powers.1).map(move |power| {
            let unit = (power / 3).min(2);
            (
                self.at(10_f64.powi(power)),
                format!("{}{}", 10_f64.powi(power - 3 * unit), units[unit as usize]),
            )
        })
    }
}

pub fn svg(panels: &[(&str, &[Measured; 2])]) -> String {
    let (width, height) =
        (COLUMNS * PANEL_WIDTH, LEGEND_HEIGHT + panels.len().div_ceil(COLUMNS) * PANEL_HEIGHT);
    let [other, ours] = [0, 1].map(|side| {
        format!(
            "<tspan fill='{}' font-weight='bold'>{}</tspan>",
            COLOURS[side], panels[0].1[side].name
        )
    });
    let mut lines = vec![
        format!("<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {width} {height}'"),
        " font-family='sans-serif' font-size='12'>".to_owned(),
        "<rect width='100%' height='100%' fill='white'/>".to_owned(),
        format!("<text x='{LEFT}' y='20'>Latency of {other} and {ours}"),
        " against the offered operations a second. Solid: p99. Dashed: median.</text>".to_owned(),
    ];
    for (number, (title, servers)) in panels.iter().enumerate() {
        let (x, y) =
            (number % COLUMNS * PANEL_WIDTH, LEGEND_HEIGHT + number / COLUMNS * PANEL_HEIGHT);
        lines.push(format!("<g transform='translate({x} {y})'>"));
        lines.push(format!("<text x='{LEFT}' y='20' font-weight='bold'>{title}</text>"));
        plot(servers, &mut lines);
        lines.push("</g>".to_owned());
    }
    lines.join("\n") + "\n</svg>\n"
}

fn plot(servers: &[Measured; 2], lines: &mut Vec<String>) {
    let points = servers.iter().flat_map(|server| &server.curve);
    let load = Axis::new(points.clone().map(|it| it.offered as f64), (LEFT, RIGHT));
    let latency = Axis::new(points.flat_map(|it| [it.p50_us, it.p99_us]), (BOTTOM, TOP));
    for (x, label) in load.ticks(["", "k", "M"]) {
        lines.push(format!("<path d='M{x} {TOP}V{BOTTOM}' stroke='#ddd'/>"));
        lines.push(format!(
            "<text x='{x}' y='{BOTTOM}' dy='16' text-anchor='middle'>{label}</text>"
        ));
    }
    for (y, label) in latency.ticks([" µs", " ms", " s"]) {
        lines.push(format!("<path d='M{LEFT} {y}H{RIGHT}' stroke='#ddd'/>"));
        lines.push(format!(
            "<text x='{}' y='{y}' dy='4' text-anchor='end'>{label}</text>",
            LEFT - 5.0
        ));
    }
    for (server, colour) in servers.iter().zip(COLOURS) {
        let mut line = |style: &str, of: fn(&Point) -> f64| {
            let place =
                |it: &Point| format!("{},{}", load.at(it.offered as f64), latency.at(of(it)));
            let points = Vec::from_iter(server.curve.iter().map(place)).join(" ");
            lines.push(format!(
                "<polyline points='{points}' fill='none' stroke='{colour}' {style}/>"
            ));
        };
        line("stroke-width='2'", |it| it.p99_us);
        line("stroke-dasharray='4'", |it| it.p50_us);
    }
}
